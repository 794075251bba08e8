/** A store that is exported and imported again has the same content. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import { type ImportSource, importState } from '../../../store/restore/import-state.js';
import { exportBytes, readContents, workedExample } from '../etcd-file/files.js';
import { ALL, Driver, plain, put, rangeRequest } from '../kv-steps.js';
import { makeRandom, randomOperation } from '../random-operations.js';
import { memoryStore } from '../../support/memory-store.js';

async function open(engines = new MemoryEngineFactory()): Promise<MvccStore> {
  const store = await memoryStore(engines);
  return store;
}

async function imported(bytes: Buffer, jump: number, changed: Partial<ImportSource> = {}) {
  const engines = new MemoryEngineFactory();
  const engine = await engines.open('store/0');
  const file = { ...readContents(bytes.subarray(0, -32)), sha256: '', ...changed };
  const result = await importState(file, engine, jump, () => undefined);
  await engine.close();
  const store = await open(engines);
  await store.verify();
  assert.equal(store.status.keys, result.keys);
  return { store, ...result };
}

const everything = async (store: MvccStore, revision = 0) =>
  plain((await store.range(rangeRequest(ALL, { range_end: ALL, revision }))).kvs);

test('random histories are the same after an import, and go on alike', async () => {
  for (let seed = 0; seed < 20; seed++) {
    const random = makeRandom(seed);
    const original = new Driver(await open());
    const next = () => randomOperation(random, original.store.status.revision);
    for (let count = 0; count < 15 * seed; count++) await original.run(next());
    const copy = new Driver((await imported(await exportBytes(original.store), 0)).store);
    for (let count = 0; count < 20; count++) {
      assert.deepEqual(await copy.store.hashKv(0), await original.store.hashKv(0), `seed ${seed}`);
      const operation = next();
      assert.deepEqual(plain(await copy.run(operation)), plain(await original.run(operation)), `seed ${seed}`);
    }
  }
});

test('many keys that repeat, and are prefixes of each other, fill several pages and batches', async () => {
  const random = makeRandom(1);
  const key = () => Buffer.from([...Buffer.alloc(100, 7), ...Array.from({ length: random(9) }, () => random(4) * 85)]);
  const original = await open();
  await new Driver(original).run(...Array.from({ length: 5_000 }, (_, n) => put(key(), String(n))));
  const { store } = await imported(await exportBytes(original), 0);
  for (const at of [0, 2_500]) assert.deepEqual(await everything(store, at), await everything(original, at));
});

test('a jump compacts the history, and gives leases new ids on which all members agree', async () => {
  const leases = () => [{ id: 0x1234n, ttl_ms: 9_000, remaining_ms: 1_000 }];
  const after = async (jump: number) => {
    const { store } = await imported(workedExample(), jump, { leases });
    return { marks: [store.status.revision, store.status.compact_revision], leases: [...store.leases.all()] };
  };
  assert.deepEqual(await after(0), { marks: [3, -1], leases: leases() });
  const jumped = await after(100);
  assert.deepEqual(await after(100), jumped);
  assert.deepEqual(jumped.marks, [103, 103]);
  assert.deepEqual(
    jumped.leases.map(({ id, remaining_ms }) => [id === 0x1234n, remaining_ms]),
    [[false, 0]],
  );
});

test('a key whose lease is missing is kept without one', async () => {
  const { store, detached } = await imported(workedExample(), 0, { leases: () => [] });
  assert.deepEqual([detached, (await store.range(rangeRequest('a'))).kvs[0]?.lease], [1, 0n]);
});
