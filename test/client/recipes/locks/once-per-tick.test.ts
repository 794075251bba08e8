/** `oncePerTick` in a test cluster. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { testCluster } from 'quorate/testing';
import { connect, oncePerTick, type Tick } from '../../../../client/index.js';
import { start } from '../../../actors/requests/limits/limited-cluster.js';

test('[safety] each tick runs once, though its work fails and the job changes hands within it', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const [a, b] = [await cluster.client(), await cluster.client()];
  const runs: { readonly by: number; readonly tick: number }[] = [];
  const errors: unknown[] = [];
  const stop = new AbortController();
  const options = {
    everyMs: 10_000,
    ttlMs: 3_000,
    signal: stop.signal,
    onError: (error: unknown) => errors.push(error),
  };
  const jobs = [a, b].map((client, by) => {
    const work = ({ startMs }: Tick): never => {
      runs.push({ by, tick: startMs / options.everyMs });
      throw new Error('no');
    };
    return oncePerTick(client, 'job', work, options);
  });
  const { by, tick } = await cluster.until(() => runs[1]);
  cluster.pause(by === 0 ? a : b);
  await cluster.until(() => runs[2]);
  cluster.heal();
  await cluster.until(() => runs[3]);
  assert.deepEqual(
    runs,
    [by, by, 1 - by, 1 - by].map((each, at) => ({ by: each, tick: tick - 1 + at })),
  );
  assert.equal(errors.length, 4);
  cluster.kill('n1');
  stop.abort();
  await cluster.until(Promise.all(jobs));
  await assert.rejects(
    oncePerTick(a, 'job', () => 0, { everyMs: 0 }),
    /everyMs is 0/,
  );
});

const EVERY_MS = 2_000;
const HOUR_MS = 3_600_000;
const YEAR_MS = 365 * 24 * HOUR_MS;

/** Processes with clocks of their own. Each tick is checked to run at most once. */
async function startJob(t: TestContext) {
  t.mock.method(console, 'error', () => undefined);
  const { cluster, client, run } = await start(t, {});
  const { clock: rightClock } = cluster.connect('clock');
  const begun: number[] = [];
  const tickAt = (skew_ms = 0): number => Math.floor((rightClock.wall_ms() + skew_ms) / EVERY_MS) * EVERY_MS;
  let processes = 0;
  const launch = async (skew_ms: number) => {
    const { link, clock, random } = cluster.connect(`process${processes++}`);
    const stop = new AbortController();
    const process = { skew_ms, stop: () => run(Promise.resolve(stop.abort()).then(() => job)) };
    const wall_ms = (): number => clock.wall_ms() + process.skew_ms;
    const own = await run(connect({ link, random, clock: { ...clock, wall_ms } }));
    const options = { everyMs: EVERY_MS, signal: stop.signal };
    const job: Promise<void> = oncePerTick(own, 'job', ({ startMs }) => begun.push(startMs), options);
    await cluster.advance(3 * EVERY_MS);
    return process;
  };
  /** What a client of 0.11.0 does in its tick. */
  const tickAsOldClient = async (skew_ms: number): Promise<void> => {
    if (Number(await run(client.text.get('job/last'))) >= tickAt(skew_ms)) return;
    begun.push(tickAt(skew_ms));
    await run(client.text.put('job/last', String(tickAt(skew_ms))));
  };
  const assertOnTime = async (): Promise<void> => {
    for (let tick = 0; tick < 20; tick++) {
      await cluster.advance(tickAt() + EVERY_MS + 100 - rightClock.wall_ms());
      assert.ok(begun.includes(tickAt()), 'the current tick has run');
    }
    assert.deepEqual(begun, [...new Set(begun)]);
  };
  return { cluster, client, run, begun, launch, tickAsOldClient, assertOnTime };
}

