/** Ranges that the store answers from its key index: over more keys than one slice, and without values. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../common/limits.js';
import { memoryStore } from '../support/memory-store.js';
import { ALL, compact, Driver, plain, put, rangeRequest, remove, txn } from './kv-steps.js';

async function open(): Promise<Driver> {
  const store = await memoryStore();
  return new Driver(store);
}

test('a range in slices keeps to its revision while keys are deleted and compacted', async () => {
  const driver = await open();
  const { store } = driver;
  const keys = Array.from({ length: 2.5 * limits.keys_per_turn_max }, (_, n) => `k${100_000 + n}`);
  const read = async (given: Parameters<typeof rangeRequest>[1]): Promise<unknown> => {
    const { kvs, count } = await store.range(rangeRequest('k', { range_end: ALL, ...given }));
    return [kvs.map(({ key }) => plain(key)), count];
  };
  const puts = keys.map((key) => put(key));
  await driver.run(txn([], puts), put('a'));
  const all = read({ keys_only: true });
  await driver.run(remove(keys[1] as string, { range_end: keys.at(-1) as string }));
  assert.deepEqual(await all, [keys, keys.length]);
  assert.deepEqual(await read({ revision: 2, limit: 2 }), [keys.slice(0, 2), keys.length]);
  assert.deepEqual(await read({ limit: 2 }), [[keys[0], keys.at(-1)], 2]);
  assert.deepEqual(await read({ limit: 2, sort_order: 'descend' }), [[keys.at(-1), keys[0]], 2]);
  const overtaken = read({ revision: 3 });
  await driver.run(put('b'), compact(5));
  await store.compacted(5);
  assert.deepEqual(await overtaken, [keys, keys.length]);
  await assert.rejects(read({ revision: 3 }), /compacted/);
  await store.close();
});

test('[safety] a key-only range gives the lease and version of its revision, not of a later put', async () => {
  const driver = await open();
  const read = async (revision: number): Promise<unknown> => {
    const { kvs } = await driver.store.range(rangeRequest('a', { range_end: ALL, keys_only: true, revision }));
    return kvs.flatMap(({ lease, version }) => [lease, version]);
  };
  await driver.run(put('a', 'one', { lease: 7n, ttl_ms: 5_000 }));
  assert.deepEqual(await read(0), [7n, 1]);
  await driver.apply(put('a', 'two'));
  assert.deepEqual(await read(0), [0n, 2]);
  assert.deepEqual(await read(2), [7n, 1]);
  await driver.store.flush();
  assert.deepEqual(await read(0), [0n, 2]);
  assert.deepEqual(await read(2), [7n, 1]);
  await driver.store.close();
});

test('reads of a large value share one copy of it', async () => {
  const driver = await open();
  const read = async (revision: number) => (await driver.store.range(rangeRequest('a', { revision }))).kvs[0]?.value;
  await driver.run(put('a', 'x'.repeat(1_000_000)), put('a', 'y'.repeat(1_000_000)));
  assert.ok((await read(3)) === (await read(3)), 'from the cache');
  const [one, other] = await Promise.all([read(2), read(2)]);
  assert.ok(one?.length === 1_000_000 && one === other, 'from one fetch');
  await driver.store.close();
});
