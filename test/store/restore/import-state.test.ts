/** A store that is exported and imported again has the same content. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { index, term } from '../../../common/raft-types.js';
import { REVISION_JUMP } from '../../../common/revision-clock.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { MvccStore } from '../../../store/mvcc.js';
import { type ImportSource, importState } from '../../../store/restore/import-state.js';
import { rebaseState } from '../../../store/state/rebase.js';
import { exportBytes, readContents, workedExample } from '../etcd-file/files.js';
import { ALL, clusterOf, Driver, eagerClock, memberOf, plain, put, rangeRequest, remove } from '../kv-steps.js';
import { makeRandom, randomOperation } from '../random-operations.js';
import { setSmallSlices } from '../../support/limits.js';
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
  return { store, engines, ...result };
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

test('a key whose lease is missing is kept without one, and only such keys are counted', async () => {
  const original = await open();
  const lease = { lease: 7n };
  const puts = [put('a', 'old', lease), put('a', 'new', lease), put('b', '', lease), put('b'), put('c', '', lease)];
  await new Driver(original).run({ type: 'lease.grant', id: 7n, ttl_ms: 9_000 }, ...puts, remove('c'));
  const { store, detached } = await imported(await exportBytes(original), 0, { leases: () => [] });
  const { kvs } = await original.range(rangeRequest(ALL, { range_end: ALL }));
  assert.deepEqual([detached, await everything(store)], [1, plain(kvs.map((kv) => ({ ...kv, lease: 0n })))]);
});

test('[safety] the digest covers file, jump and users, and only a large jump outranks the clock', async () => {
  const auth = { enabled: true, revision: 2, users: [], roles: [] };
  const jumps = [0, 100, 2 * REVISION_JUMP, 2 * REVISION_JUMP + 1];
  const jumped = await Promise.all(jumps.map((jump) => imported(workedExample(), jump)));
  assert.deepEqual(
    jumped.map(({ clock_above }) => clock_above),
    [undefined, 3, 3, 2 * REVISION_JUMP + 4],
  );
  const others = await Promise.all([{ sha256: 'other' }, { auth }].map((each) => imported(workedExample(), 0, each)));
  assert.equal(new Set([...jumped, ...others].map(({ digest }) => digest)).size, 6);
});

test('[safety] an import fails if any write fails, and a finished one outlasts a power cut', async (t) => {
  setSmallSlices(t);
  const original = await open();
  await new Driver(original).run(...Array.from({ length: 12 }, (_, n) => put(`k${n}`, 'value')));
  const file = { ...readContents(await exportBytes(original)), sha256: '' };
  for (let failing = 0; ; failing++) {
    const engines = new MemoryEngineFactory();
    const engine = await engines.open('store/0');
    let writes = 0;
    engines.beforeWrite = async () => assert.notEqual(writes++, failing);
    const [{ status }] = await Promise.allSettled([importState(file, engine, 0, () => undefined)]);
    assert.equal(status, writes > failing ? 'rejected' : 'fulfilled');
    if (status === 'rejected') continue;
    engines.beforeWrite = null;
    engines.crash();
    return assert.deepEqual(await everything(await open(engines)), await everything(original));
  }
});

test("the clock moves a restored state's revision either way, and its leases keep their ids", async () => {
  for (const revision_jump of [-50, 50]) {
    const { store, engines } = await imported(workedExample(), 100);
    const leases = [...store.leases.all()];
    await store.close();
    const engine = await engines.open('store/0');
    const mark = { index: index(1), term: term(1), configuration: { voters: [memberOf(1n, 'n1')], learners: [] } };
    await rebaseState(engine, { cluster: clusterOf(1n), mark, revision_jump, keepsLeases: true }, eagerClock);
    await engine.close();
    const moved = await open(engines);
    const { revision, compact_revision } = moved.status;
    assert.deepEqual([revision, compact_revision], [103 + revision_jump, 103 + revision_jump]);
    assert.deepEqual([...moved.leases.all()], leases);
  }
});
