/** Adds the head and the signature to an outgoing peer frame. frame-auth.ts describes the layout and decodes them. */
import type { MemberId } from '../../common/raft-types.js';
import { pack } from '../wire/msgpack-encode.js';
import { type FrameKind, type FrameAuth, PREFIX_BYTES, SIGNED, UNKNOWN, VERSION } from './frame-auth.js';
import { allocateFrame } from './frame-bytes.js';
import { SIGNATURE_BYTES, signInPlace } from './signature.js';

export function seal(auth: FrameAuth, kind: FrameKind, to: MemberId | string, body: Uint8Array): Uint8Array {
  const { self } = auth;
  const toEpoch = typeof to === 'string' ? UNKNOWN : (auth.epochs.get(to) ?? UNKNOWN);
  const bootstrap = kind === 'birth';
  const cluster = bootstrap ? 0n : auth.cluster;
  const head = pack([kind, cluster, self.cluster_name, self.member.id, self.member.name, to, self.epoch, toEpoch]);
  const signed = auth.key === null ? 0 : SIGNATURE_BYTES;
  const frame = allocateFrame(PREFIX_BYTES + head.length + body.length + signed);
  frame[0] = VERSION | (signed > 0 ? SIGNED : 0);
  frame[1] = head.length >> 8;
  frame[2] = head.length & 0xff;
  frame.set(head, PREFIX_BYTES);
  frame.set(body, PREFIX_BYTES + head.length);
  if (auth.key !== null) signInPlace(auth.key, frame);
  return frame;
}