for (const skew_ms of [EVERY_MS, 2 * EVERY_MS, 30_000, HOUR_MS, YEAR_MS].flatMap((ms) => [ms, -ms])) {
  test(`the ticks go on after a process whose clock is off by ${skew_ms} ms`, async (t) => {
    const { launch, assertOnTime } = await startJob(t);
    await (await launch(0)).stop();
    await (await launch(skew_ms)).stop();
    await launch(0);
    await launch(0);
    await assertOnTime();
  });

  test(`the ticks go on when a clock that was off by ${skew_ms} ms is corrected`, async (t) => {
    const { cluster, launch, assertOnTime } = await startJob(t);
    const process = await launch(skew_ms);
    process.skew_ms = 0;
    await cluster.advance(EVERY_MS);
    await assertOnTime();
  });

  for (const isCompacted of [false, true]) {
    test(`the ticks go on after 0.11.0 was off by ${skew_ms} ms, compacted: ${isCompacted}`, async (t) => {
      const { cluster, client, run, launch, tickAsOldClient, assertOnTime } = await startJob(t);
      await tickAsOldClient(0);
      await tickAsOldClient(skew_ms);
      if (isCompacted) await run(client.kv.compact((await run(client.kv.put('other', ''))).header.revision));
      await launch(0);
      // Without the history, all ticks before the recorded one count as begun, until that is deleted.
      if (isCompacted) await cluster.advance(30_000);
      if (isCompacted && skew_ms >= HOUR_MS) await run(client.kv.delete('job/last'));
      await assertOnTime();
      await tickAsOldClient(0);
      await cluster.advance(EVERY_MS);
      await assertOnTime();
    });
  }
}

for (const skew_ms of [-30_000, -HOUR_MS]) {
  test(`a holder whose clock is off by ${skew_ms} ms gives way`, async (t) => {
    const { cluster, launch, assertOnTime } = await startJob(t);
    const first = await launch(0);
    await cluster.advance(60_000);
    await first.stop();
    await launch(skew_ms);
    await launch(0);
    await assertOnTime();
  });
}

test('a holder whose clock jumps ahead gives way before it runs a future tick', async (t) => {
  const { launch, begun, assertOnTime } = await startJob(t);
  const holder = await launch(0);
  await launch(0);
  holder.skew_ms = HOUR_MS;
  await assertOnTime();
  assert.ok(Math.max(...begun) - Math.min(...begun) < HOUR_MS);
});

test('[safety] a slow clock repeats no tick of 0.11.0 whose record is compacted', async (t) => {
  const { cluster, client, run, begun, launch, tickAsOldClient } = await startJob(t);
  for (const pause_ms of [EVERY_MS, EVERY_MS, EVERY_MS, 60_000, 0]) {
    await tickAsOldClient(0);
    await cluster.advance(pause_ms);
  }
  await run(client.kv.compact((await run(client.kv.put('other', ''))).header.revision));
  await launch(-70_000);
  await cluster.advance(80_000);
  assert.deepEqual(begun, [...new Set(begun)]);
});

test('a fast clock does not close the present, however many gaps the record has', async (t) => {
  const { cluster, launch, assertOnTime } = await startJob(t);
  const process = await launch(-100 * 24 * HOUR_MS);
  for (const skew_ms of [...Array.from({ length: 40 }, (_, day) => (day - 39) * 24 * HOUR_MS), HOUR_MS, 0]) {
    process.skew_ms = skew_ms;
    await cluster.advance(EVERY_MS);
  }
  await assertOnTime();
});

test('right clocks do not pass the lock around behind a future record', async (t) => {
  const { cluster, client, run, launch, assertOnTime } = await startJob(t);
  await (await launch(YEAR_MS)).stop();
  await launch(0);
  await launch(0);
  await cluster.advance(20_000);
  const contenders = async () => (await run(client.text.list('job/lock/'))).entries.map(({ key }) => key);
  const before = await contenders();
  await assertOnTime();
  assert.deepEqual(await contenders(), before);
});

for (const garbage of ['', 'soon', 'Infinity', '1e300', '[[1]]', '9000000000000000']) {
  test(`the ticks go on after ${JSON.stringify(garbage)} is written into the record`, async (t) => {
    const { client, run, launch, assertOnTime } = await startJob(t);
    await launch(0);
    for (const key of ['job/last', 'job/begun']) {
      await run(client.text.put(key, garbage));
      await assertOnTime();
    }
  });
}

test('[safety] the record stays small through many gaps, and forgets no tick', async (t) => {
  const { cluster, client, run, launch, assertOnTime } = await startJob(t);
  const process = await launch(0);
  for (let gap = 0; gap < 50; gap++) {
    process.skew_ms += (2 + (gap % 3)) * EVERY_MS;
    await cluster.advance(EVERY_MS);
  }
  const spans = await run(client.json<unknown[]>().get('job/begun'));
  assert.ok(spans !== undefined && spans.length > 1 && spans.length <= 32);
  process.skew_ms = 0;
  await cluster.advance(500_000);
  await assertOnTime();
});
