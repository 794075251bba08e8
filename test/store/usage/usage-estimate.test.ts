/** The estimate of history and of the largest prefixes, against states whose shares are known. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compact, Driver, put, remove } from '../kv-steps.js';
import { memoryStore } from '../../support/memory-store.js';

async function openStore() {
  const store = await memoryStore();
  const driver = new Driver(store);
  return {
    store,
    driver,
    write: (count: number, keyOf: (n: number) => string, bytes: number) =>
      driver.run(...Array.from({ length: count }, (_, n) => put(keyOf(n), 'v'.repeat(bytes)))),
    /** In megabytes. */
    estimate: async () => {
      const { history_bytes, prefixes } = await store.estimateUsage();
      return {
        history: Math.round(history_bytes / 1e6),
        prefixes: prefixes.map(({ prefix, bytes }) => `${Buffer.from(prefix).toString()} ${Math.round(bytes / 1e6)}`),
      };
    },
  };
}

test('an empty state has neither history nor prefixes', async () => {
  assert.deepEqual(await (await openStore()).estimate(), { history: 0, prefixes: [] });
});

test('prefixes are weighed by bytes, and end before an id; deleted keys are history until compacted', async () => {
  const { store, driver, write, estimate } = await openStore();
  await write(50, (n) => `/registry/events/default/${n}`, 100_000);
  await write(2_000, (n) => `users/${n}/name`, 1_000);
  await write(30, () => 'counter', 100_000);
  assert.deepEqual(await estimate(), { history: 3, prefixes: ['/registry/events/ 5', 'counter 3', 'users/ 2'] });
  await driver.run(remove('/', { range_end: Buffer.from('0') }));
  assert.equal((await estimate()).history, 8);
  const { revision } = store.status;
  await driver.run(compact(revision));
  await store.compacted(revision);
  assert.equal((await estimate()).history, 0);
});

test('the history of one key counts even if the sample of many keys misses it', async () => {
  const { write, estimate } = await openStore();
  await write(20_000, (n) => `many/${String(n).padStart(5, '0')}`, 10);
  await write(60, () => 'many/00001', 100_000);
  assert.equal((await estimate()).history, 6);
});
