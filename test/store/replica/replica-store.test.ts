/** A replica's data directory under crashes, a full disk, damage and wrong settings, and its stored format. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { KeyValue } from '../../../common/api/store-types.js';
import { CheckedEngineFactory } from '../../../store/engine/checked-engine.js';
import { SocketLock } from '../../../store/engine/directory-lock.js';
import { FileDisk } from '../../../store/engine/file-disk.js';
import { realRandom } from '../../../server/system/clock.js';
import { drawId, FileIdentity } from '../../../store/identity.js';
import type { ReplicaStore } from '../../../store/replica/replica-store.js';
import { numberKey } from '../../../store/rows/keys.js';
import { rocksIn } from '../engine/rocks.js';
import { bytesOf, clusterOf, plain, rangeRequest } from '../kv-steps.js';
import { temporaryDirectory } from '../../support/directories.js';
import { CLUSTER, HELD, historyOf, memoryDirectory } from './replica-directory.js';

const pair = (key: string, revision: number): KeyValue => ({
  key: bytesOf(key),
  value: bytesOf('v'),
  create_revision: revision,
  mod_revision: revision,
  version: 1,
  lease: 0n,
});

const putAt = (store: ReplicaStore, revision: number, ...keys: string[]) =>
  store.apply([{ revision, events: keys.map((key) => ({ type: 'put', kv: pair(key, revision), cause: 'user' })) }], 0);

async function copyAt(store: ReplicaStore, revision: number, ...keys: string[]): Promise<void> {
  const copy = await store.beginCopy(CLUSTER, revision);
  for (const key of keys) await copy.add([pair(key, revision)]);
  await copy.finish();
}

async function shown(store: ReplicaStore): Promise<string> {
  const { revision, kvs } = await store.kv.range(rangeRequest('c', HELD));
  return [revision, ...kvs.map(({ key }) => plain(key))].join(' ');
}

async function withCopy() {
  const directory = memoryDirectory();
  const store = await directory.open();
  await copyAt(store, 10, 'c1');
  const restart = (given?: Parameters<typeof directory.open>[0], kept?: (unsynced: number) => number) => {
    directory.engines.crash(kept);
    return directory.open(given);
  };
  return { ...directory, store, restart };
}

test('a crash at any step leaves a whole revision, and none before the one that was served', async () => {
  const states = ['10 c1', '20 c2 c3', '25 c2 c3 c4 c5'];
  const found = new Set<string>();
  for (let steps = 0; found.size < states.length; steps++) {
    assert.ok(steps < 100, [...found].join());
    const { disk, engines, restart } = await withCopy();
    let left = Infinity;
    const step = () => (left-- > 0 ? Promise.resolve() : Promise.reject(new Error('killed')));
    const rename = (from: string, to: string) => step().then(() => disk.rename(from, to));
    const store = await restart({ disk: { ...disk, rename, syncDirectory: step } });
    [left, engines.beforeWrite] = [steps, step];
    await copyAt(store, 20, 'c2', 'c3')
      .then(() => putAt(store, 25, 'c4', 'c5'))
      .catch((error) => assert.match(String(error), /killed/));
    const served = states.indexOf(await shown(store));
    engines.beforeWrite = null;
    const after = await shown(await restart());
    assert.ok(served >= 0 && states.indexOf(after) >= served, after);
    assert.equal((await engines.list('store')).length, 1);
    found.add(after);
  }
});

test('the old state serves during a copy, and a copy that lacks keys never serves', async () => {
  const { store, engines } = await withCopy();
  const first = await store.beginCopy(CLUSTER, 20);
  const second = await store.beginCopy(CLUSTER, 20);
  await assert.rejects(first.finish(), /already finished or abandoned/);
  await first.abort();
  await second.add([pair('c3', 20)]);
  await assert.rejects(second.add([pair('c2', 20)]), /in order/);
  await assert.rejects(second.finish(), /lacks no key/);
  await second.abort();
  assert.deepEqual([await shown(store), await engines.list('store')], ['10 c1', ['1']]);
});

test('neither another cluster nor an older revision replaces the copy', async () => {
  const { store: first, restart } = await withCopy();
  await first.file.noteHalted('another cluster');
  const store = await restart();
  assert.equal(store.file.halted, 'another cluster');
  await assert.rejects(store.beginCopy(clusterOf(1n), 20), /same cluster/);
  await assert.rejects(store.beginCopy(CLUSTER, 9), /not older/);
});

test('the last contact outlasts a crash, and a failed save is repeated', async () => {
  const { store, disk, restart } = await withCopy();
  disk.fail('write', 'ENOSPC');
  await assert.rejects(store.file.noteHalted('gone back'), /ENOSPC/);
  disk.fail('write', 'ENOSPC');
  await assert.rejects(store.recover(), /ENOSPC/);
  disk.journal.length = 0;
  for (const contact_ms of [900_000, 1_000_000]) store.file.noteContact(contact_ms);
  await store.recover();
  assert.equal(disk.journal.filter((line) => line.startsWith('rename')).length, 1);
  const { file, revision } = await restart();
  assert.deepEqual([file.halted, revision, file.contact_ms], ['gone back', 10, 1_000_000]);
});

test('a cluster that replaces its own may be at an older revision, and ends the halt', async () => {
  const { store, restart } = await withCopy();
  await store.file.noteHalted('gone back');
  const copy = await store.beginCopy(clusterOf(1n), 5, CLUSTER);
  await copy.add([pair('c2', 5)]);
  await copy.finish();
  const restarted = await restart();
  assert.deepEqual([restarted.cluster, restarted.file.halted, await shown(restarted)], [1n, '', '5 c2']);
});

test('after a failed write it shows only what is flushed, and writes nothing before it recovers', async () => {
  const { store, engines, restart } = await withCopy();
  engines.beforeWrite = () => Promise.reject(new Error('disk full'));
  await assert.rejects(putAt(store, 12, 'c2'), /disk full/);
  await assert.rejects(store.recover(), /disk full/);
  engines.beforeWrite = null;
  await assert.rejects(putAt(store, 13, 'c3'), /disk full/);
  assert.deepEqual([await shown(store), store.kv.applied.revision], ['10 c1', 10]);
  await store.recover();
  await putAt(store, 12, 'c2');
  const restarted = await restart();
  assert.deepEqual([await shown(restarted), restarted.eventsFrom], ['12 c1 c2', 11]);
});

test('history is bounded, also across restarts, and its newest part stays', async () => {
  const { store: first, open } = await withCopy();
  await first.close();
  for (let revision = 20; revision <= 60; revision += 10) {
    const store = await open({ history_bytes: 1 });
    await putAt(store, revision, `c${revision}`);
    await store.close();
  }
  assert.equal((await open()).eventsFrom, 40);
});

test('other prefixes need a new copy, and until then the old one holds those that are still wanted', async () => {
  const { restart } = await withCopy();
  const prefixes = ['c', 'e'].map(bytesOf);
  const heldWith = async (...wanted: string[]) => {
    const { held, hasAllPrefixes } = await restart({ prefixes: wanted.map(bytesOf) });
    return [hasAllPrefixes, ...held.map(({ key }) => plain(key))];
  };
  assert.deepEqual(await heldWith('c', 'e'), [false, 'c']);
  assert.deepEqual(await heldWith(), [false, 'c']);
  assert.deepEqual(await heldWith('c1', 'c2x'), [false, 'c1', 'c2x']);
  assert.deepEqual(await heldWith('e'), [false]);
  assert.deepEqual(await heldWith('c'), [true, 'c']);
  await copyAt(await restart({ prefixes }), 10, 'c1', 'e1');
  assert.equal((await restart({ prefixes: prefixes.toReversed() })).hasAllPrefixes, true);
});

test('a missing or discarded copy is not served, and its cluster is remembered', async () => {
  const { engines, restart } = await withCopy();
  engines.crash();
  await engines.destroy('store/1');
  const store = await restart();
  assert.deepEqual([store.hasCopy, store.cluster], [false, CLUSTER]);
  await copyAt(store, 20, 'c2');
  assert.equal(store.hasCopy, true);
  await store.discard('a record is missing');
  assert.deepEqual([store.hasCopy, (await restart()).hasCopy], [false, false]);
});

test('[safety] a copy that has lost its last writes is not served, and is kept until they are back', async () => {
  const { engines, open } = memoryDirectory();
  const first = await open();
  await copyAt(first, 10, 'c1');
  await putAt(first, 11, 'c2');
  await first.close();
  const engine = await engines.open('store/1');
  const key = numberKey('j', 2);
  const [value] = await engine.getMany([key]);
  assert.ok(value);
  await engine.write([{ type: 'delete', key }], true);
  await engine.close();
  const second = await open();
  assert.deepEqual(
    [second.hasCopy, second.lost],
    [false, 'the stored copy is damaged: store/1 ends at revision 10, but had reached 11'],
  );
  await second.close();
  const mended = await engines.open('store/1');
  await mended.write([{ type: 'put', key, value }], true);
  await mended.close();
  assert.equal(await shown(await open()), '11 c1 c2');
});

test('a directory of another kind, cluster or format is refused, and so is a damaged replica.json', async () => {
  const member = memoryDirectory();
  await new FileIdentity(member.disk, member.lock, () => drawId(realRandom)).open('n1', 'kept');
  await assert.rejects(member.open(), /belongs to a member/);
  const { disk, lock, restart } = await withCopy();
  await assert.rejects(
    new FileIdentity(disk, lock, () => drawId(realRandom)).open('n1', 'kept'),
    /belongs to a replica/,
  );
  await assert.rejects(restart({ cluster_name: 'other' }), /--cluster-name kept/);
  const text = String(disk.files.get('replica.json'));
  for (const [from, to, error] of [
    ['store/1', 'store/3', /is damaged/],
    ['{', '', /is damaged/],
    ['"format": 1', '"format": 2', /newer build/],
  ] as const) {
    disk.files.set('replica.json', Buffer.from(text.replace(from, to)));
    await assert.rejects(restart(), error);
  }
});

/** Unpacks a sample, and returns a function that opens it. */
function unpackSample(name: string): () => Promise<ReplicaStore> {
  const path = temporaryDirectory();
  const sample = fileURLToPath(new URL(`../../../../test/formats/replica-1/${name}`, import.meta.url));
  execFileSync('tar', ['-xzf', sample, '-C', path]);
  const parts = { disk: new FileDisk(path), engines: new CheckedEngineFactory(rocksIn(path)) };
  return () => memoryDirectory().open({ ...parts, lock: new SocketLock(path) });
}

