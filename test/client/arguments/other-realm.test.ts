/** Values and errors that another realm made, as Node.js's own modules do for a test in Jest. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { runInNewContext } from 'node:vm';
import { createTaskScheduler, exclusively, openSession } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

const foreign = <T>(source: string): T => runInNewContext(source) as T;

async function clientOf(t: TestContext) {
  const cluster = await testCluster({ seed: 1, members: 1 });
  t.after(() => cluster.close());
  return cluster.client();
}

test('its bytes serve as keys and values, and other typed arrays do not', async (t) => {
  const client = await clientOf(t);
  const key = foreign<Uint8Array>('new Uint8Array([0, 107, 0]).subarray(1, 2)');
  await client.kv.put(key, foreign('new Uint8Array([104, 105])'));
  assert.equal(await client.text.get('k'), 'hi');
  assert.equal((await client.kv.get(key, { prefix: true })).count, 1);
  await assert.rejects(client.kv.put('k', foreign('new Uint16Array(1)')), /must be a string or a Uint8Array/);
  await assert.rejects(client.kv.put('k', foreign('Promise.resolve("v")')), /await the promise first/);
});

test('its objects are stored as JSON, but not with an invalid date', async (t) => {
  const json = (await clientOf(t)).json();
  await json.put('k', foreign('({ at: new Date(0), list: [1] })'));
  assert.deepEqual(await json.get('k'), { at: '1970-01-01T00:00:00.000Z', list: [1] });
  await assert.rejects(json.put('k', foreign('({ at: new Date(NaN) })')), /an invalid Date/);
});

test('its date is a moment of the history', async (t) => {
  const client = await clientOf(t);
  const outcomeAt = (at: Date) => client.kv.revisionAt(at).catch(String);
  assert.deepEqual(await outcomeAt(foreign('new Date(0)')), await outcomeAt(new Date(0)));
});

test("its error is a task's failure, with the message alone", async (t) => {
  const client = await clientOf(t);
  const tasks = createTaskScheduler(client, 't');
  await tasks.schedule('one', 1, { attemptsMax: 1 });
  const done = new AbortController();
  const run = (): never => {
    done.abort();
    throw foreign<Error>('new Error("no such file")');
  };
  await tasks.work(await openSession(client), { name: 'w', run, signal: done.signal });
  assert.match(JSON.stringify((await tasks.task('one'))?.failures), /"no such file"/);
});

test('its error for our abort ends a repeated job without a failure', async (t) => {
  const stop = new AbortController();
  const job = (): never => {
    stop.abort();
    throw Object.assign(foreign<Error>('new Error("aborted")'), { cause: stop.signal.reason as unknown });
  };
  await exclusively(await clientOf(t), 'job', job, { repeat: true, signal: stop.signal });
});
