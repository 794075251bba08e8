/** The checkpoints of sweeps and of handovers: which leases they name, when, and how many. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { LeaseCheckpoint } from '../../common/api/leases.js';
import { limits } from '../../common/limits.js';
import { handoverCheckpoints, STEADY, Sweeps } from '../../machines/lease-checkpoints.js';
import {
  addLease,
  confirmCleared,
  dropLease,
  type LeaseTimers,
  renewLease,
  startTimers,
  turnWheel,
} from '../../machines/lease-timers.js';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const MONTH = 720 * HOUR;
const nobody = (): boolean => false;

const lease = (id: number, ttl_ms: number) => ({ id: BigInt(id), ttl_ms, remaining_ms: 0 });
const leases = (count: number, ttl_ms: number) => Array.from({ length: count }, (_, id) => lease(id, ttl_ms));
const inherited = (count: number, ttl_ms: number): LeaseTimers => startTimers(leases(count, ttl_ms), 0);
const idsOf = (checkpoints: readonly LeaseCheckpoint[]) => checkpoints.map(({ id }) => Number(id));

function granted(ttl_ms: number, at_ms = 0): LeaseTimers {
  const timers = startTimers([], 0);
  addLease(timers, lease(0, ttl_ms), at_ms);
  return timers;
}

function renew(timers: LeaseTimers, at_ms: number): void {
  if (renewLease(timers, 0n, at_ms) === 'clear') confirmCleared(timers, 0n, at_ms);
}

/** Ticks once a second, and returns the seconds at which a batch was proposed. */
function secondsOf(sweeps: Sweeps, from_ms: number, to_ms: number): number[] {
  const seconds: number[] = [];
  for (let at_ms = from_ms; at_ms <= to_ms; at_ms += 1_000) {
    if (sweeps.next(at_ms, nobody).length === 0) continue;
    sweeps.settle(true);
    seconds.push(at_ms / 1_000);
  }
  return seconds;
}

const steady = (timers: LeaseTimers): Sweeps => new Sweeps(timers, 0, STEADY);
const lasted = (lasted_ms: number) => ({ lasted_ms, isCertain: true });