test('the sample that records the revision of its copy opens with that revision', async () => {
  const open = unpackSample('reached.tgz');
  const store = await open();
  assert.equal(store.file.current.copy?.revision, 21);
  assert.equal(await shown(store), '21 c1 c2 c3 c4');
  await store.close();
});

test('the sample of format 1 opens, for one process at a time', async () => {
  const open = unpackSample('data.tgz');
  const store = await open();
  await assert.rejects(open(), /in use by another process/);
  await store.kv.verify();
  const { hasCopy, cluster, file, eventsFrom } = store;
  assert.deepEqual([hasCopy, cluster, file.contact_ms, eventsFrom], [true, CLUSTER, 1_000_000, 11]);
  assert.equal(await shown(store), '20 c1 c2 c3');
  assert.equal((await historyOf(store.kv, 11)).revisions[0]?.revision, 15);
  await store.close();
});

test('[safety] positions only grow, are bounded, and are durably cut back, as the last contact is', async () => {
  const { store, restart } = await withCopy();
  for (let timeline = 0; timeline <= 33; timeline++) store.file.notePosition({ timeline, revision: 5 });
  for (const revision of [20, 9]) store.file.notePosition({ timeline: 2, revision });
  store.file.notePosition({ timeline: 0, revision: 50 });
  store.file.noteContact(1_000_000);
  await store.file.save();
  const second = await restart();
  const { positions } = second.file;
  assert.deepEqual(
    [positions.length, positions[0]?.timeline, positions.at(-1)],
    [32, 3, { timeline: 2, revision: 20 }],
  );
  await second.file.forgetPositionsAfter(19);
  const third = await restart();
  assert.deepEqual(
    third.file.positions.slice(-2).map(({ revision }) => revision),
    [5, 19],
  );
  third.file.noteContact(999_999);
  await new Promise(setImmediate);
  const fourth = await restart();
  assert.equal(fourth.file.contact_ms, 999_999);
  await fourth.file.forgetContact();
  assert.equal((await restart()).file.contact_ms, 0);
});

