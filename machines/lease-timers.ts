/**
 * The leader's lease timers: when each lease expires, and when its remaining time is checkpointed for the next leader.
 * Timers sit on a timing wheel. A renewal only moves the deadline; a timer that fires too early is rescheduled. Each
 * new leader builds this state afresh. lease-checkpoints.ts adds checkpoints in the first half of the TTL.
 *
 * A lease never expires early. A client counts the TTL from when it sent the request; the leader counts from a later
 * moment: when the grant was applied, a quorum confirmed a renewal, or this leader began. The last is safe because a
 * checkpoint is never less than the time that remained, and a renewal is answered only once any checkpoint is cleared.
 */
import type { Lease, LeaseCheckpoint } from '../common/api/leases.js';
import type { Origin } from '../common/api/origin.js';
import { limits } from '../common/limits.js';

/**
 * `live`: counting down. `clearing`: renewed, and the response waits for the checkpoint to be cleared. `revoking`:
 * expired, and its revocation is proposed.
 */
type Phase = 'live' | 'clearing' | 'revoking';

export interface Denial {
  readonly why: string;
  readonly user: string | undefined;
}

export interface LeaseTimer {
  readonly id: bigint;
  readonly ttl_ms: number;
  phase: Phase;
  deadline_ms: number;
  /** The event that last set the deadline. */
  countsFrom: 'grant' | 'renewal' | 'election';
  /** The longest time for which this leader has seen the lease go without a renewal, before one came. */
  pause_ms: number;
  /** For logging: the client that last renewed the lease, and a request about the lease that was denied since then. */
  renewer: Origin | undefined;
  /** For logging: the client that asked this leader for the lease. */
  grantee: Origin | undefined;
  denial: Denial | undefined;
  /** A checkpoint of the remaining time is proposed or committed. */
  checkpointed: boolean;
  /** The next checkpoint is due when this many eighths of the TTL are left. */
  eighths: number;
  /** The turn (slot) of the wheel in which the timer was last scheduled. */
  turn: number;
}

export interface LeaseTimers {
  readonly rows: Map<bigint, LeaseTimer>;
  /** Timers by the turn of the wheel in which they may be due. */
  readonly wheel: Map<number, Set<LeaseTimer>>;
  /** The last turn that was fully processed. */
  turn: number;
}

const TURN_MS = 50;
/** A distant timer waits in a turn that is a multiple of this, so that many leases share one set. */
const DISTANT_TURNS = 256;
/** A timer's first checkpoint is at half of the TTL, so a client that renews at every third never causes it. */
const FIRST_CHECKPOINT = 4;

const turnOf = (at_ms: number): number => Math.ceil(at_ms / TURN_MS);

/** An integer, which V8 stores inline in the timer. It is rounded up, because a lease never expires early. */
const deadlineAfter = (now_ms: number, left_ms: number): number => Math.ceil(now_ms + left_ms);

/** Starts a new leader's timers: each lease gets its checkpointed time, or else its full TTL. */
export function startTimers(leases: Iterable<Lease>, now_ms: number): LeaseTimers {
  const timers: LeaseTimers = { rows: new Map(), wheel: new Map(), turn: Math.floor(now_ms / TURN_MS) };
  for (const lease of leases) addLease(timers, lease, now_ms, 'election');
  return timers;
}

export function addLease(
  timers: LeaseTimers,
  lease: Lease,
  now_ms: number,
  countsFrom: LeaseTimer['countsFrom'] = 'grant',
): void {
  const { id, ttl_ms, remaining_ms } = lease;
  const left_ms = remaining_ms > 0 ? remaining_ms : ttl_ms;
  const timer: LeaseTimer = {
    id,
    ttl_ms,
    phase: 'live',
    deadline_ms: deadlineAfter(now_ms, left_ms),
    countsFrom,
    pause_ms: 0,
    renewer: undefined,
    grantee: undefined,
    denial: undefined,
    checkpointed: remaining_ms > 0,
    eighths: 0,
    turn: 0,
  };
  timer.eighths = eighthsBelow(timer, now_ms);
  dropLease(timers, id);
  timers.rows.set(id, timer);
  schedule(timers, timer, timers.turn);
}

