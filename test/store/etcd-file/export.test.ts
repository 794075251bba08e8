/** The export of a state as an etcd file: its content, and what may happen to the store or the file meanwhile. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { CommandBody } from '../../../common/operations/commands.js';
import type { Index, Term } from '../../../common/raft-types.js';
import { CheckedEngineFactory } from '../../../store/engine/checked-engine.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { encodeRevisionKey } from '../../../store/etcd-file/layout.js';
import { statusOf } from '../../../store/etcd-file/status.js';
import type { AppliedChanges } from '../../../store/ports.js';
import type { Engine, EngineFactory, EngineWrite } from '../../../store/engine/ports.js';
import { leaseKey } from '../../../store/rows/keys.js';
import { toLatin1 } from '../../../store/rows/bytes.js';
import { importState } from '../../../store/restore/import-state.js';
import { rebaseState } from '../../../store/state/rebase.js';
import { revisionKey } from '../../../store/state/revision-record.js';
import { DIRECTORY, type KvFixture, openKvFixture } from '../../compliance/kv-fixture.js';
import { rocksIn } from '../engine/rocks.js';
import { clusterOf, compact, eagerClock, memberOf, put, remove, txn } from '../kv-steps.js';
import { makeRandom, randomOperation } from '../random-operations.js';
import { temporaryDirectory } from '../../support/directories.js';
import {
  boltBytes,
  changesOf,
  exportBytes,
  MemoryTarget,
  readBolt,
  readContents,
  withHash,
  workedExample,
} from './files.js';

const grant = (id: bigint, ttl_ms = 600_000): CommandBody => ({ type: 'lease.grant', id, ttl_ms });
const revoke = (id: bigint): CommandBody => ({ type: 'lease.revoke', id, expired: true });
const fresh = (): Promise<KvFixture> => openKvFixture(new MemoryEngineFactory());
const puts = (length: number, value: string): CommandBody[] => Array.from({ length }, (_, n) => put(`k${n}`, value));

/** Opens the store again after `change` has worked on its engine. */
async function changed(fixture: KvFixture, factory: EngineFactory, change: (engine: Engine) => Promise<void>) {
  await fixture.store.close();
  const engine = await factory.open(DIRECTORY);
  await change(engine);
  await engine.close();
  return fixture.reopen();
}

test('records are encoded as etcd encodes them, in all ten buckets, with the hash at the end', async () => {
  const { store, run, driver } = await fresh();
  const empty = statusOf(readContents(await exportBytes(store)));
  assert.deepEqual([empty.entries, empty.version], [1, '3.6.0']);
  await run(grant(0x1234n), txn([], [put('a', '1', { lease: 0x1234n }), put('b', '2')]), remove('b'));
  await driver.apply(grant(5n), put('not flushed'));
  const target = new MemoryTarget();
  const { sha256, size_bytes, ...result } = await store.exportEtcdFile(target);
  const { bytes } = target;
  assert.deepEqual(result, { applied: 3, revision: 3, compact_revision: -1, keys: 1, leases: 1 });
  assert.deepEqual([sha256, size_bytes], [bytes.subarray(-32).toString('hex'), bytes.length]);
  assert.deepEqual(bytes, withHash(bytes.subarray(0, -32)));
  const [ours, theirs] = [readBolt(bytes), readBolt(workedExample())];
  assert.equal([...ours.buckets()].length, 10);
  for (const { name } of ours.buckets()) {
    if (name !== 'meta') assert.deepEqual([...ours.entries(name)], [...theirs.entries(name)]);
  }
});

/** The lines of `changesOf`, from the events that watchers were given. */
function expectedChanges(revisions: AppliedChanges['events'], compacted: number): string[] {
  const all = revisions.flatMap(({ revision, events }) =>
    events.map(({ type, kv }, sub) => ({ main: revision, sub, type, kv, key: toLatin1(kv.key) })),
  );
  const newest = new Map(all.filter(({ main }) => main <= compacted).map((change) => [change.key, change]));
  return all
    .filter((change) => change.main > compacted || newest.get(change.key) === change)
    .filter(({ main, type }) => type === 'put' || main >= compacted)
    .map(({ main, sub, type, kv, key }) => {
      const content = `=${toLatin1(kv.value)} c${kv.create_revision} v${kv.version} l${kv.lease}`;
      return `${main}.${sub} ${key}${type === 'put' ? content : ' deleted'}`;
    });
}

