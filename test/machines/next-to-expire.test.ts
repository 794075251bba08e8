/** The search for the leases that expire next, which the inspector repeats five times a second. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nextToExpire, renewLease, startTimers } from '../../machines/lease-timers.js';

const timersOf = (ttls_ms: readonly number[]) =>
  startTimers(
    ttls_ms.map((ttl_ms, n) => ({ id: BigInt(n), ttl_ms, remaining_ms: 0 })),
    0,
  );
const idsOf = ({ timers }: ReturnType<typeof nextToExpire>): number[] => timers.map(({ id }) => Number(id));

test('leases are listed in the order of their deadlines, which a renewal changes', () => {
  const timers = timersOf([30_000, 10_000, 12_000]);
  assert.deepEqual(idsOf(nextToExpire(timers, 2)), [1, 2]);
  renewLease(timers, 1n, 4_000);
  assert.deepEqual(idsOf(nextToExpire(timers, 2)), [2, 1]);
});

test('a few short leases are found among 20,000 long ones', () => {
  const timers = timersOf([...Array<number>(20_000).fill(3_600_000), 90_000, 5_000, 40_000]);
  const found = nextToExpire(timers, 3);
  assert.deepEqual([idsOf(found), found.isSample], [[20_001, 20_002, 20_000], false]);
});

test('with 20,000 similar leases, only a bounded sample is examined, and the result says so', () => {
  const timers = timersOf(Array<number>(20_000).fill(60_000));
  const examined = new Set<bigint>();
  for (const timer of timers.rows.values()) {
    const get = (): number => {
      examined.add(timer.id);
      return 60_000;
    };
    Object.defineProperty(timer, 'deadline_ms', { get });
  }
  const found = nextToExpire(timers, 8);
  assert.deepEqual([found.timers.length, found.isSample], [8, true]);
  assert.ok(examined.size <= 2_000, `${examined.size} leases were examined`);
});