export function dropLease({ rows, wheel }: LeaseTimers, id: bigint): void {
  const timer = rows.get(id);
  if (timer === undefined) return;
  rows.delete(id);
  const timers = wheel.get(timer.turn);
  timers?.delete(timer);
  if (timers?.size === 0) wheel.delete(timer.turn);
}

/** How many eighths of the TTL are left at the next checkpoint: at most 4, and 0 if only the expiry remains. */
const eighthsBelow = (timer: LeaseTimer, now_ms: number): number =>
  Math.min(FIRST_CHECKPOINT, Math.ceil((8 * (timer.deadline_ms - now_ms)) / timer.ttl_ms) - 1);

/** The time of the next checkpoint, or of expiry. */
const dueAt = (timer: LeaseTimer): number => timer.deadline_ms - (timer.eighths * timer.ttl_ms) / 8;

/** Puts the timer on the wheel, in a turn after `last`. */
function schedule(timers: LeaseTimers, timer: LeaseTimer, last: number): void {
  const due = Math.max(last + 1, turnOf(dueAt(timer)));
  timer.turn = due - last > DISTANT_TURNS ? due - (due % DISTANT_TURNS) : due;
  timers.wheel.getOrInsertComputed(timer.turn, () => new Set()).add(timer);
}

export interface Due {
  /** Leases whose revocation is to be proposed. */
  readonly expired: bigint[];
  /** Checkpoints to propose. */
  readonly notes: LeaseCheckpoint[];
}

/** Advances the wheel to now. Nothing is due for a lease while `isAwaited`: a renewal or revocation is pending. */
export function turnWheel(timers: LeaseTimers, now_ms: number, isAwaited: (id: bigint) => boolean): Due {
  const due: Due = { expired: [], notes: [] };
  const last = Math.floor(now_ms / TURN_MS);
  while (timers.turn < last) {
    const turn = timers.turn + 1;
    const slot = timers.wheel.get(turn) ?? [];
    timers.wheel.delete(turn);
    timers.turn = turn;
    for (const timer of slot) {
      const isDue = timer.phase === 'live' && dueAt(timer) <= now_ms && !isAwaited(timer.id) && hasCapacity(due);
      if (!isDue || meetDue(timer, now_ms, due) === 'noted') schedule(timers, timer, last);
    }
  }
  return due;
}

const hasCapacity = ({ expired, notes }: Due): boolean =>
  expired.length < limits.leases_expired_per_tick_max && notes.length < limits.leases_noted_per_tick_max;

function meetDue(timer: LeaseTimer, now_ms: number, due: Due): 'over' | 'noted' {
  if (timer.deadline_ms <= now_ms) {
    timer.phase = 'revoking';
    due.expired.push(timer.id);
    return 'over';
  }
  timer.eighths = eighthsBelow(timer, now_ms);
  due.notes.push(checkpointOf(timer, now_ms));
  return 'noted';
}

/** The checkpoint to propose. [safety] From now on, a renewal must clear it. */
export function checkpointOf(timer: LeaseTimer, now_ms: number): LeaseCheckpoint {
  timer.checkpointed = true;
  // A lease that is overdue gets 1, because 0 would restore its full TTL.
  return { id: timer.id, remaining_ms: Math.max(1, Math.ceil(timer.deadline_ms - now_ms)) };
}

/** How much of the TTL has passed. */
export const idleTimeOf = (timer: LeaseTimer, now_ms: number): number => timer.ttl_ms - (timer.deadline_ms - now_ms);

/**
 * Detects an event loop stall, so that renewals that arrived during it are handled before any expiry. The hold lasts
 * from the first late tick until a tick is on time, at most HOLD_MAX_MS: a loop that is always late must still expire
 * leases.
 */
export interface Pulse {
  ticked_ms: number;
  held_ms: number | null;
}

const LATE_TICKS = 3;
const HOLD_MAX_MS = 500;

export function holdsBack(pulse: Pulse, now_ms: number, tick_ms: number): boolean {
  const isLate = now_ms - pulse.ticked_ms > LATE_TICKS * tick_ms;
  pulse.ticked_ms = now_ms;
  if (isLate) pulse.held_ms ??= now_ms;
  else pulse.held_ms = null;
  return pulse.held_ms !== null && now_ms - pulse.held_ms <= HOLD_MAX_MS;
}

/** `clear`: the checkpoint must be cleared first. `revoking`: wait for the revocation. `gone`: no such lease. */
export type Renewal = 'renewed' | 'clear' | 'revoking' | 'gone';