describe('sweeps', () => {
  test('checkpoint a long lease every eight minutes, the first time within ten minutes of its grant', () => {
    assert.deepEqual(secondsOf(steady(granted(MONTH)), 0, 25 * MINUTE), [480, 960, 1_440]);
    assert.deepEqual(secondsOf(steady(granted(MONTH, 380_000)), 380_000, 16 * MINUTE), [480, 960]);
    assert.deepEqual(secondsOf(steady(granted(MONTH, 381_000)), 381_000, 16 * MINUTE), [960]);
  });

  test('leave a lease to its timer if half of its TTL comes soon enough', () => {
    assert.deepEqual(secondsOf(steady(granted(20 * MINUTE)), 0, 10 * MINUTE), []);
    assert.deepEqual(secondsOf(steady(granted(21 * MINUTE)), 0, 10 * MINUTE), [480]);
  });

  test('[safety] log the time that is left, and a renewal must then clear it', () => {
    const timers = granted(HOUR);
    assert.deepEqual(steady(timers).next(8 * MINUTE + 0.5, nobody), [{ id: 0n, remaining_ms: 52 * MINUTE }]);
    assert.equal(renewLease(timers, 0n, 9 * MINUTE), 'clear');
  });

  test('skip a renewed lease until twice its longest pause has passed', () => {
    const timers = granted(MONTH);
    renew(timers, HOUR);
    renew(timers, HOUR + 1_000);
    assert.deepEqual(secondsOf(steady(timers), HOUR + 1_000, 3 * HOUR + 1_000), [3 * 3_600 + 1]);
  });

  test('come sooner after a short-lived leader, and slow down as this leader lasts', () => {
    const after = (predecessor_ms: number) =>
      secondsOf(new Sweeps(inherited(1, MONTH), 0, lasted(predecessor_ms)), 0, 30_000);
    assert.deepEqual(after(0), [2, 4, 7, 12, 20]);
    assert.deepEqual(after(20_000), [8, 16, 27]);
    assert.deepEqual(after(HOUR), []);
    assert.deepEqual(secondsOf(new Sweeps(granted(MONTH), 0, lasted(0)), 0, 90_000), [], 'but not for its own grants');
    const timers = startTimers([lease(0, MONTH)], HOUR);
    assert.deepEqual(secondsOf(new Sweeps(timers, HOUR, lasted(0)), HOUR, HOUR + 5_000), [3_602, 3_604]);
  });

  test('take a batch at each tick, and are further apart beyond 100,000 leases', () => {
    const timers = inherited(125_000, MONTH);
    const batches = Array.from({ length: 125 }, (_, n) => n);
    const seconds = secondsOf(steady(timers), 0, 20 * MINUTE);
    assert.deepEqual(seconds, [...batches.map((n) => 600 + n), 1_200]);
    assert.deepEqual(secondsOf(new Sweeps(timers, 0, lasted(0)), 0, MINUTE), [60], 'also in a hurry');
  });

  test('end although leases are granted faster than they are swept', () => {
    const timers = inherited(1_001, MONTH);
    const sweeps = steady(timers);
    assert.equal(sweeps.next(8 * MINUTE, nobody).length, 1_000);
    sweeps.settle(true);
    for (let id = 2_000; id < 4_000; id++) addLease(timers, lease(id, MONTH), 0);
    assert.deepEqual(idsOf(sweeps.next(8 * MINUTE, nobody)), [1_000]);
  });

  test('wait for the outcome of a batch, and repeat one that failed with the time left by then', () => {
    const sweeps = steady(granted(HOUR));
    assert.equal(sweeps.next(8 * MINUTE, nobody).length, 1);
    assert.deepEqual(sweeps.next(9 * MINUTE, nobody), []);
    sweeps.settle(false);
    assert.deepEqual(sweeps.next(10 * MINUTE, nobody), [{ id: 0n, remaining_ms: 50 * MINUTE }]);
  });

  test('[safety] name no lease that is being renewed or revoked, or was granted again', () => {
    const timers = inherited(4, HOUR);
    const sweeps = steady(timers);
    assert.deepEqual(idsOf(sweeps.next(8 * MINUTE, nobody)), [0, 1, 2, 3]);
    sweeps.settle(false);
    renewLease(timers, 0n, 8 * MINUTE);
    dropLease(timers, 1n);
    addLease(timers, lease(1, MONTH), 8 * MINUTE);
    assert.deepEqual(idsOf(sweeps.next(9 * MINUTE, (id) => id === 2n)), [3]);
  });
});

describe('a handover', () => {
  test('checkpoints a lease that was never renewed, however young', () => {
    assert.deepEqual(handoverCheckpoints(granted(2_000), 0, nobody), [{ id: 0n, remaining_ms: 2_000 }]);
  });

  test('skips a renewed lease until twice its longest pause has passed, or ten minutes', () => {
    for (const [pause_ms, patience_ms] of [
      [1_000, 2_000],
      [HOUR, 10 * MINUTE],
    ] as const) {
      const timers = granted(MONTH);
      renew(timers, pause_ms);
      assert.deepEqual(handoverCheckpoints(timers, pause_ms + patience_ms - 1, nobody), []);
      assert.deepEqual(idsOf(handoverCheckpoints(timers, pause_ms + patience_ms, nobody)), [0]);
    }
  });

  test('[safety] names no lease that is being renewed or revoked', () => {
    const timers = startTimers(
      [{ ...lease(0, HOUR), remaining_ms: MINUTE }, lease(1, 100), lease(2, HOUR), lease(3, HOUR)],
      0,
    );
    renewLease(timers, 0n, 0);
    turnWheel(timers, 100, nobody);
    assert.deepEqual(idsOf(handoverCheckpoints(timers, 100, (id) => id === 2n)), [3]);
  });

  test('checkpoints a limited number of leases, first those that end soonest', () => {
    const most = limits.leases_noted_at_handover_max;
    const timers = startTimers([...leases(most + 5, MONTH), lease(-1, HOUR), lease(-2, MINUTE), lease(-3, 1)], MONTH);
    let asked = 0;
    const ids = idsOf(handoverCheckpoints(timers, MONTH + 1_000, () => (asked++, false)));
    assert.deepEqual(ids.slice(0, 4), [-3, -2, -1, 0]);
    assert.equal(ids.length, most);
    assert.equal(asked, most + 3, 'the others cost next to nothing');
    assert.equal(renewLease(timers, BigInt(most - 1), MONTH + 1_000), 'renewed');
  });
});
