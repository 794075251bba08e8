/** What a configuration begins with, what it logs, and what `save` stores. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { format } from 'node:util';
import { type Client, openConfig } from '../../../client/index.js';
import { errorOf } from '../../../common/api/errors.js';
import { testCluster } from '../../../test-kit/testing/index.js';
import { sleep, turn } from '../manual-clock.js';
import { modelCluster } from '../model-client.js';

function number(value: unknown): number {
  if (typeof value !== 'number') throw new Error('it must be a number');
  return value;
}

function logOf(t: TestContext): string[] {
  const log: string[] = [];
  t.mock.method(console, 'error', (...parts: unknown[]) => log.push(format(...parts)));
  return log;
}

async function play(client: Client, step: string): Promise<unknown> {
  if (step === 'delete') return client.kv.delete('config');
  if (step === 'compact') return client.kv.compact((await client.kv.put('other', '')).header.revision);
  return client.kv.put('config', step);
}

/** The key's history, and what a new process with `initial: 0` gets. Undefined: it fails. */
const STARTS: readonly (readonly [string, number | undefined])[] = [
  ['1 delete', 0],
  ['1 2 typo', 2],
  ['1 typo null typo', 1],
  ['1 compact typo', 1],
  ['1 delete 2 typo', 2],
  ['typo', undefined],
  ['1 typo compact', undefined],
  ['1 delete typo', undefined],
  [`1${' typo'.repeat(101)}`, undefined],
  [`2${' typo'.repeat(100)}`, 2],
];

for (const [history, expected] of STARTS) {
  test(`after "${history.slice(0, 20)}" a new process gets ${expected ?? 'an error'}`, async (t) => {
    const log = logOf(t);
    await using cluster = await testCluster({ members: 1 });
    const client = (await cluster.client()).namespace('app/');
    for (const step of history.split(' ')) await play(client, step);
    const opening = openConfig(client, 'config', number, { initial: 0 });
    if (expected === undefined) return await assert.rejects(opening, /the configuration config is not usable/);
    await using config = await opening;
    assert.deepEqual([config.current, log.length], [expected, expected === 0 ? 0 : 1]);
    await config.save(7);
    assert.equal(config.current, 7);
  });
}

test('an opening that is aborted does not fall back on initial', async () => {
  await using cluster = await testCluster({ members: 1 });
  const options = { initial: 0, signal: AbortSignal.abort() };
  await assert.rejects(openConfig(await cluster.client(), 'config', number, options), { code: 'Canceled' });
});

test('without onRejected, an invalid value and a deletion are logged', async (t) => {
  const log = logOf(t);
  await using cluster = await testCluster({ members: 1 });
  const client = await cluster.client();
  await using config = await openConfig(client, 'config', number, { initial: 0 });
  for (const step of ['1', 'typo', 'delete']) await play(client, step);
  await cluster.settle();
  assert.equal(config.current, 1);
  assert.match(log.join('\n'), /^.*config is not usable: it is not valid JSON.*\n.*no configuration under config.*$/);
});

test('saves store their values as they were at the call, in the order of the calls', async () => {
  await using cluster = await testCluster({ members: 1 });
  const client = await cluster.client();
  const slow = Promise.withResolvers<void>();
  const validate = async (value: unknown): Promise<{ n: number }> => {
    await ((value as { n: number }).n === 1 ? slow.promise : undefined);
    return { n: number((value as { n: unknown }).n) };
  };
  await using config = await openConfig(client, 'config', validate, { initial: { n: 0 } });
  const value = { n: 1 };
  const first = config.save(value);
  const refused = assert.rejects(config.save({ n: 'two' as never }), /must be a number/);
  value.n = 3;
  const last = config.save(value);
  value.n = 4;
  await assert.rejects(config.save(value, { timeoutMs: 100 }), { code: 'DeadlineExceeded' });
  slow.resolve();
  await Promise.all([first, refused, last]);
  const { events } = await client.kv.history('config');
  const stored = events.map(({ kv }) => Buffer.from(kv.value).toString());
  assert.deepEqual([stored, config.current], [['{"n":3}', '{"n":1}'], { n: 3 }]);
});

test('the last valid value is found on any page of the history', async (t) => {
  logOf(t);
  await using cluster = await testCluster({ members: 1 });
  const client = await cluster.client();
  for (const step of '1 2 typo typo typo'.split(' ')) await play(client, step);
  const history: Client['kv']['history'] = (key, options) => client.kv.history(key, { ...options, limit: 1 });
  await using config = await openConfig({ ...client, kv: { ...client.kv, history } }, 'config', number);
  assert.deepEqual([config.current, config.revision], [2, 3]);
});

test('a configuration never goes back, whether the response to a save or its event is late', async () => {
  const { client, clock, slowClient } = modelCluster();
  const slow = slowClient(() => sleep(clock, 100));
  for (const [key, parts] of Object.entries({ response: { kv: slow.kv }, event: { watch: slow.watch } })) {
    const changes: number[] = [];
    const opening = openConfig({ ...client, ...parts }, key, number, { initial: 0, onChange: (n) => changes.push(n) });
    await clock.pass(1_000);
    await using config = await opening;
    const saving = config.save(1);
    await clock.pass(key === 'response' ? 150 : 0);
    await Promise.all([key === 'response' ? client.kv.put(key, '2') : config.save(2), saving, clock.pass(1_000)]);
    assert.deepEqual([changes, config.current], [[1, 2], 2]);
  }
});

test('a configuration follows its own cluster back to an older revision', async (t) => {
  logOf(t);
  const [cluster, restored] = [modelCluster(), modelCluster()];
  for (const step of '123') await play(cluster.client, step);
  await play(restored.client, '1');
  const client = { ...cluster.client };
  cluster.beforeWatch = () => {
    Object.assign(client, { kv: restored.client.kv, watch: restored.client.watch });
    throw errorOf('ClusterIDMismatch');
  };
  await using config = await openConfig(client, 'config', number);
  await cluster.clock.pass(5_000);
  assert.deepEqual([config.current, config.revision], [1, 2]);
});

test('after close or an abort nothing is followed or reported', async (t) => {
  for (const end of ['close', 'abort']) {
    const { client } = modelCluster();
    const [stop, told] = [new AbortController(), t.mock.fn()];
    const options = { initial: 0, signal: stop.signal, onChange: told, onRejected: told };
    const config = await openConfig(client, 'config', number, options);
    if (end === 'close') config.close();
    else stop.abort();
    await config.save(1);
    for (const step of ['2', 'typo']) await play(client, step);
    await turn();
    assert.deepEqual([config.current, told.mock.callCount()], [1, 0]);
  }
});

test('onRejected gets what onChange throws, and a validator that returns nothing stores nothing', async () => {
  const { client, keys } = modelCluster();
  const rejected: string[] = [];
  await using _config = await openConfig(client, 'config', number, {
    initial: 0,
    onChange: (n) => assert.fail(`no ${n}`),
    onRejected: ({ message }) => rejected.push(message),
  });
  for (const step of '12') await play(client, step);
  await turn();
  await using forgetful = await openConfig<unknown>(client, 'other', () => undefined, { initial: 0 });
  await assert.rejects(forgetful.save(1), /the validator returned nothing/);
  assert.deepEqual([rejected, keys()], [['no 1', 'no 2'], ['config']]);
});
