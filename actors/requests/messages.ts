/** The messages that the requests actor accepts. */
import type { EffectOf, Index } from '../../common/raft-types.js';
import type { MemberState } from '../status/member-state.js';
import type { Tick } from '../tick.js';
import type { AppliedEntry } from '../../store/ports.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { OwnProposal } from '../proposals.js';

/** The parts of the member state that other actors report. */
type FromOthers =
  'archive' | 'backup' | 'catchUp' | 'corrupt' | 'inspections' | 'leaderless_ticks' | 'removed' | 'reports';

export type RequestsMessage =
  /** From clients. These count against the rates, unlike the requests that other actors send as `received`. */
  | { readonly type: 'arrived'; readonly requests: readonly PendingRequest[] }
  | { readonly type: 'checkRates' }
  | { readonly type: 'received'; readonly requests: readonly PendingRequest[] }
  | { readonly type: 'propose'; readonly proposals: readonly OwnProposal[] }
  | { readonly type: 'flush' }
  /** The state has reached `index`. There are no entries if a snapshot replaced it. */
  | { readonly type: 'applied'; readonly index: Index; readonly entries: readonly AppliedEntry[] }
  | { readonly type: 'drain' }
  /** An update of the member state from another actor. */
  | { readonly type: 'stateUpdated'; readonly update: Partial<Pick<MemberState, FromOthers>> }
  /** A read or a compaction failed through a fault of the node, which ends the node. */
  | { readonly type: 'failed'; readonly error: unknown }
  | Tick
  | EffectOf<
      | 'confirmAppended'
      | 'rejectProposals'
      | 'answerRead'
      | 'cancelReads'
      | 'startServing'
      | 'stopServing'
      | 'reportStatus'
    >;
