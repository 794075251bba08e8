/** Peer frames of each kind, sealed as the peer protocol does. */
import { encodePeerMessages } from '../../../common/formats/peer-codec.js';
import type { Value } from '../../../common/decoding/msgpack-decode.js';
import type { MemberId, PeerMessage } from '../../../common/raft-types.js';
import { type FrameAuth, seal } from '../../../transport/peers/frame-auth.js';
import type { PullRequest, PullResponse } from '../../../transport/peers/payloads.js';
import { frameIn } from '../../../transport/peers/pieces.js';
import type { BootstrapMessage } from '../../../transport/ports/peers.js';
import { pack } from '../../../transport/wire/encoders/msgpack-encode.js';

export const sealMessages = (auth: FrameAuth, to: MemberId, messages: readonly PeerMessage[]) =>
  frameIn(seal(auth, 'messages', to, encodePeerMessages(messages)));
export const sealBootstrap = (auth: FrameAuth, to: string, message: BootstrapMessage) =>
  frameIn(seal(auth, 'birth', to, pack(message as Value)));
export const sealPull = (auth: FrameAuth, to: MemberId, pull: PullRequest) =>
  frameIn(seal(auth, 'pull', to, pack({ ...pull })));
export const sealPiece = (auth: FrameAuth, to: MemberId, piece: PullResponse) =>
  frameIn(seal(auth, 'piece', to, pack({ ...piece })));
