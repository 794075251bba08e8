/** The messages that the lease ticker accepts. */
import type { QuorateError } from '../../machines/common/api/errors.js';
import type { EffectOf, Term } from '../../machines/common/raft-types.js';
import type { Tick } from '../tick.js';
import type { LeaseChange } from '../../store/ports.js';
import type { Request, Result } from '../../transport/ports/client-api.js';

export type LeaseTickerMessage =
  /** The leader starts or stops serving. It times the leases from the first entry of its term on. */
  | EffectOf<'startServing' | 'stopServing'>
  /** Entries were applied: the term of the last one, and their changes to leases. */
  | { readonly type: 'applied'; readonly term: Term; readonly leases: readonly LeaseChange[] }
  /** A renewal or a revocation of these leases has arrived. */
  | { readonly type: 'awaited'; readonly ids: readonly bigint[] }
  /** It was answered, successfully or not. A revocation that timed out may still be in the log. */
  | { readonly type: 'answered'; readonly ids: readonly bigint[]; readonly mayBeLogged: boolean }
  /** A renewal or TTL request, confirmed by a quorum round that began after it arrived. */
  | { readonly type: 'confirmed'; readonly question: LeaseQuestion; readonly answer: (answer: LeaseAnswer) => void }
  | Tick;

export type LeaseQuestion = Extract<Request, { readonly op: 'lease.keepalive' | 'lease.timetolive' }>;
export type LeaseAnswer =
  | { readonly ok: true; readonly result: Extract<Result, { readonly op: LeaseQuestion['op'] }> }
  | { readonly ok: false; readonly error: QuorateError };