test('random histories with leases, compactions and crashes are exported as they happened', async () => {
  for (let seed = 1; seed <= 15; seed++) {
    const random = makeRandom(seed);
    const disk = new MemoryEngineFactory();
    let fixture = await openKvFixture(disk);
    let events: AppliedChanges['events'] = [];
    for (let round = 0; round < 30; round++) {
      const { store, driver } = fixture;
      store.journal_bytes_before_fold = 200;
      const operations = Array.from({ length: 8 }, () => {
        const lease = BigInt(1 + random(3));
        const ofLeases = [grant(lease), revoke(lease), put(`l${random(4)}`, 'v', { lease })];
        return ofLeases[random(10)] ?? randomOperation(random, store.status.revision);
      });
      events = [...events, ...(await driver.runForWritten(...operations)).events];
      const file = readContents(await exportBytes(store));
      const { revision, compact_revision, keys } = store.status;
      assert.deepEqual(changesOf(file), expectedChanges(events, compact_revision), `seed ${seed}`);
      assert.deepEqual([file.revision, file.compact_revision], [revision, compact_revision]);
      assert.equal(statusOf(file).totalKey, keys);
      assert.deepEqual(new Set(file.leases()), new Set(store.leases.all()));
      if (random(6) > 0) continue;
      disk.crash((unsynced) => random(unsynced + 1));
      fixture = await openKvFixture(disk);
    }
    await fixture.store.close();
  }
});

test('the file is the same before the sweep, after it, and with a later compaction meanwhile', async () => {
  const [busy, idle] = [await fresh(), await fresh()];
  const history = [grant(7n), ...puts(2500, 'old'), ...puts(2500, 'new'), remove('k998'), remove('k999')];
  await idle.run(...history, compact(5003));
  await idle.store.compacted(5003);
  await busy.run(...history, compact(5003));
  const bytes = await exportBytes(busy.store, async ({ phase }) => {
    if (phase !== 'counting') return;
    await busy.run(revoke(7n), remove('k', { range_end: 'l' }), put('z'), compact(5005));
    for (let turn = 0; turn < 20; turn++) await nextTurn();
  });
  assert.ok(bytes.equals(await exportBytes(idle.store)));
  assert.deepEqual(changesOf(readContents(bytes)).slice(2498), ['5003.0 k999 deleted']);
  await busy.store.compacted(5005);
});

test('a physical compaction does not wait for the export of a swept state', async () => {
  const { store, run } = await fresh();
  await run(put('a', '1'), put('a', '2'));
  const bytes = await exportBytes(store, async ({ phase }) => {
    if (phase === 'writing') await run(compact(3)).then(() => store.compacted(3));
  });
  assert.equal(changesOf(readContents(bytes)).length, 2);
});

test('an export that begins at any moment of a flush has all of that flush', async () => {
  const { store, driver } = await fresh();
  for (let delay = 1; delay <= 10; delay++) {
    await driver.apply(grant(BigInt(delay)), put('a', '', { lease: BigInt(delay) }));
    const flushed = store.flush();
    for (let n = 1; n < delay; n++) await Promise.resolve();
    const file = readContents(await exportBytes(store));
    assert.deepEqual([changesOf(file).length, [...file.leases()].length], [delay, delay]);
    await flushed;
  }
});

test('huge keys and values, and extreme lease ids, are kept; times are rounded up to seconds', async () => {
  const { store, driver } = await fresh();
  const ids = [2n ** 35n, 2n ** 63n - 1n, -(2n ** 63n), -1n];
  const { events } = await driver.runForWritten(
    ...ids.flatMap((lease, n) => [
      grant(lease, 8_999_999_999_001),
      { type: 'lease.checkpoint', leases: [{ id: lease, remaining_ms: 1 }] } as const,
      put('key'.repeat(70 ** n), 'value'.repeat(90 ** (3 - n)), { lease }),
    ]),
    remove('k', { range_end: 'l' }),
  );
  const file = readContents(await exportBytes(store));
  assert.ok(changesOf(file).join() === expectedChanges(events, -1).join());
  assert.deepEqual(
    [...file.leases()],
    ids.map((id) => ({ id, ttl_ms: 9e12, remaining_ms: 1000 })),
  );
});

