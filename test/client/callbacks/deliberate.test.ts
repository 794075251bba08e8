/** A program may throw or wait in a callback on purpose, and may depend on what its callback is given. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { oncePerTick, openConfig, planUndo } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

const STOP = new Error('stop');

test('oncePerTick waits for a slow onError, and ends if that throws', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  let ticks = 0;
  const work = (): never => {
    ticks++;
    throw new Error('the work has failed');
  };
  let endHandler = (): void => undefined;
  const onError = () => new Promise((_, reject) => (endHandler = () => reject(STOP)));
  const job = oncePerTick(await cluster.client(), 'job', work, { everyMs: 1_000, onError });
  await cluster.advance('20s');
  assert.equal(ticks, 1);
  endHandler();
  await assert.rejects(cluster.until(job), STOP);
});

test('an onProgress that throws stops an undo between two transactions', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const { header } = await client.kv.put('first', '');
  await Promise.all(Array.from({ length: 130 }, (_, n) => client.kv.put(`keys/${n}`, '')));
  const onProgress = (line: string): void => {
    if (line.startsWith('wrote')) throw STOP;
  };
  const plan = await planUndo(client, 'keys/', { to: header.revision, prefix: true, onProgress });
  await assert.rejects(plan.write(), STOP);
  assert.equal(plan.written, 128);
});

test('a configuration may be a proxy, which a copy would not equal', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const validate = (value: unknown) => ({ port: (value as { port: number }).port });
  const config = await openConfig(await cluster.client(), 'config', validate, { initial: { port: 1 } });
  await config.save(new Proxy({} as { port: number }, { get: () => 80 }));
  assert.deepEqual(config.current, { port: 80 });
});

test('a log that throws fails the advance of a test cluster', async () => {
  let isStrict = false;
  const log = (): void => {
    if (!isStrict) return;
    isStrict = false;
    throw STOP;
  };
  await using cluster = await testCluster({ seed: 1, log });
  isStrict = true;
  cluster.kill('leader');
  await assert.rejects(cluster.advance('10s'), /stop/);
});

test('an onAdvance that throws fails a test that never closes its cluster', () => {
  const program = `
    import { createQueue } from '${import.meta.resolve('../../../client/index.js')}';
    import { testCluster } from '${import.meta.resolve('../../../test-kit/testing/index.js')}';
    const cluster = await testCluster({ members: 1, seed: 1, onAdvance: () => { throw new Error('planted'); } });
    await createQueue(await cluster.client(), 'empty').dequeue({ timeoutMs: 20 }).catch(() => undefined);`;
  const { status, stderr } = spawnSync(process.execPath, ['--input-type=module', '-e', program], { encoding: 'utf8' });
  assert.match(stderr, /planted/);
  assert.equal(status, 1);
});
