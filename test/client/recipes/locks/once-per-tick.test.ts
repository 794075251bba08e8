/** `oncePerTick` in a test cluster. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { testCluster } from 'quorate/testing';
import { oncePerTick, type Tick } from '../../../../client/index.js';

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
