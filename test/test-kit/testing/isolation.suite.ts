/** A test cluster depends on its seed alone, and leaves its process as it was. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { record } from './record.js';

const root = new URL('../../../../', import.meta.url);
const importRecord = `const { record } = await import('${new URL('record.js', import.meta.url).href}');`;

function runScript(script: string, seed = '') {
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, QUORATE_TEST_SEED: seed };
  const options = { cwd: root, env, encoding: 'utf8', timeout: 120_000 } as const;
  // As under Vitest, XState prints warnings then.
  return spawnSync(process.execPath, ['--conditions=development', '--input-type=module', '-e', script], options);
}

test('a seed repeats a run: beside other clusters, and under mock timers', async (t) => {
  const alone = await record(1);
  t.mock.timers.enable();
  const [same, other] = await Promise.all([record(1), record(2)]);
  assert.equal(same, alone);
  assert.notEqual(other, alone);
});

test('a failed assertion prints the seed, and the variable repeats the run', () => {
  const failed = runScript(`import { test, mock } from 'node:test';
    mock.timers.enable();
    ${importRecord}
    test('fails', async () => { throw new Error(await record()); });`);
  assert.equal(failed.status, 1);
  const [, seed] = /QUORATE_TEST_SEED=(\d+)/.exec(failed.stderr) ?? assert.fail(failed.stderr);
  const again = runScript(`${importRecord} console.log(await record());`, seed);
  assert.deepEqual([again.status, again.stderr], [0, '']);
  assert.ok(failed.stdout.includes(again.stdout.trim()), failed.stdout);
});

test('removing a member and closing a client twice print no warning', () => {
  const { status, stderr } = runScript(`import { testCluster } from 'quorate/testing';
    const cluster = await testCluster({ seed: 1 });
    const client = await cluster.client();
    await client.cluster.memberRemove(cluster.leader);
    await client.close();
    await cluster.close();`);
  assert.deepEqual([status, stderr], [0, '']);
});

test('no global changes, RocksDB is not loaded, and the process ends beside endless retries without close', () => {
  const { status, stderr } = runScript(`import assert from 'node:assert/strict';
    import { createRequire } from 'node:module';
    const globals = () => [
      Reflect.ownKeys(globalThis), setTimeout, setImmediate, queueMicrotask, process.nextTick, performance.now,
      ...[Reflect, Math, Date, Promise, Symbol].map((each) =>
        Reflect.ownKeys(each).map((key) => [key, Object.getOwnPropertyDescriptor(each, key)])),
    ];
    const before = globals();
    const { testCluster } = await import('quorate/testing');
    const cluster = await testCluster({ members: 1 });
    const client = await cluster.client();
    client.lease.keepAlive((await client.lease.grant(5000)).id);
    await client.watch('key').created;
    assert.deepEqual(globals(), before);
    assert.doesNotMatch(Object.keys(createRequire(import.meta.url).cache).join(), /node_modules.*rocksdb/);
    process.env.QUORATE_TEST_SEED = 'abc';
    await assert.rejects(testCluster(), /QUORATE_TEST_SEED is 'abc'/);
    cluster.cutOff(client);
    (async () => { for (;;) await client.kv.put('key', '').catch(() => {}); })();`);
  assert.equal(status, 0, stderr);
  assert.match(stderr, /time stopped.*kv.put of client 1/s);
});