export function renewLease(timers: LeaseTimers, id: bigint, now_ms: number): Renewal {
  const timer = timers.rows.get(id);
  if (timer === undefined) return 'gone';
  if (timer.phase === 'revoking') return 'revoking';
  if (timer.checkpointed || timer.phase === 'clearing') {
    timer.phase = 'clearing';
    return 'clear';
  }
  extend(timer, now_ms);
  return 'renewed';
}

/** The checkpoint was cleared, so the renewal takes effect. */
export function confirmCleared(timers: LeaseTimers, id: bigint, now_ms: number): boolean {
  const timer = timers.rows.get(id);
  if (timer?.phase !== 'clearing') return timer !== undefined && timer.phase === 'live';
  timer.phase = 'live';
  timer.checkpointed = false;
  extend(timer, now_ms);
  return true;
}

function extend(timer: LeaseTimer, now_ms: number): void {
  timer.pause_ms = Math.max(timer.pause_ms, Math.ceil(idleTimeOf(timer, now_ms)));
  timer.deadline_ms = deadlineAfter(now_ms, timer.ttl_ms);
  timer.eighths = FIRST_CHECKPOINT;
  timer.countsFrom = 'renewal';
  timer.denial = undefined;
}

/** A proposal to revoke the lease or clear its checkpoint was refused: the timer runs on and fires again. */
export function reviveLease(timers: LeaseTimers, id: bigint): void {
  const timer = timers.rows.get(id);
  if (timer === undefined) return;
  const wasRevoking = timer.phase === 'revoking';
  timer.phase = 'live';
  if (wasRevoking) schedule(timers, timer, timers.turn);
}

/** The remaining milliseconds, at least 0. Undefined if there is no such lease. */
export function remainingOf(timers: LeaseTimers, id: bigint, now_ms: number): number | undefined {
  const timer = timers.rows.get(id);
  return timer === undefined ? undefined : Math.max(0, timer.deadline_ms - now_ms);
}

export const ttlOf = (timers: LeaseTimers, id: bigint): number => timers.rows.get(id)?.ttl_ms ?? 0;

/** The most timers that `nextToExpire` looks at, and the most turns of the wheel. */
const EXAMINED_MAX = 2_000;

export interface Expiring {
  /** The soonest first. */
  readonly timers: readonly Readonly<Pick<LeaseTimer, 'id' | 'ttl_ms' | 'deadline_ms'>>[];
  /** The search stopped at its limit, so it may have missed timers that expire sooner. */
  readonly isSample: boolean;
}

/**
 * The leases that expire next, at a bounded cost. No timer is on the wheel later than its deadline, so the search goes
 * through the turns in order, and is complete once a turn is later than the deadlines that it has found.
 */
export function nextToExpire(timers: LeaseTimers, count: number): Expiring {
  const soonest: LeaseTimer[] = [];
  const examine = (timer: LeaseTimer): void => {
    const position = soonest.findLastIndex(({ deadline_ms }) => deadline_ms <= timer.deadline_ms) + 1;
    if (position >= count || soonest.includes(timer)) return;
    soonest.splice(position, 0, timer);
    if (soonest.length > count) soonest.pop();
  };
  // With few leases, this pass examines all timers. With many, it finds some even if all deadlines are distant.
  const isAll = examineSome(timers.rows.values(), EXAMINED_MAX / 2, examine) === timers.rows.size;
  if (isAll) return { timers: soonest, isSample: false };
  let left = EXAMINED_MAX / 2;
  let turn = timers.turn;
  for (let turns = 0; turns < EXAMINED_MAX && left > 0; turns++) {
    turn += turn - timers.turn < DISTANT_TURNS ? 1 : DISTANT_TURNS - (turn % DISTANT_TURNS);
    if (turn > turnOf(soonest[count - 1]?.deadline_ms ?? Infinity)) return { timers: soonest, isSample: false };
    left -= examineSome(timers.wheel.get(turn) ?? [], left, examine);
  }
  return { timers: soonest, isSample: true };
}

/** Returns the number of timers examined. */
function examineSome(timers: Iterable<LeaseTimer>, most: number, examine: (timer: LeaseTimer) => void): number {
  let examined = 0;
  for (const timer of timers) {
    if (examined === most) break;
    examine(timer);
    examined++;
  }
  return examined;
}
