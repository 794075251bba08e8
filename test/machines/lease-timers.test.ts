/** Lease timers: expiry, checkpoints of the remaining time, and renewals. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import type { Lease } from '../../common/api/leases.js';
import { limits } from '../../common/limits.js';
import {
  addLease,
  checkpointOf,
  confirmCleared,
  dropLease,
  type Due,
  holdsBack,
  type LeaseTimers,
  startTimers,
  remainingOf,
  renewLease,
  reviveLease,
  ttlOf,
  turnWheel,
} from '../../machines/lease-timers.js';
import { makeRandom } from '../store/random-operations.js';

const TURN_MS = 50;
const lease = (id: number, ttl_ms: number, remaining_ms = 0): Lease => ({ id: BigInt(id), ttl_ms, remaining_ms });
const nobody = (): boolean => false;

interface Seen {
  readonly at_ms: number;
  readonly due: Due;
}

/** Ticks from `from_ms` until `to_ms`, and returns the expiries and checkpoints with their times. */
function pass(timers: LeaseTimers, from_ms: number, to_ms: number, step_ms = 10, isAwaited = nobody): readonly Seen[] {
  const seen: Seen[] = [];
  for (let at_ms = from_ms; at_ms <= to_ms; at_ms += step_ms) {
    const due = turnWheel(timers, at_ms, isAwaited);
    if (due.expired.length + due.notes.length > 0) seen.push({ at_ms, due });
  }
  return seen;
}

const endOf = (seen: readonly Seen[]): number | undefined => seen.find(({ due }) => due.expired.length > 0)?.at_ms;
const notesOf = (seen: readonly Seen[]): readonly number[] =>
  seen.flatMap(({ due }) => due.notes.map(({ remaining_ms }) => remaining_ms));

describe('lease expiry', () => {
  test('[safety] a lease never expires before its TTL, and is late by no more than the timers’ resolution', () => {
    for (let ttl_ms = 1; ttl_ms < 700; ttl_ms += 7) {
      for (const begun_ms of [0, 3, 49.5, 50, 1_000.25]) {
        const timers = startTimers([lease(1, ttl_ms)], begun_ms);
        const end_ms = endOf(pass(timers, begun_ms, begun_ms + 2_000)) ?? Infinity;
        assert.ok(end_ms >= begun_ms + ttl_ms, `${ttl_ms} ms from ${begun_ms}: over at ${end_ms}`);
        assert.ok(end_ms <= begun_ms + ttl_ms + TURN_MS + 10, `${ttl_ms} ms from ${begun_ms}: late, at ${end_ms}`);
      }
    }
  });

  test('[safety] a renewal restarts the TTL from the time at which it was confirmed', () => {
    const timers = startTimers([lease(1, 1_000)], 0);
    pass(timers, 0, 450);
    assert.equal(renewLease(timers, 1n, 450), 'renewed');
    assert.equal(remainingOf(timers, 1n, 450), 1_000);
    const end_ms = endOf(pass(timers, 460, 3_000)) ?? Infinity;
    assert.ok(end_ms >= 1_450 && end_ms <= 1_450 + TURN_MS + 10, `over at ${end_ms}`);
  });

  test('[safety] a lease does not expire while a renewal is pending, but soon after if none arrives', () => {
    const timers = startTimers([lease(1, 500)], 0);
    assert.equal(endOf(pass(timers, 0, 2_000, 10, () => true)), undefined);
    assert.equal(renewLease(timers, 1n, 2_000), 'renewed');
    assert.ok((endOf(pass(timers, 2_010, 4_000)) ?? 0) >= 2_500);
    const other = startTimers([lease(1, 500)], 0);
    pass(other, 0, 2_000, 10, () => true);
    assert.ok((endOf(pass(other, 2_000, 4_000)) ?? Infinity) <= 2_000 + 2 * TURN_MS);
  });

  test('a new leader counts from the last checkpoint, or from the full TTL if there is none', () => {
    const timers = startTimers([lease(1, 10_000, 1_250), lease(2, 10_000)], 500);
    assert.equal(remainingOf(timers, 1n, 500), 1_250);
    assert.equal(remainingOf(timers, 2n, 500), 10_000);
    assert.equal(remainingOf(timers, 3n, 500), undefined);
    assert.equal(remainingOf(timers, 1n, 9_000), 0);
  });

  test('a lease that is revoked and granted again under the same id has one timer and expires once', () => {
    const timers = startTimers([], 0);
    for (let n = 0; n < 100; n++) {
      addLease(timers, lease(1, 1_000), n);
      dropLease(timers, 1n);
    }
    addLease(timers, lease(1, 1_000), 100);
    assert.deepEqual(
      [...timers.wheel.values()].map(({ size }) => size),
      [1],
      'the revoked ones have left it at once',
    );
    pass(timers, 100, 1_090);
    assert.deepEqual(turnWheel(timers, 1_200, nobody).expired, [1n], 'and it is over once');
  });

  test('one tick expires a limited number of leases, and later ticks expire the rest', () => {
    const count = 2 * limits.leases_expired_per_tick_max + 1;
    const timers = startTimers(
      Array.from({ length: count }, (_, n) => lease(n + 1, 100)),
      0,
    );
    const sizes = pass(timers, 10_000, 10_300, TURN_MS).map(({ due }) => due.expired.length);
    assert.deepEqual(sizes, [limits.leases_expired_per_tick_max, limits.leases_expired_per_tick_max, 1]);
  });

  test('one tick checkpoints a limited number of leases', () => {
    const leases = Array.from({ length: limits.leases_noted_per_tick_max + 1 }, (_, n) => lease(n + 1, 1_000));
    assert.equal(turnWheel(startTimers(leases, 0), 500, nobody).notes.length, limits.leases_noted_per_tick_max);
  });
});

