/** Users and roles in the store: flushes, restarts, formats, hashes, snapshots and etcd's file. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CommandBody } from '../../common/operations/commands.js';
import { EMPTY, NUL } from '../../common/base/bytes.js';
import { unpack } from '../../common/formats/codec.js';
import { index, term } from '../../common/raft-types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { MvccStore } from '../../store/mvcc.js';
import { importState } from '../../store/restore/import-state.js';
import { StateDirectories } from '../../store/snapshot/state-directories.js';
import { AuthTable } from '../../store/tables/auth-table.js';
import { type Base, baseKey, decodeJson } from '../../store/state/store-state.js';
import { memoryDisk } from './engine/memory-disk.js';
import { boltBytes, type Buckets, exportBytes, hex, readBolt, readContents } from './etcd-file/files.js';
import { clusterOf, Driver, eagerClock, memberOf, plain, put } from './kv-steps.js';

const addRole = (name: string): CommandBody => ({ type: 'auth.roleadd', name });
const setup: readonly CommandBody[] = [
  { type: 'auth.useradd', name: 'root', hash: 'H', no_password: false },
  { type: 'auth.useradd', name: 'ü', hash: '', no_password: true },
  addRole('r'),
  { type: 'auth.rolegrantpermission', role: 'r', access: 'readwrite', key: Uint8Array.of(0xff), range_end: NUL },
  { type: 'auth.rolegrantpermission', role: 'r', access: 'read', key: Uint8Array.of(0x61), range_end: EMPTY },
  { type: 'auth.usergrantrole', name: 'root', role: 'root' },
  { type: 'auth.usergrantrole', name: 'root', role: 'r' },
  { type: 'auth.enable' },
];

async function open(engines = new MemoryEngineFactory(), directory = 'store/0') {
  const store = new MvccStore(engines, eagerClock);
  const { applied } = await store.open(directory);
  return { engines, store, driver: new Driver(store, applied) };
}

const accountsOf = ({ auth: { enabled, revision, users, roles } }: MvccStore) =>
  plain({ enabled, revision, users: Object.fromEntries(users), roles: Object.fromEntries(roles) });

/** Of the state on disk, and of a snapshot of it. The store is opened again. */
async function formatsOf(store: MvccStore, engines: MemoryEngineFactory): Promise<unknown[]> {
  const source = await store.snapshot(clusterOf(1n), 'c');
  const head = unpack((await source.next())?.subarray(12) ?? EMPTY) as { format: number };
  await source.close();
  await store.close();
  const engine = await engines.open('store/0');
  const [base] = await engine.getMany([baseKey]);
  await engine.close();
  await store.open('store/0');
  return [base === undefined ? 1 : (decodeJson(base) as Base).format, head.format];
}

test('the formats rise with the flush of the first auth command, even one that fails, and stay', async () => {
  const { store, engines, driver } = await open();
  await driver.run(put('a'));
  await new Driver(store, driver.index).apply(addRole('not flushed'));
  assert.deepEqual([await formatsOf(store, engines), store.auth.isInUse], [[1, 1], false]);
  assert.equal((await driver.run({ type: 'auth.enable' })).type, 'error');
  assert.deepEqual(await formatsOf(store, engines), [3, 2]);
  // A checkpoint of the key index writes the row that holds the format.
  store.journal_bytes_before_fold = 0;
  for (let count = 0; count < 50; count++) await driver.run(put(`k${count}`)).then(() => new Promise(setImmediate));
  assert.deepEqual(await formatsOf(store, engines), [3, 2]);
});

test('a flush takes the entries up to its index, and neither later ones nor half of one', async () => {
  const engine = await new MemoryEngineFactory().open('store/0');
  const table = new AuthTable();
  const role = (name: string) => ({ name, permissions: [] });
  const reloaded = async (at: number) => {
    await engine.write(table.flush(at).writes, true);
    const loaded = new AuthTable();
    await loaded.load(engine, at);
    assert.deepEqual([loaded.bytes, loaded.hashAt(at)], [table.bytes, table.hashAt(at)]);
    return [...loaded.roles.keys()];
  };
  table.setRole('a', role('a'));
  table.commit(1);
  table.setRole('a', null);
  table.setRole('b', role('b'));
  table.commit(3);
  table.setRole('c', role('c'));
  assert.deepEqual(await reloaded(2), ['a']);
  assert.deepEqual([table.hashAt(1)?.index, table.hashAt(3)], [1, null]);
  assert.deepEqual(await reloaded(3), ['b']);
  assert.equal(table.hashAt(1)?.index, 3);
  table.commit(4);
  assert.deepEqual(await reloaded(4), ['b', 'c']);
});

