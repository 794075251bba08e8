/** Timers take every delay: Node.js's own run at once where it is longer than 2^31 - 1 ms. */
import assert from 'node:assert/strict';
import os from 'node:os';
import { test } from 'node:test';
import { clientClock, countingSleep } from '../../client/clock.js';
import { partsOn } from '../../client/hidden.js';
import { realClock } from '../../server/system/clock.js';
import { withAnyDelay } from '../../common/base/clock.js';
import { manualClock, sameChance, turn } from './manual-clock.js';

const day_ms = 24 * 3_600_000;

/** Timers with Node.js's bound, and time that is moved by hand. */
function timersOfNode() {
  const clock = manualClock();
  const timers = withAnyDelay({
    setTimeout: (run, delay_ms) => clock.setTimeout(run, delay_ms < 2 ** 31 ? delay_ms : 1),
    clearTimeout: (id) => clock.clearTimeout(id),
  });
  return { clock, timers };
}

test('a timer of 60 days runs after 60 days, once', async () => {
  const { clock, timers } = timersOfNode();
  let runs = 0;
  timers.setTimeout(() => runs++, 60 * day_ms);
  await clock.pass(60 * day_ms - 1);
  assert.equal(runs, 0);
  await clock.pass(1);
  await clock.pass(60 * day_ms);
  assert.equal(runs, 1);
});

test('one that is cleared does not run, however long it has waited; one without an end never does', async () => {
  const { clock, timers } = timersOfNode();
  const runs: string[] = [];
  const cleared = timers.setTimeout(() => runs.push('cleared'), 60 * day_ms);
  timers.setTimeout(() => runs.push('endless'), Infinity);
  await clock.pass(59 * day_ms);
  timers.clearTimeout(cleared);
  await clock.pass(300 * day_ms);
  assert.deepEqual(runs, []);
});

test('no clock hands Node.js a delay that it does not take', async () => {
  const warnings: string[] = [];
  const onWarning = ({ name }: Error): void => void warnings.push(name);
  process.on('warning', onWarning);
  for (const clock of [clientClock, realClock]) {
    for (const delay_ms of [2 ** 31, Infinity]) clock.clearTimeout(clock.setTimeout(assert.fail, delay_ms));
  }
  await turn();
  process.off('warning', onWarning);
  assert.deepEqual(warnings, []);
});

test("a browser's time counts the sleep of the device, and never runs backward with the wall clock", () => {
  let [monotonic_ms, wall_ms] = [5, 1_000_000];
  const now_ms = countingSleep(
    () => monotonic_ms,
    () => wall_ms,
  );
  const after = (awake_ms: number, on_wall_ms: number): number => {
    const before_ms = now_ms();
    monotonic_ms += awake_ms;
    wall_ms += on_wall_ms;
    return now_ms() - before_ms;
  };
  assert.equal(after(10, 10), 10);
  assert.equal(after(10, 60_010), 60_010, 'asleep');
  assert.equal(after(10, -day_ms), 10, 'set back');
  assert.equal(after(10, 30_010), 30_010, 'asleep after that');
  assert.equal(after(10, 0) + after(10, 20), 20, 'rounding does not add up');
});

test(
  'on Linux, time counts a suspension, but not a wall clock that is set',
  { skip: os.platform() !== 'linux' },
  async (t) => {
    const time = { monotonic_ms: 5, wall_ms: 1_000_000, uptime_ms: 70_000 };
    t.mock.method(performance, 'now', () => time.monotonic_ms);
    t.mock.method(Date, 'now', () => time.wall_ms);
    const uptime = t.mock.method(os, 'uptime', () => time.uptime_ms / 1_000);
    const copy = new URL('../../client/clock.js?suspended', import.meta.url);
    const { now_ms } = ((await import(copy.href)) as { clientClock: typeof clientClock }).clientClock;
    const after = (asleep_ms: number, set_by_ms: number): number => {
      const before_ms = now_ms();
      time.monotonic_ms += 1_000;
      time.uptime_ms += 1_000 + asleep_ms;
      time.wall_ms += 1_000 + asleep_ms + set_by_ms;
      return now_ms() - before_ms;
    };
    uptime.mock.resetCalls();
    assert.equal(after(0, 0), 1_000);
    assert.equal(uptime.mock.callCount(), 0, 'ordinary calls cost no system call');
    assert.equal(after(60_000, 0), 61_000, 'suspended');
    assert.equal(after(0, day_ms), 1_000, 'set forward');
    assert.equal(after(0, -day_ms), 1_000, 'set back');
    assert.equal(after(30_000, -day_ms), 31_000, 'suspended and set back');
    assert.equal(after(0, day_ms), 1_000, 'no suspension counts twice');

    const real_ms = time.monotonic_ms;
    const before_ms = now_ms();
    time.monotonic_ms = 0;
    now_ms();
    time.monotonic_ms = real_ms;
    assert.equal(now_ms(), before_ms, 'fake timers have come and gone');
  },
);

test('a clock that was loaded under mocked timers works after they are restored', async (t) => {
  t.mock.timers.enable();
  const copy = new URL('../../client/clock.js?mocked', import.meta.url);
  const loaded = (await import(copy.href)) as { clientClock: typeof clientClock };
  t.mock.timers.reset();
  const run = t.mock.fn();
  loaded.clientClock.soon(run);
  await turn();
  assert.equal(run.mock.callCount(), 1);
});

test('the clients of one clock never give the same timestamp twice, nor an earlier one', () => {
  let wall_ms = 7.5;
  const clock = { ...manualClock(), wall_ms: () => wall_ms };
  const stamps = [7.5, 7.5, 3, 8].map((now_ms) => {
    wall_ms = now_ms;
    return partsOn(clock, sameChance).nextTimestamp();
  });
  assert.deepEqual(stamps, [7_000_000n, 7_000_001n, 7_000_002n, 8_000_000n]);
});