describe('checkpoints', () => {
  test('a lease that is renewed every third of its TTL needs no checkpoint', () => {
    for (const ttl_ms of [300, 1_000, 2_000, 60_000]) {
      const timers = startTimers([lease(1, ttl_ms)], 0);
      for (let n = 1; n <= 30; n++) {
        const at_ms = Math.round((n * ttl_ms) / 3);
        assert.deepEqual(pass(timers, at_ms - Math.floor(ttl_ms / 3), at_ms), [], `${ttl_ms} ms`);
        assert.equal(renewLease(timers, 1n, at_ms), 'renewed');
      }
    }
  });

  test('checkpoints come at half the TTL and each further eighth, and never understate the time left', () => {
    const timers = startTimers([lease(1, 8_000)], 0);
    const seen = pass(timers, 0, 9_000);
    assert.deepEqual(notesOf(seen), [4_000, 3_000, 2_000, 1_000]);
    for (const { at_ms, due } of seen) {
      for (const { remaining_ms } of due.notes) assert.ok(remaining_ms >= 8_000 - at_ms, `${remaining_ms} at ${at_ms}`);
    }
  });

  test('a late checkpoint records the time left then, and missed checkpoints are skipped', () => {
    const timers = startTimers([lease(1, 8_000)], 0);
    assert.deepEqual(turnWheel(timers, 6_500.5, nobody).notes, [{ id: 1n, remaining_ms: 1_500 }]);
    assert.deepEqual(notesOf(pass(timers, 6_510, 9_000)), [1_000]);
  });

  test('the checkpoint of an overdue lease does not restore its TTL', () => {
    const [timer] = startTimers([lease(1, 8_000)], 0).rows.values();
    assert.deepEqual(timer && checkpointOf(timer, 8_000), { id: 1n, remaining_ms: 1 });
  });

  test('a resumed lease is checkpointed again when its remaining time reaches the next eighth of its TTL', () => {
    const timers = startTimers([lease(1, 8_000, 2_500)], 0);
    assert.deepEqual(notesOf(pass(timers, 0, 3_000)), [2_000, 1_000]);
  });
});

describe('renewals', () => {
  test('[safety] the renewal of a lease with a checkpoint takes effect only once the checkpoint is cleared', () => {
    for (const timers of [startTimers([lease(1, 1_000, 300)], 0), noted()]) {
      assert.equal(renewLease(timers, 1n, 100), 'clear');
      assert.equal(renewLease(timers, 1n, 110), 'clear', 'and so does another one meanwhile');
      assert.ok((remainingOf(timers, 1n, 110) ?? 0) < 1_000, 'nothing is won before');
      assert.deepEqual(pass(timers, 120, 5_000), [], 'nor is it over while that is on its way');
      assert.equal(confirmCleared(timers, 1n, 5_000), true);
      assert.equal(remainingOf(timers, 1n, 5_000), 1_000);
      assert.equal(renewLease(timers, 1n, 5_100), 'renewed');
    }
  });

  test('a timer remembers the longest pause before a renewal', () => {
    const timers = startTimers([lease(1, 10_000)], 0);
    const pauses = [1_000, 4_000, 4_500].map((at_ms) => {
      renewLease(timers, 1n, at_ms);
      return timers.rows.get(1n)?.pause_ms;
    });
    assert.deepEqual(pauses, [1_000, 3_000, 3_000]);
  });

  test('renewing 100,000 leases moves no timer on the wheel', () => {
    const count = 100_000;
    const timers = startTimers(
      Array.from({ length: count }, (_, n) => lease(n + 1, 60_000)),
      0,
    );
    const before = [...timers.wheel].map(([turn, rows]) => [turn, rows.size]);
    for (let id = 1; id <= count; id++) renewLease(timers, BigInt(id), 20_000 + id / 10);
    assert.deepEqual(
      [...timers.wheel].map(([turn, rows]) => [turn, rows.size]),
      before,
    );
    let touched = 0;
    const asks = (): boolean => (touched++, false);
    for (let at_ms = 0; at_ms <= 49_000; at_ms += TURN_MS) turnWheel(timers, at_ms, asks);
    assert.equal(touched, 0, 'none is due');
    assert.equal([...timers.wheel.values()].flatMap((rows) => [...rows]).length, count, 'and each lies there once');
  });
});

