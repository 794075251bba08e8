/** Short ranges from the range cache are those that the store reads, whatever happens to the leaves of the index. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { CommandBody } from '../../common/operations/commands.js';
import type { KeyValue, RangeRequest, RangeResult } from '../../common/api/store-types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { keyRange, makeIndexLoader } from '../../store/state/key-index.js';
import { RangeCache, SHORT_RANGE_KEYS } from '../../store/state/range-cache.js';
import { makeValueCache } from '../../store/state/value-cache.js';
import type { KvStore } from '../../store/ports.js';
import { openKvFixture } from '../compliance/kv-fixture.js';
import { ALL, bytesOf, compact, plain, put, putRequest, rangeRequest, remove, txn } from './kv-steps.js';
import { emptyModel, range, step } from '../model/kv-model.js';
import { makeRandom } from './random-operations.js';

/** Long, so that a leaf holds few. */
const keyOf = (n: number): string => String(n).padStart(4, '0').padEnd(200, '.');
const open = () => openKvFixture(new MemoryEngineFactory());

/** Returns a function that reads a range, and gives the number of rows that the cache supplied, if any. */
function watchCache(t: TestContext) {
  const { mock } = t.mock.method(RangeCache.prototype, 'rows');
  return async (store: KvStore, request: RangeRequest) => {
    mock.resetCalls();
    const result = await store.range(request);
    return { result, cached: mock.calls[0]?.result?.length };
  };
}

test('[safety] a cached range follows puts, deletes, flushes, splits and compactions', async (t) => {
  const random = makeRandom(1);
  const read = watchCache(t);
  const { store, driver } = await open();
  let model = emptyModel;
  let hits = 0;
  for (let n = 0; n < 1_500; n++) {
    const [key, kind] = [random(300), random(20)];
    let operation: CommandBody = put(keyOf(key), `${n}`);
    if (kind === 0) operation = compact(store.status.revision);
    else if (kind < 4) operation = remove(keyOf(key), { range_end: keyOf(key + random(6)) });
    await (random(2) === 0 ? driver.run(operation) : driver.apply(operation));
    model = step(model, operation).model;
    const from = random(300);
    const request = rangeRequest(keyOf(from), { range_end: keyOf(from + random(150)), limit: random(3) * random(40) });
    const { result, cached } = await read(store, request);
    assert.deepEqual(plain(result), plain(range(model, request)), `step ${n}`);
    if (cached !== undefined) hits++;
  }
  assert.ok(hits > 750, `${hits} ranges came from the cache`);
  await store.close();
});

test('[safety] a range at the flushed revision shows nothing of a flush that is half in the index', async () => {
  const { store, driver } = await open();
  await driver.run(put('a', 'old'));
  const request = rangeRequest('a', { range_end: 'b', revision: store.status.revision });
  const others = Array.from({ length: 12_000 }, (_, n) => ({ put: putRequest(`other/${n}`) }));
  await driver.apply(txn([], [{ put: putRequest('a', 'new') }, ...others]));
  let isFlushed = false;
  const flushed = store.flush().finally(() => (isFlushed = true));
  const reads: Promise<RangeResult>[] = [];
  while (!isFlushed) {
    reads.push(Promise.resolve(store.range(request)));
    await new Promise(setImmediate);
  }
  for (const { kvs } of await Promise.all(reads)) assert.deepEqual(plain(kvs[0]?.value), plain(bytesOf('old')));
  await flushed;
  await store.close();
});

test('earlier revisions, long ranges and records that are not in memory are left to the store', async (t) => {
  const read = watchCache(t);
  const { store, run, reopen } = await open();
  await run(...Array.from({ length: SHORT_RANGE_KEYS + 1 }, (_, n) => put(keyOf(n), 'small')));
  const cached = async (given: object) => (await read(store, rangeRequest(ALL, { range_end: ALL, ...given }))).cached;
  assert.equal(await cached({ limit: SHORT_RANGE_KEYS }), SHORT_RANGE_KEYS);
  assert.equal(await cached({}), undefined);
  assert.equal(await cached({ limit: 5, revision: 100 }), undefined);
  await run(put(keyOf(0), new Uint8Array(600_000)), put(keyOf(1), new Uint8Array(600_000)));
  assert.deepEqual([await cached({ limit: 1 }), await cached({ limit: 2 })], [1, undefined]);
  await run(remove(ALL, { range_end: keyOf(SHORT_RANGE_KEYS) }));
  assert.equal(await cached({ limit: 1 }), undefined, 'deleted keys count as visited');
  const reopened = (await reopen()).store;
  assert.equal((await read(reopened, rangeRequest(keyOf(SHORT_RANGE_KEYS), { range_end: ALL }))).cached, undefined);
  await reopened.close();
});

test('the cache holds no more than its limit and one range', () => {
  const index = makeIndexLoader().finish();
  const values = makeValueCache(Infinity);
  for (let n = 0; n < 1_000; n++) {
    const kv = { key: bytesOf(keyOf(n)), mod_revision: n + 2, value: new Uint8Array(800) } as KeyValue;
    index.add({ key: keyOf(n), main: n + 2, sub: 0, tombstone: false }, n + 2, 1);
    values.setNewest(keyOf(n), kv);
  }
  const cache = new RangeCache(index, values, 100_000);
  for (let n = 0; n < 1_000; n += 10) {
    assert.equal(cache.rows(keyRange(bytesOf(keyOf(n)), ALL), 10)?.length, 10);
    let held = 0;
    index.visitLeaves('', '9', (leaf) => (held += leaf.records?.filter(Boolean).length ?? 0) >= 0);
    assert.ok(held >= 10 && held <= 110, `${held} records of 1,000 bytes`);
  }
});
