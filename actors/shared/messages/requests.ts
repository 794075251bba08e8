/** The messages that the requests actor accepts. */
import type { ClientAddresses } from '../../../common/api/members.js';
import type { EffectOf, Index, MemberId } from '../../../common/raft-types.js';
import type { Reason } from '../../../common/reasons.js';
import type { Tick } from './tick.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { PendingRequest, UndecodedWrite } from '../../../transport/ports/client-api.js';
import type { InternalProposal } from './proposals.js';

/** The last write before a read in the same message, which the read must see. It has no index until it is appended. */
export type PrecedingWrite = { readonly index: Index | null } | null;

/** What the admission of a request has to know of the earlier requests of its message. */
export interface Batch {
  lastWrite: PrecedingWrite;
  /** An earlier request of the message was not proposed at once. */
  hasWaiter: boolean;
}

export type RequestsMessage =
  /** Requests of clients, which count against the rates of `--limits-file`. */
  | { readonly type: 'arrived'; readonly requests: readonly PendingRequest[] }
  /** A client's write that came while requests wait in the queue. It is sent again as `arrived` once it is decoded. */
  | { readonly type: 'arrivedUndecoded'; readonly write: UndecodedWrite }
  /** Requests that count against no rate: another actor sends them, or they are admitted a second time. */
  | { readonly type: 'arrivedUnmetered'; readonly requests: readonly PendingRequest[] }
  /** A request leaves the request queue. */
  | { readonly type: 'dequeued'; readonly pending: PendingRequest; readonly batch: Batch }
  /** The requests that wait for a rate may be tried again. */
  | { readonly type: 'checkRates' }
  | { readonly type: 'propose'; readonly proposals: readonly InternalProposal[] }
  /** The gathered writes and reads go to Raft, if their round is due. */
  | { readonly type: 'startRounds' }
  /** The state has reached `index`. There are no entries if a snapshot replaced it. */
  | {
      readonly type: 'applied';
      readonly index: Index;
      readonly entries: readonly AppliedEntry[];
      /** When the first of the entries reached the apply actor. */
      readonly committed_ms?: number | undefined;
    }
  /** Requests a leadership transfer. Without a `target`, Raft chooses the successor. */
  | { readonly type: 'handOver'; readonly target: MemberId | null; readonly reason: Reason }
  /** The lease ticker's checkpoints for that transfer have an outcome. */
  | { readonly type: 'leasesCheckpointed' }
  /** The node is shutting down. */
  | { readonly type: 'drain' }
  /** The hash check has compared the members' states. */
  | { readonly type: 'compared'; readonly corrupt: boolean }
  /** Each member's latest report of its URLs and capabilities. */
  | { readonly type: 'membersReported'; readonly reports: readonly ClientAddresses[] }
  /** A connection to NATS has gone silent, or has recovered. */
  | { readonly type: 'linkChanged'; readonly isSilent: boolean }
  /** This member has fallen behind the others, or has caught up. */
  | { readonly type: 'lagChanged'; readonly isBehind: boolean }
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
