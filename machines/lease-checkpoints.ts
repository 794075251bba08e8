/**
 * The checkpoints that come before those of the timers, which begin only at half of the TTL (lease-timers.ts). Without
 * them, leaders that change more often than that would keep a lease alive for ever.
 *
 * A planned change of the leader checkpoints leases just before it. For a crash, a *sweep* goes through all leases
 * every few minutes. Both skip leases that are being renewed, because a renewal must clear a checkpoint in the log.
 */
import type { LeaseCheckpoint } from '../common/api/leases.js';
import { limits } from '../common/limits.js';
import { checkpointOf, idleTimeOf, type LeaseTimer, type LeaseTimers } from './lease-timers.js';

type IsAwaited = (id: bigint) => boolean;

/** A lease counts as abandoned when it has been idle this many times longer than ever before. */
const PAUSES_MISSED = 2;
/** The *bound* is the most that a crash may add to a lease. It is shared by these two waits and the sweep itself. */
const INTERVAL_SHARE = 4 / 5;
const IDLE_SHARE = 1 / 6;
/** While leaders keep crashing, the bound shrinks. Sweeps then cost at most this many times what the limits allow. */
const HASTE_MAX = 10;
const BOUND_MS_MIN = 2_500;

/** [safety] A checkpoint must not follow a pending clearing or revocation into the log: it would outlast it. */
const mayCheckpoint = (timer: LeaseTimer, isAwaited: IsAwaited): boolean =>
  timer.phase === 'live' && !isAwaited(timer.id);

/** The checkpoints for a planned change of the leader. If they are too many, the leases that end soonest go first. */
export function handoverCheckpoints(timers: LeaseTimers, now_ms: number, isAwaited: IsAwaited): LeaseCheckpoint[] {
  // Sorting a million leases would block the event loop, so they are only grouped by the magnitude of their time left.
  const groups: LeaseTimer[][] = [];
  for (const timer of timers.rows.values()) {
    const magnitude = Math.floor(Math.log2(Math.max(1, timer.deadline_ms - now_ms)));
    groups[magnitude] ??= [];
    const group = groups[magnitude];
    if (group.length === limits.leases_noted_at_handover_max) continue;
    const patience_ms = Math.min(PAUSES_MISSED * timer.pause_ms, limits.lease_crash_delay_ms);
    if (idleTimeOf(timer, now_ms) >= patience_ms && mayCheckpoint(timer, isAwaited)) group.push(timer);
  }
  const soonest = groups.flat().slice(0, limits.leases_noted_at_handover_max);
  return soonest.map((timer) => checkpointOf(timer, now_ms));
}

/** How long the last leader lasted. */
export interface Tenure {
  readonly lasted_ms: number;
  /** False if its term began before this member started, so that it may have lasted much longer. */
  readonly isCertain: boolean;
}

/** A tenure that is no reason to hurry. */
export const STEADY: Tenure = { lasted_ms: Infinity, isCertain: true };

/** One leader's sweeps. A sweep proposes one batch at a time, so it never outruns the followers. */
export class Sweeps {
  #began_ms: number;
  #batches: Iterator<readonly LeaseTimer[]> = [].values();
  /** The batch that is not in the log yet. */
  #batch: readonly LeaseTimer[] | undefined;
  #isProposed = false;

  constructor(
    private readonly timers: LeaseTimers,
    private readonly elected_ms: number,
    private readonly predecessor: Tenure,
  ) {
    this.#began_ms = elected_ms;
  }

  /** The checkpoints to propose at this tick. If there are any, `settle` must follow. */
  next(now_ms: number, isAwaited: IsAwaited): LeaseCheckpoint[] {
    if (this.#isProposed) return [];
    const batch = this.#batch ?? this.#nextBatch(now_ms);
    const due = batch.filter((timer) => this.#isDue(timer, now_ms) && mayCheckpoint(timer, isAwaited));
    this.#isProposed = due.length > 0;
    this.#batch = this.#isProposed ? due : undefined;
    return due.map((timer) => checkpointOf(timer, now_ms));
  }

  /** A batch that has failed is tried again. */
  settle(isLogged: boolean): void {
    this.#isProposed = false;
    if (isLogged) this.#batch = undefined;
  }

  #nextBatch(now_ms: number): readonly LeaseTimer[] {
    const batch = this.#batches.next();
    if (batch.done !== true) return batch.value;
    if (now_ms - this.#began_ms < INTERVAL_SHARE * this.#inheritedBound(now_ms)) return [];
    this.#began_ms = now_ms;
    this.#batches = batchesOf(this.timers.rows);
    return this.#nextBatch(now_ms);
  }

  #isDue(timer: LeaseTimer, now_ms: number): boolean {
    // [safety] The lease may have ended since the batch was made, and its id may belong to a new lease.
    if (this.timers.rows.get(timer.id) !== timer) return false;
    const bound_ms = timer.countsFrom === 'election' ? this.#inheritedBound(now_ms) : this.#bound();
    const patience_ms = Math.max(PAUSES_MISSED * timer.pause_ms, IDLE_SHARE * bound_ms);
    // Most short leases are being renewed, so a mere restart must not cost each of them a clearing.
    const isLong = timer.ttl_ms / 2 > (this.predecessor.isCertain ? bound_ms : this.#bound());
    return isLong && idleTimeOf(timer, now_ms) >= patience_ms;
  }

  /** The bound grows with the number of leases, so that the cost of the sweeps does not. */
  #bound(): number {
    return Math.max(limits.lease_crash_delay_ms, this.#affordableBound());
  }

  #affordableBound(): number {
    return (limits.lease_crash_delay_ms * this.timers.rows.size) / limits.leases_within_crash_delay_max;
  }

  /** Where leaders crash before their first sweep, the leases that they inherit need earlier sweeps to get anywhere. */
  #inheritedBound(now_ms: number): number {
    const tenure_ms = Math.max(this.predecessor.lasted_ms, now_ms - this.elected_ms);
    const least_ms = Math.max(BOUND_MS_MIN, this.#affordableBound() / HASTE_MAX);
    return Math.min(this.#bound(), Math.max(least_ms, tenure_ms / 2));
  }
}

/** New leases join at the end of `rows`. They must not keep a sweep from ending, so it stops at the initial number. */
function* batchesOf(rows: LeaseTimers['rows']): Generator<readonly LeaseTimer[]> {
  let left = rows.size;
  let batch: LeaseTimer[] = [];
  for (const timer of rows.values()) {
    batch.push(timer);
    left--;
    if (left === 0) break;
    if (batch.length < limits.leases_noted_per_tick_max) continue;
    yield batch;
    batch = [];
  }
  yield batch;
}
