/** The messages that the peers actor accepts. */
import type { ClientAddresses, MembershipMessage } from '../../../common/api/members.js';
import type { MemberObservations } from '../../../common/operations/status.js';
import type { Member, MemberId, PeerMessage, EffectOf } from '../../../common/raft-types.js';
import type { Reason } from '../../../common/reasons.js';
import type { BootstrapMessage, ProgressReport, Outgoing, Resignation } from '../../../transport/ports/peers.js';
import type { Tick } from './tick.js';

export type PeersMessage =
  | PeerEvent
  | { readonly type: 'send'; readonly messages: readonly Outgoing[] }
  | EffectOf<'reportStatus'>
  /** Watchers or serializable reads here wait for the leader's commit index. */
  | { readonly type: 'waiting' }
  /** This leader is about to transfer its leadership. */
  | { readonly type: 'handingOver'; readonly reason: Reason }
  /** A drill begins at this member. */
  | { readonly type: 'drill'; readonly for_ms: number }
  /** Asks what this member has seen of the others. */
  | { readonly type: 'report'; answer(observed: MemberObservations): void }
  | Tick;

/** What the peer transport has received. `PeerHandlers` describes the fields. */
export type PeerEvent =
  /** A message for Raft, which gets it next. */
  | { readonly type: 'heard'; readonly message: PeerMessage }
  | { readonly type: 'noResponders'; readonly number: number }
  | { readonly type: 'bootstrap'; readonly from: Member; readonly message: BootstrapMessage }
  | { readonly type: 'membership'; readonly from: Member; readonly message: MembershipMessage }
  | { readonly type: 'wrongKey'; readonly of: 'request' | 'answer'; readonly from: string | undefined }
  | {
      readonly type: 'addresses';
      readonly from: MemberId;
      readonly reports: readonly ClientAddresses[];
      readonly wall_ms: number | undefined;
    }
  | { readonly type: 'progress'; readonly from: MemberId; readonly report: ProgressReport }
  | { readonly type: 'resignation'; readonly from: MemberId; readonly resignation: Resignation }
  | { readonly type: 'dropped'; readonly reason: string; readonly from: string | undefined };