describe('a stalled event loop', () => {
  const tick_ms = 50;

  test('postpones expiries until a tick arrives on time', () => {
    const pulse = { ticked_ms: 0, held_ms: null };
    assert.equal(holdsBack(pulse, 50, tick_ms), false);
    assert.equal(holdsBack(pulse, 200, tick_ms), false, 'three ticks late is none');
    assert.equal(holdsBack(pulse, 5_000, tick_ms), true);
    assert.equal(holdsBack(pulse, 5_200, tick_ms), true, 'late again');
    assert.equal(holdsBack(pulse, 5_250, tick_ms), false);
  });

  test('lets leases expire after all if every tick is late', () => {
    const pulse = { ticked_ms: 0, held_ms: null };
    const held = [200, 400, 700, 900, 1_100].map((now_ms) => holdsBack(pulse, now_ms, tick_ms));
    assert.deepEqual(held, [true, true, true, false, false]);
  });
});

function noted(): LeaseTimers {
  const timers = startTimers([lease(1, 1_000)], -600);
  assert.equal(pass(timers, -600, 0).length, 1);
  return timers;
}

test('leases with distant deadlines share a few turns of the wheel, and each still expires on time', () => {
  const TTL_MS = 120_000;
  const timers = startTimers([], 0);
  for (let id = 0; id < 1_000; id++) addLease(timers, lease(id, TTL_MS + id * TURN_MS), 0);
  assert.ok(timers.wheel.size < 5, `${timers.wheel.size} turns`);
  assert.ok(Math.min(...timers.wheel.keys()) > 1_000, 'none is looked at long before its first checkpoint');
  const expiries = pass(timers, 0, 2 * TTL_MS, TURN_MS).flatMap(({ at_ms, due }) =>
    due.expired.map((id) => [id, at_ms]),
  );
  assert.deepEqual(
    expiries,
    Array.from({ length: 1_000 }, (_, id) => [BigInt(id), TTL_MS + id * TURN_MS]),
  );
});

test('[safety] grants, renewals, rejected proposals and ticks in any order agree with a plain model', () => {
  const below = makeRandom(1);
  const timers = startTimers([lease(0, 400)], 0);
  const granted = (ttl_ms: number, countsFrom: string, at_ms: number) => ({
    ttl_ms,
    countsFrom,
    deadline_ms: at_ms + ttl_ms,
    phase: 'live',
    checkpointed: false,
  });
  const model = new Map([[0n, granted(400, 'election', 0)]]);
  let now_ms = 0;
  const tick = (): void => {
    now_ms += TURN_MS * (1 + below(3));
    const { expired, notes } = turnWheel(timers, now_ms, nobody);
    const over = [...model].filter(([, { phase, deadline_ms }]) => phase === 'live' && deadline_ms <= now_ms);
    assert.deepEqual(expired.toSorted(), over.map(([id]) => id).sort());
    for (const [, each] of over) each.phase = 'revoking';
    for (const { id } of notes) Object.assign(model.get(id) ?? {}, { checkpointed: true });
  };
  for (let round = 0; round < 5_000; round++) {
    const id = BigInt(below(3));
    const known = model.get(id);
    const renew = () => model.set(id, granted(known?.ttl_ms ?? 0, 'renewal', now_ms));
    const kind = round === 0 ? 9 : below(10);
    if (kind === 0) {
      const ttl_ms = 400 * (1 + below(2));
      addLease(timers, lease(Number(id), ttl_ms), now_ms);
      model.set(id, granted(ttl_ms, 'grant', now_ms));
    } else if (kind === 1) {
      dropLease(timers, id);
      model.delete(id);
    } else if (kind < 4) {
      const ifRunning = known?.checkpointed === true ? 'clear' : 'renewed';
      const expected = known?.phase === 'revoking' ? 'revoking' : ifRunning;
      assert.equal(renewLease(timers, id, now_ms), known === undefined ? 'gone' : expected);
      if (known !== undefined && expected === 'renewed') renew();
      if (known !== undefined && expected === 'clear') known.phase = 'clearing';
    } else if (kind === 4) {
      assert.equal(confirmCleared(timers, id, now_ms), known !== undefined && known.phase !== 'revoking');
      if (known?.phase === 'clearing') renew();
    } else if (kind === 5) {
      reviveLease(timers, id);
      if (known !== undefined) known.phase = 'live';
    } else tick();
    const onWheel = [...timers.wheel.values()].flatMap((slot) => [...slot].map((timer) => timer.id));
    const running = [...model].filter(([, { phase }]) => phase !== 'revoking').map(([each]) => each);
    assert.deepEqual(onWheel.sort(), running.sort(), `round ${round}`);
    assert.equal(ttlOf(timers, id), model.get(id)?.ttl_ms ?? 0);
    for (const [each, { countsFrom, deadline_ms }] of model) {
      assert.equal(timers.rows.get(each)?.countsFrom, countsFrom);
      assert.equal(remainingOf(timers, each, now_ms), Math.max(0, deadline_ms - now_ms));
    }
  }
});
