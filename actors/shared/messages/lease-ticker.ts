/** The messages that the lease ticker accepts. */
import type { QuorateError } from '../../../common/api/errors.js';
import type { Origin } from '../../../common/api/origin.js';
import type { EffectOf, Term } from '../../../common/raft-types.js';
import type { Operation, ResultBody } from '../../../common/operations/registry.js';
import type { Tick } from './tick.js';
import type { Denial } from '../../../machines/lease-timers.js';
import type { AppliedEntry, LeaseChange } from '../../../store/ports.js';

export type LeaseTickerMessage =
  /** The leader starts or stops serving. It times the leases from the first entry of its term on. */
  | EffectOf<'startServing' | 'stopServing'>
  | EffectOf<'reportStatus'>
  /** Entries were applied: the term of the last one, and their changes to leases. */
  | { readonly type: 'applied'; readonly term: Term; readonly leases: readonly LeaseChange[] }
  /** A renewal or a revocation of these leases has arrived. Only a renewal has its `origin`. */
  | { readonly type: 'awaited'; readonly ids: readonly bigint[]; readonly origin?: Origin | undefined }
  /** A renewal or a revocation has arrived from a user who lacks the permission. */
  | { readonly type: 'denied'; readonly ids: readonly bigint[]; readonly denial: Denial }
  | { readonly type: 'granted'; readonly id: bigint; readonly origin: Origin }
  | ({ readonly type: 'deleted' } & Deletion)
  /** An `awaited` request was answered, successfully or not. A revocation that timed out may still be in the log. */
  | { readonly type: 'answered'; readonly ids: readonly bigint[]; readonly mayBeLogged: boolean }
  /** `renew` and `timeToLive` are sent once a quorum round begun after their arrival has confirmed the leadership. */
  | ({ readonly type: 'renew'; readonly ids: readonly bigint[] } & ResponseCallbacks<'lease.keepalive'>)
  | ({ readonly type: 'timeToLive'; readonly id: bigint } & ResponseCallbacks<'lease.timetolive'>)
  | { readonly type: 'times'; readonly resolve: (times: LeaseTimes) => void; readonly reject: (error: Error) => void }
  /** This leader is about to transfer its leadership. The response is `leasesCheckpointed`. */
  | { readonly type: 'handingOver' }
  | Tick;

/** A client's write that has deleted keys. */
export interface Deletion {
  readonly entry: AppliedEntry;
  readonly origin: Origin;
  readonly proposed_ms: number;
}

/** A leader's view of its timers, for display. */
export interface LeaseTimes {
  /** When the leader began to time the leases. */
  readonly since_ms: number;
  readonly remaining_ms: (id: bigint) => number | undefined;
}

/** Only the first call of `resolve` or `reject` counts. */
export interface ResponseCallbacks<Op extends Operation> {
  readonly resolve: (result: ResultBody<Op>) => void;
  readonly reject: (error: QuorateError) => void;
}
