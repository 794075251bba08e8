/** The messages that the requests actor accepts. */
import type { EffectOf, Index, MemberId } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { OwnProposal } from './proposals.js';
import type { CatchUp, ClientAddresses } from '../../../common/api/members.js';
import type { ArchiveReader, BackupState } from '../backup-state.js';

/** The parts of the member state that other actors report. */
interface StateUpdate {
  readonly archive?: ArchiveReader;
  readonly backup?: BackupState | null;
  readonly catchUp?: ReadonlyMap<MemberId, CatchUp>;
  readonly corrupt?: boolean;
  readonly inspections?: number;
  readonly leaderless_ticks?: number;
  readonly removed?: ReadonlySet<MemberId>;
  readonly reports?: readonly ClientAddresses[];
}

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
  | { readonly type: 'stateUpdated'; readonly update: StateUpdate }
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
