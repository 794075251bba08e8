/** What a store counts against its memory: before a flush, after a compaction, and right after a restart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../../common/limits.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import { compact, Driver, eagerClock, put, rangeRequest, remove, txn } from '../kv-steps.js';

const MiB = 1024 * 1024;
const deleteAll = remove('k/', { range_end: 'k0' });
const grant = { type: 'lease.grant', id: 7n, ttl_ms: 60_000 } as const;
const puts = (count: number, prefix = 'k/', lease = 0n) =>
  txn(
    [],
    Array.from({ length: count }, (_, n) => put(`${prefix}${n}`, '', { lease })),
  );

async function open(memory_limit = MiB) {
  const store = new MvccStore(new MemoryEngineFactory(), eagerClock, memory_limit);
  await store.open('store/0');
  const driver = new Driver(store);
  const compactAll = async (): Promise<void> => {
    await driver.run(compact(store.applied.revision));
    await store.compacted(store.applied.revision);
  };
  return { store, driver, compactAll };
}

test('a delete or a lease that unflushed puts could make too large is refused until they are flushed', async () => {
  const { store, driver } = await open();
  await driver.run(grant);
  for (const operation of [deleteAll, put('k', '', { lease: 7n })]) {
    assert.equal(store.errorInCost(operation, 1_000), null);
    assert.match(String(store.errorInCost(operation, 5_000)), /too many requests/);
  }
  await driver.apply(puts(5_000, 'other/'));
  assert.match(String(store.errorInCost(deleteAll)), /too many requests/);
  assert.equal(store.errorInCost(remove('k/1')), null);
  await store.flush();
  assert.equal(store.errorInCost(deleteAll), null);
});

test('a large read or delete may use the heap that leases and history leave', async () => {
  const { store, driver } = await open();
  const readAll = async () => store.range(rangeRequest('k/', { range_end: 'k0' }));
  await driver.run(puts(3_500));
  assert.equal(store.errorInCost(deleteAll), null);
  assert.equal((await readAll()).kvs.length, 3_500);
  await driver.run(grant, puts(5_000, 'leased/', 7n));
  assert.match(String(store.errorInCost(deleteAll)), /delete or read fewer at once/);
  await assert.rejects(readAll(), /use limit/);
});

for (const [when, later] of Object.entries({ at: [], before: [put('later')] })) {
  test(`keys that were deleted ${when} the compacted revision do not fill the memory after a restart`, async () => {
    const { store, driver, compactAll } = await open();
    await driver.run(puts(12_000), deleteAll, ...later);
    await compactAll();
    const before = store.memory.memory_in_use;
    await store.close();
    await store.open('store/0');
    assert.equal(store.memory.memory_in_use, before);
    assert.ok(before < 0.1 * MiB);
  });
}

test('many keys that a compaction has left in the index count beside new data, until the next one', async () => {
  const { store, driver, compactAll } = await open();
  await driver.run(puts(13_000), deleteAll);
  await compactAll();
  assert.ok(store.memoryAfter(0.6 * MiB) > 0.9 * MiB, 'before the puts are applied');
  await driver.apply(puts(8_000, 'new/'));
  assert.ok(store.memory.memory_in_use > 0.9 * MiB, 'before they are flushed');
  await store.flush();
  assert.ok(store.memory.memory_in_use > 0.9 * MiB);
  await compactAll();
  assert.ok(store.memory.memory_in_use < 0.7 * MiB);
});

test('one delete and one compaction bring a store far above its limit back below it', async () => {
  const { store, driver, compactAll } = await open();
  await driver.run(puts(14_000), puts(8_000, 'kept/'), deleteAll);
  await compactAll();
  assert.ok(store.memory.memory_in_use < 0.7 * MiB);
});

test('a write gets an answer larger than any read only from a member with memory to spare', async () => {
  const read = { range: rangeRequest('k') };
  const reads = txn([], [...Array.from({ length: limits.read_bytes_max / MiB + 1 }, () => read), put('done')]);
  for (const [memory_limit, type] of [
    [64 * MiB, 'truncated'],
    [192 * MiB, 'txn'],
  ] as const) {
    const { store, driver } = await open(memory_limit);
    assert.equal((await driver.run(put('k', new Uint8Array(MiB)), reads)).type, type);
    assert.equal(store.status.keys, 2);
  }
});
