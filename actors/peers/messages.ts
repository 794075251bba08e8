/** The messages that the peers actor accepts. */
import type { EffectOf, MemberId } from '../../common/raft-types.js';
import type { Outgoing } from './commit-notices.js';
import type { Tick } from '../tick.js';

export type PeersMessage =
  | { readonly type: 'send'; readonly messages: readonly Outgoing[] }
  | EffectOf<'reportStatus'>
  /** All members whose removal is committed. */
  | { readonly type: 'removed'; readonly ids: readonly MemberId[] }
  /** Watchers or serializable reads here wait for the leader's commit index. */
  | { readonly type: 'waiting' }
  | Tick;
