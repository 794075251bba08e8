/** The messages that the requests actor accepts. */
import type { EffectOf, Index } from '../../../common/raft-types.js';
import type { Tick } from './tick.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { PendingRequest } from '../../../transport/ports/client-api.js';
import type { InternalProposal } from './proposals.js';

export type RequestsMessage =
  /** Requests of clients, which count against the rates of `--limits-file`. */
  | { readonly type: 'admitWithinRates'; readonly requests: readonly PendingRequest[] }
  /** Requests that count against no rate: those of other actors, and those that are admitted a second time. */
  | { readonly type: 'admit'; readonly requests: readonly PendingRequest[] }
  /** A request leaves the request queue. `admit` continues its admission. */
  | { readonly type: 'dequeued'; readonly admit: () => void }
  /** The requests that wait for a rate may be tried again. */
  | { readonly type: 'checkRates' }
  | { readonly type: 'propose'; readonly proposals: readonly InternalProposal[] }
  /** The gathered writes and reads go to Raft, if their round is due. */
  | { readonly type: 'startRound' }
  /** The state has reached `index`. There are no entries if a snapshot replaced it. */
  | { readonly type: 'applied'; readonly index: Index; readonly entries: readonly AppliedEntry[] }
  /** The node is shutting down. */
  | { readonly type: 'drain' }
  /** A connection to NATS has gone silent, or has recovered. */
  | { readonly type: 'linkChanged'; readonly isSilent: boolean }
  /** This member has fallen behind the others, or is back. */
  | { readonly type: 'lagChanged'; readonly isBehind: boolean }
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