test('a copy keeps its timeline across a restart, and a new one of the same cluster ends no halt', async () => {
  const { store, restart } = await withCopy();
  await store.file.noteHalted('gone back');
  await (await store.beginCopy(CLUSTER, 20, null, 7)).finish();
  const second = await restart();
  assert.deepEqual([second.timeline, second.file.halted], [7, 'gone back']);
  await second.apply([], 21, 8);
  assert.deepEqual([second.timeline, (await restart()).timeline], [8, 8]);
});

test('[safety] a copy is not finished once the old one has passed it, and no draft outlasts a restart', async () => {
  const { store, restart } = await withCopy();
  const copy = await store.beginCopy(CLUSTER, 11);
  await putAt(store, 12, 'c2');
  await assert.rejects(copy.finish(), /not older/);
  await store.draft.write([pair('c9', 12)]);
  const { draft } = await restart({}, (unsynced) => unsynced);
  await draft.write([pair('c3', 12), pair('c4', 12)]);
  await draft.write([{ ...pair('c4', 13), version: 0 }]);
  assert.deepEqual(plain((await Array.fromAsync(draft.pages())).flat()), plain([pair('c3', 12)]));
});

test('a switch that cannot be saved leaves the old copy, also after a later save', async () => {
  const { store, disk, restart } = await withCopy();
  const copy = await store.beginCopy(clusterOf(1n), 20, CLUSTER);
  disk.fail('write', 'ENOSPC');
  await assert.rejects(copy.finish(), /ENOSPC/);
  await store.file.save();
  const restarted = await restart();
  assert.deepEqual([restarted.cluster, await shown(restarted)], [CLUSTER, '10 c1']);
});