test('users and roles survive a restart, a defragmentation, a snapshot and a forced cluster', async () => {
  const { store, engines, driver } = await open();
  const { hash: ofKeys } = await store.hashKv(0);
  await driver.run(...setup);
  const [accounts, hash] = [accountsOf(store), store.hashAuth(driver.index)?.hash];
  await store.reclaim();
  await store.close();
  await store.open('store/0');
  await store.verify();
  const directories = new StateDirectories(memoryDisk(), engines);
  const [sink, source] = [await directories.receive(), await store.snapshot(clusterOf(1n), 'c')];
  for (let piece = await source.next(); piece !== null; piece = await source.next()) await sink.add(piece);
  const { stateDirectory } = await sink.finish();
  const mark = { index: index(20), term: term(2), configuration: { voters: [memberOf(1n, 'n1')], learners: [] } };
  await directories.rebase(stateDirectory, { cluster: clusterOf(2n), mark, revision_jump: 5 }, eagerClock);
  for (const each of [store, (await open(engines, stateDirectory)).store]) {
    assert.deepEqual([accountsOf(each), each.hashAuth(1)?.hash, (await each.hashKv(0)).hash], [accounts, hash, ofKeys]);
  }
});

test("etcd's file has the flushed users and roles as etcd encodes them, and they are restored", async () => {
  const { store, driver } = await open();
  await driver.run(...setup.slice(0, -1));
  await driver.apply(addRole('not flushed'), { type: 'auth.userdelete', name: 'ü' }, { type: 'auth.enable' });
  const bytes = await exportBytes(store);
  const entries = (name: string) => Array.from(readBolt(bytes).entries(name), ([key, value]) => [String(key), value]);
  assert.deepEqual(['auth', 'authUsers', 'authRoles'].flatMap(entries), [
    ['authEnabled', hex('00')],
    ['authRevision', hex('0000000000000008')],
    ['root', hex('0a04726f6f74 120148 1a0172 1a04726f6f74 2200')],
    ['ü', hex('0a02c3bc 22020801')],
    ['r', hex('0a0172 1203 120161 1208 0802 1201ff 1a0100')],
  ]);

  const restore = async (isKept: boolean) => {
    const [file, engines] = [readContents(bytes), new MemoryEngineFactory()];
    const engine = await engines.open('store/0');
    const source = { ...file, sha256: '', auth: isKept ? file.accounts() : null };
    const { digest } = await importState(source, engine, 0, () => undefined);
    await engine.close();
    const restored = (await open(engines)).store;
    return { digest, formats: await formatsOf(restored, engines), bytes: await exportBytes(restored) };
  };
  const [kept, discarded] = [await restore(true), await restore(false)];
  assert.deepEqual([kept.bytes, kept.formats, discarded.formats], [bytes, [3, 2], [1, 1]]);
  assert.equal(readContents(discarded.bytes).accounts(), null);
  assert.notEqual(kept.digest, discarded.digest);
});

test('damaged users and roles of a file are refused by name', () => {
  const read = (buckets: Buckets) => () => readContents(boltBytes({ key: [], ...buckets })).accounts();
  assert.equal(read({ auth: [['authRevision', hex('0000000000000009')]] })(), null);
  assert.throws(read({ auth: [['authRevision', 'x']] }), /its authRevision cannot be 0x78/);
  assert.throws(read({ authUsers: [['a', hex('0a0162')]] }), /its user "a" is not a valid record$/);
  assert.throws(read({ authUsers: [['a', hex('0a0161 1205')]] }), /its user "a" is not a valid record$/);
  assert.throws(read({ authRoles: [['a', hex('0a0161 1202 0803')]] }), /its role "a" is not a valid record$/);
  assert.throws(read({ authRoles: [[hex('ff'), hex('0a01ff')]] }), /whose name is not UTF-8/);
});
