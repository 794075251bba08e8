/** The messages that the peers actor accepts. */
import type { MemberObservations } from '../../../common/operations/status.js';
import type { EffectOf } from '../../../common/raft-types.js';
import type { Outgoing } from '../../../transport/ports/peers.js';
import type { PeerEvent } from './peer-events.js';
import type { Tick } from './tick.js';

export type PeersMessage =
  | PeerEvent
  | { readonly type: 'send'; readonly messages: readonly Outgoing[] }
  | EffectOf<'reportStatus'>
  /** Watchers or serializable reads here wait for the leader's commit index. */
  | { readonly type: 'waiting' }
  /** Asks what this member has seen of the others. */
  | { readonly type: 'report'; answer(observed: MemberObservations): void }
  | Tick;
