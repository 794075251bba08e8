/** When a member that is behind comes back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lag } from '../../../actors/peers/lag.js';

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
