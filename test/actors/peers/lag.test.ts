/** When a member is behind, and when it comes back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lag } from '../../../actors/peers/lag.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { forSeeds } from '../../support/seeds.js';

const TICK_MS = 50;
const ignore = (): void => undefined;

/** The others apply one entry in each tick. */
function member() {
  const state = { now_ms: 0, applied: 0, others: 0, takeWatchers: true, isBehind: false };
  const lag = new Lag({ info: ignore, warn: ignore, error: ignore }, (isBehind) => (state.isBehind = isBehind));
  /** Ticks until the verdict changes, and returns how long that took. `next` gives the member's applied index. */
  const untilChange = (next: () => number): number => {
    const { now_ms: began_ms, isBehind } = state;
    while (state.isBehind === isBehind) {
      if (state.now_ms - began_ms > 700_000) return Infinity;
      state.now_ms += TICK_MS;
      state.others++;
      state.applied = next();
      lag.check(state.now_ms, state.applied, { applied_index: state.others, takeWatchers: state.takeWatchers });
    }
    return Math.round((state.now_ms - began_ms) / 1_000);
  };
  return {
    state,
    lag,
    untilChange,
    stall: () => untilChange(() => state.applied),
    recover: () => untilChange(() => state.others - 10),
  };
}

test('the probation doubles with each relapse, up to a minute, and starts over after a calm time', () => {
  const { stall, recover } = member();
  const seconds = Array.from({ length: 7 }, () => [stall(), recover()]);
  assert.deepEqual(
    seconds.map(([stalled]) => stalled),
    [3, 3, 3, 3, 3, 3, 3],
  );
  assert.deepEqual(
    seconds.map(([, recovered = 0]) => recovered - 1),
    [3, 6, 12, 24, 48, 60, 60],
  );
  assert.equal(recover(), Infinity);
  stall();
  assert.equal(recover() - 1, 3);
});

test('a member that advances is not sent away, but does not come back while it is far behind', () => {
  const { state, untilChange, stall } = member();
  const crawl = () => untilChange(() => state.applied + 0.5);
  assert.equal(crawl(), Infinity);
  stall();
  assert.equal(crawl(), Infinity);
});

test('there is no probation while no other member takes watchers', () => {
  const { state, stall, recover } = member();
  stall();
  state.takeWatchers = false;
  assert.ok(recover() <= 1);
});

test('an entry whose pieces keep arriving excuses a stall for half a minute', () => {
  const { state, lag, untilChange } = member();
  const receive = (): number => {
    lag.pieceArrived(state.now_ms);
    return state.applied;
  };
  assert.equal(untilChange(receive), 30);
});

interface Check {
  readonly now_ms: number;
  readonly applied: number;
  /** Null without a report. */
  readonly others: number | null;
}

/** The cluster writes or rests, the member follows, trails or stalls, and the reports of the others are missed. */
function runSeed(seed: number): void {
  const chance = createChance(seed);
  const { lag } = member();
  const checks: Check[] = [];
  const now = { now_ms: 0, applied: 0, written: 0 };
  const within = (ms: number) => checks.slice(-1 - ms / 250);
  const isAhead = ({ others, applied }: Check): boolean => others !== null && others > applied;
  /** The member notices that it is late only at the second index that it waits for. */
  const isLate = (check: Check): boolean =>
    check.others !== null &&
    checks.some(({ now_ms, others }) => now_ms <= check.now_ms - 4_500 && (others ?? 0) > check.applied);
  let behind_ms = 0;

  for (let phase = 0; phase < 40; phase++) {
    const [writes, applies, reports] = [chance.happens(0.8), chance.happens(0.6), chance.happens(0.85)];
    const trailing = chance.pick([0, 1]);
    for (let left = chance.pick([1, 4, 10, 24]); left > 0; left--) {
      now.now_ms += 250;
      if (writes) now.written++;
      if (applies) now.applied = Math.max(now.applied, now.written - (writes ? trailing : 0));
      const { now_ms, applied, written } = now;
      const wasBehind = lag.isBehind;
      checks.push({ now_ms, applied, others: reports ? written : null });
      lag.check(now_ms, applied, reports ? { applied_index: written, takeWatchers: true } : null);
      if (!wasBehind) {
        const isStill = now_ms >= 3_000 && within(3_000).every((check) => check.applied === applied);
        if (now_ms > 3_000) assert.equal(lag.isBehind, isStill && within(2_750).every(isAhead));
        behind_ms = now_ms;
      } else if (!lag.isBehind) {
        const isAlone = within(4_750).every(({ others }) => others === null);
        assert.ok(isAlone || (reports && now_ms - behind_ms > 3_000 && !within(3_000).some(isLate)), 'it has kept up');
      }
    }
  }
}

test('a member is behind exactly after a stall, and comes back only alone or after it has kept up', () =>
  forSeeds(10, runSeed));