test('a revision that jumped is carried by both compaction marks', async () => {
  const disk = new MemoryEngineFactory();
  const before = await openKvFixture(disk);
  await before.run(put('a', '1'), put('a', '2'));
  const configuration = { voters: [memberOf(1n, 'n1')], learners: [] };
  const mark = { index: 9 as Index, term: 1 as Term, configuration };
  const rebase = { cluster: clusterOf(1n), mark, revision_jump: 5e9 };
  const { store, run } = await changed(before, disk, (engine) => rebaseState(engine, rebase, eagerClock));
  const file = readContents(await exportBytes(store));
  assert.deepEqual([file.revision, file.compact_revision, statusOf(file).entries], [5e9 + 3, 5e9 + 3, 4]);
  await run(put('b'));
  const changes = changesOf(readContents(await exportBytes(store)));
  assert.deepEqual(changes, ['3.0 a=2 c2 v2 l0', '5000000004.0 b= c5000000004 v1 l0']);
});

test('damaged and missing rows fail the export, and not the store', async () => {
  const garbage: EngineWrite = { type: 'put', key: revisionKey(2, 0), value: Buffer.alloc(40, 1) };
  const cases: readonly (readonly [EngineWrite, RegExp, hasChecksums: boolean])[] = [
    [garbage, /does not match its checksum/, true],
    [garbage, /not a put or a tombstone/, false],
    [{ type: 'delete', key: revisionKey(2, 0) }, /holds 1 records, and should hold 2/, true],
    [{ type: 'delete', key: leaseKey('l', 7n) }, /holds 0 leases, and should hold 1/, true],
  ];
  for (const [write, message, hasChecksums] of cases) {
    const disk = new MemoryEngineFactory();
    const engine = await disk.open(DIRECTORY);
    disk.open = async (_, accept) => {
      await accept?.(engine, []);
      return engine;
    };
    const { store, run } = await openKvFixture(hasChecksums ? new CheckedEngineFactory(disk) : disk);
    await run(grant(7n), put('a', '1', { lease: 7n }), put('b'));
    await engine.write([write], true);
    await assert.rejects(exportBytes(store), { name: 'DamagedError', message });
    assert.equal((await run(put('c'))).type, 'put');
  }
});

test('bytes that change on the disk get no hash', async () => {
  const { store } = await fresh();
  for (const at of [100, 12_000]) {
    const target = new MemoryTarget();
    target.read = async (into, from) => void target.bytes.fill(1, at, at + 1).copy(into, 0, from);
    await assert.rejects(store.exportEtcdFile(target), /does not read back/);
  }
});

test('on RocksDB, a cancelled export holds nothing back, and closing the store ends one', async () => {
  const directory = temporaryDirectory();
  const { store, run } = await openKvFixture(new CheckedEngineFactory(rocksIn(directory)));
  await run(...puts(600, 'v'.repeat(3000)));
  for (const last of ['counting', 'writing', 'hashing']) {
    const cancelled = exportBytes(store, async ({ phase }) => assert.notEqual(phase, last, 'cancelled'));
    await assert.rejects(cancelled, /cancelled/);
  }
  await run(compact(601));
  await store.compacted(601);
  assert.equal(statusOf(readContents(await exportBytes(store))).totalKey, 600);
  const closed = exportBytes(store, async ({ phase }) => (phase === 'writing' ? store.close() : undefined));
  await assert.rejects(closed, /closed or replaced/);
});

test('a revision that only an empty entry carries is kept through an import and an export', async () => {
  const disk = new MemoryEngineFactory();
  const engine = await disk.open(DIRECTORY);
  const file = readContents(boltBytes({ key: [[encodeRevisionKey(1002), '']] }));
  await importState({ ...file, sha256: '' }, engine, 0, () => undefined);
  await engine.close();
  assert.equal(readContents(await exportBytes((await openKvFixture(disk)).store)).revision, 1002);
});
