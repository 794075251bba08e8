/** The live view: its first read, its bounds and its end. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { type Client, op, openView, type ViewChange, ViewTooLargeError } from '../../../client/index.js';
import { testCluster } from '../../../test-kit/testing/index.js';

const putAll = (client: Client, keys: readonly string[], value: string) =>
  client.kv
    .txn()
    .then(...keys.map((key) => op.put(key, value)))
    .commit();

test('a program reads its own writes, also of other keys, without time passing', async () => {
  await using cluster = await testCluster({ seed: 1 });
  const client = (await cluster.client()).namespace('n/');
  await client.text.put('f/a', '1');
  await using view = await openView(client, 'f/', { schema: z.number() });
  const began = cluster.now;
  assert.deepEqual([[...view], view.stale], [[['f/a', 1]], false]);
  await view.reached(await client.text.put('f/b', '2'));
  assert.equal(view.get('f/b') satisfies number | undefined, 2);
  const { header } = await client.text.put('other', '');
  await view.reached(header.revision);
  assert.deepEqual([view.revision, cluster.now], [header.revision, began]);
  await view.reached(await client.text.put('f/a', '"one"'));
  assert.deepEqual([[...view.keys()], [...view.invalid.keys()]], [['f/b'], ['f/a']]);
  await view.reached(await client.kv.delete('f/a'));
  assert.equal(view.invalid.size, 0);
  await assert.rejects(view.reached(1e9, { timeoutMs: 50 }), { code: 'DeadlineExceeded' });
  await assert.rejects(view.reached(Promise.resolve() as never), /an awaited response/);
  for (const method of ['set', 'getOrInsert', 'getOrInsertComputed', 'delete', 'clear']) {
    assert.throws(() => Reflect.get(view, method).call(view, 'f/c', () => 3), /read-only/, method);
  }
  const waiting = view.reached(1e9);
  view.close();
  await assert.rejects(waiting, /the view is closed/);
  assert.deepEqual([view.stale, view.get('f/b')], [true, 2]);
});

test('the pages of the first read are of one revision, also if that is compacted meanwhile', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await Promise.all(Array.from({ length: 600 }, (_, at) => client.text.put(`p/${1000 + at}`, 'old')));
  for (const compacts of [false, true]) {
    let reads = 0;
    const get: Client['kv']['get'] = async (...given) => {
      const page = await client.kv.get(...given);
      if (++reads > 1) return page;
      const { header } = await putAll(client, ['p/1000', 'p/1599'], String(compacts));
      if (compacts) await client.kv.compact(header.revision);
      return page;
    };
    const validated: string[] = [];
    const schema = z.string().refine((value) => validated.push(value));
    await using view = await openView({ ...client, kv: { ...client.kv, get } }, 'p/', { schema, as: 'text' });
    assert.deepEqual([view.size, view.get('p/1000'), view.get('p/1599')], [600, `${compacts}`, `${compacts}`]);
    if (!compacts) assert.deepEqual(validated.slice(599), ['old', 'false', 'false']);
  }
});

test('a first read keeps its pages, although the cluster compacts between them', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await Promise.all(Array.from({ length: 600 }, (_, at) => client.text.put(`p/${1000 + at}`, 'old')));
  let pages = 0;
  const get: Client['kv']['get'] = async (key, options) => {
    const page = await client.kv.get(key, options);
    if (options?.countOnly === true) return page;
    assert.ok(++pages < 10, 'the read ends');
    // The changes are followed from the second page on.
    if (pages === 1) return page;
    await client.kv.delete(`p/${1000 + pages}`);
    await putAll(client, ['p/1000', 'p/1599', `p/new${pages}`], String(pages));
    await cluster.settle();
    await client.kv.compact((await client.kv.put('other', '')).header.revision - 1);
    return page;
  };
  await using view = await openView({ ...client, kv: { ...client.kv, get } }, 'p/');
  const { kvs } = await client.kv.get('p/', { prefix: true });
  const expected = kvs.map(({ key, value }) => [String(Buffer.from(key)), String(Buffer.from(value))]);
  assert.deepEqual(Object.fromEntries(view), Object.fromEntries(expected));
});

test('past a bound a view does not open, or keeps its last whole state until the data fits', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await putAll(client, ['a', 'b'], '1234');
  await assert.rejects(openView(client, '', { maxKeys: 1 }), /would hold 2 keys, and maxKeys is 1/);
  await assert.rejects(openView(client, '', { maxBytes: 9 }), ViewTooLargeError);
  const views = [await openView(client, '', { maxKeys: 3 }), await openView(client, '', { maxBytes: 15 })];
  for (let round = 0; round < 3; round++) {
    await putAll(client, ['a', 'c'], '4321');
    await client.kv.delete('c');
  }
  await cluster.settle();
  const over = await putAll(client, ['a', 'c', 'd'], 'over');
  for (const view of views) {
    await assert.rejects(view.reached(over), ViewTooLargeError);
    assert.equal((await view.failed).code, 'ResourceExhausted');
    assert.deepEqual([view.stale, Object.fromEntries(view)], [true, { a: '4321', b: '1234' }]);
  }
  const fits = await client.kv.delete('d');
  for (const view of views) {
    await cluster.until(() => !view.stale);
    await view.reached(fits);
    assert.deepEqual(Object.fromEntries(view), { a: 'over', b: '1234', c: 'over' });
    await assert.rejects(view.reached(1e9, { timeoutMs: 50 }), { code: 'DeadlineExceeded' });
  }
});

test('an outgrown view reads its values again only if they may fit, and then seldom', async (t) => {
  t.mock.method(console, 'error', () => undefined);
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  let reads = 0;
  const get: Client['kv']['get'] = (key, options) => {
    if (options?.countOnly !== true) reads++;
    return client.kv.get(key, options);
  };
  const counting = { ...client, kv: { ...client.kv, get } };
  await using byBytes = await openView(counting, '', { maxBytes: 9 });
  await using byKeys = await openView(counting, '', { maxKeys: 1 });
  const readsDuring = async (keyAt: (second: number) => string): Promise<number> => {
    reads = 0;
    for (let second = 0; second < 100; second++) {
      await client.kv.put(keyAt(second), 'too large');
      await cluster.advance('1s');
    }
    return reads;
  };
  assert.equal(await readsDuring(String), 0);
  assert.ok((await readsDuring(() => '0')) <= 12);
  assert.deepEqual([byBytes.stale, byKeys.stale], [true, true]);
});

test('a view logs the first of its invalid values, and refuses a listener that is no function', async (t) => {
  const log = t.mock.method(console, 'error', () => undefined);
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  await using view = await openView(client, '', { as: 'json', keepLastValid: true });
  await view.reached(await putAll(client, ['a', 'b'], '{'));
  await view.reached(await putAll(client, ['c'], '{'));
  assert.equal(log.mock.callCount(), 1);
  for (const value of ['1', '{']) await view.reached(await client.kv.put('a', value));
  assert.deepEqual([view.get('a'), view.invalid.has('a')], [1, true], 'it keeps the last valid value');
  await view.reached(await client.kv.delete('a'));
  assert.equal(view.has('a'), false);
  await cluster.advance('1m');
  await view.reached(await client.kv.put('d', '{'));
  assert.equal(log.mock.callCount(), 2, 'it logs again after a while');
  assert.throws(() => view.onChange(undefined as never), /the listener of a view is undefined; it must be a function/);
});

test('listeners that fail do not end the view, and a signal does', async () => {
  await using cluster = await testCluster({ members: 1, seed: 1 });
  const client = await cluster.client();
  const [errors, stop] = [[] as unknown[], new AbortController()];
  const view = await openView(client, 'k', { signal: stop.signal, onListenerError: (error) => errors.push(error) });
  view.onChange(() => assert.fail());
  const remove = view.onChange(() => Promise.reject(new Error('later')));
  await client.text.put('k', '1');
  await cluster.settle();
  remove();
  await client.text.put('k', '2');
  await cluster.settle();
  stop.abort();
  await client.text.put('k', '3');
  await cluster.settle();
  assert.deepEqual([errors.length, view.get('k'), view.stale], [3, '2', true]);
  await assert.rejects(openView(client, 'k', { signal: stop.signal }), { code: 'Canceled' });
});

test('it is stale without a connection or a leader, and reports a compaction as differences', async () => {
  await using cluster = await testCluster({ seed: 1 });
  const [reader, writer] = [await cluster.client(), await cluster.client()];
  await putAll(writer, ['same', 'changed', 'gone'], 'old');
  await using view = await openView(reader, '');
  const seen: (readonly ViewChange<string>[])[] = [];
  view.onChange((changes) => seen.push(changes));
  cluster.cutOff(reader);
  await cluster.until(() => view.stale, { within: '4s' });
  await writer.kv.delete('gone');
  await putAll(writer, ['changed', 'new'], 'between');
  await writer.kv.compact((await putAll(writer, ['changed', 'new'], 'new')).header.revision);
  cluster.heal();
  await cluster.until(() => !view.stale);
  assert.deepEqual(
    seen.map((changes) => changes.map(({ type, key, previous }) => `${type} ${key} ${previous}`)),
    [['delete gone old', 'put changed old', 'put new undefined']],
  );
  cluster.kill('leader');
  cluster.kill('follower');
  await cluster.advance('6s');
  for (let step = 0; step < 100; step++, await cluster.advance(100)) assert(view.stale);
  await assert.rejects(openView(reader, ''), { code: 'Unavailable' });
  cluster.heal();
  await cluster.until(() => !view.stale);
});
