/** Encodes and signs outgoing peer frames. frame-auth.ts describes the layout and decodes them. */
import { encodePeerMessages } from '../../machines/common/formats/codec.js';
import type { BackupReport, StateHash } from '../../machines/common/api/status.js';
import type { Value } from '../../machines/common/formats/msgpack-decode.js';
import type { MemberId, PeerMessage } from '../../machines/common/raft-types.js';
import { pack } from '../wire/msgpack-encode.js';
import { addressesBody, hashBody, type PullResponse, type PullRequest } from './payloads.js';
import { type FrameKind, type FrameAuth, PREFIX_BYTES, SIGNED, UNKNOWN, VERSION } from './frame-auth.js';
import { allocateFrame } from './frame-bytes.js';
import { SIGNATURE_BYTES, signInPlace } from './signature.js';
import type { BootstrapMessage, ClientAddresses } from '../ports/peers.js';
import type { MembershipMessage } from '../../machines/common/api/members.js';

export const sealMessages = (auth: FrameAuth, to: MemberId, messages: readonly PeerMessage[]): Uint8Array =>
  seal(auth, 'messages', to, encodePeerMessages(messages));

/** Addressed by name: identities are not known before bootstrap. */
export const sealBootstrap = (auth: FrameAuth, toName: string, message: BootstrapMessage): Uint8Array =>
  seal(auth, 'birth', toName, pack(message as unknown as Value));

export const sealMembership = (auth: FrameAuth, message: MembershipMessage): Uint8Array =>
  seal(auth, 'membership', '', pack(message as unknown as Value));

export const sealPull = (auth: FrameAuth, to: MemberId, pull: PullRequest): Uint8Array =>
  seal(auth, 'pull', to, pack({ ...pull }));

export const sealPiece = (auth: FrameAuth, to: MemberId, piece: PullResponse): Uint8Array =>
  seal(auth, 'piece', to, pack({ ...piece }));

export const sealAddresses = (auth: FrameAuth, to: MemberId, known: readonly ClientAddresses[]): Uint8Array =>
  seal(auth, 'addresses', to, pack(addressesBody(known)));

export const sealHash = (auth: FrameAuth, to: MemberId, hash: StateHash): Uint8Array =>
  seal(auth, 'hash', to, pack(hashBody(hash)));

export const sealBackupReport = (auth: FrameAuth, to: MemberId, report: BackupReport): Uint8Array =>
  seal(auth, 'backup', to, pack({ ...report }));

function seal(auth: FrameAuth, kind: FrameKind, to: MemberId | string, body: Uint8Array): Uint8Array {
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
