/** A store's size and the part of it in use, and the release of the rest, on RocksDB. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CheckedEngineFactory } from '../../store/engine/checked-engine.js';
import { MvccStore } from '../../store/mvcc.js';
import type { KvStore } from '../../store/ports.js';
import type { EngineFactory } from '../../store/engine/ports.js';
import { StreamReader } from '../../store/snapshot/snapshot-sink.js';
import { recoverState } from '../../store/state/recovery.js';
import { compactionKey, encodeJson } from '../../store/state/store-state.js';
import { emptyPending, writeBatch } from '../../store/state/write-batch.js';
import { DIRECTORY, type KvFixture, openKvFixture } from '../compliance/kv-fixture.js';
import { replace } from '../model/replace.js';
import { temporaryDirectory } from '../support/directories.js';
import { withEngine } from './engine/with-engine.js';
import { rocksIn } from './engine/rocks.js';
import { ALL, clusterOf, compact, Driver, eagerClock, put, remove } from './kv-steps.js';

const MB = 1_000_000;

const engines = (): EngineFactory => new CheckedEngineFactory(rocksIn(temporaryDirectory()));

const puts = (count: number, bytes: number, keyOf = (n: number) => `key/${n}`) =>
  Array.from({ length: count }, (_, n) => put(keyOf(n), new Uint8Array(bytes)));

async function compactAll({ store, run }: Pick<KvFixture, 'store' | 'run'>): Promise<void> {
  const { revision } = store.status;
  await run(compact(revision));
  await store.compacted(revision);
}

function assertInUse({ status }: KvStore, live_bytes: number): void {
  const { db_size, db_size_in_use } = status;
  assert.ok(db_size_in_use >= live_bytes && db_size_in_use < 1.05 * live_bytes, `${db_size_in_use} bytes in use`);
  assert.ok(db_size_in_use <= db_size);
}

async function untilSizeBelow(store: KvStore, bytes: number): Promise<void> {
  while (store.status.db_size >= bytes) await nextTurn();
}

/** As under Kubernetes: 2 MB that rest, and a small value that changes all the time. */
async function withChurn(factory: EngineFactory): Promise<KvFixture> {
  const fixture = await openKvFixture(factory);
  await fixture.run(...puts(4, MB / 2), ...puts(1_500, 1, () => 'small'));
  await compactAll(fixture);
  return fixture;
}

test('the bytes in use are those that a compaction keeps, also after restarts and in a snapshot', async () => {
  const factory = engines();
  let fixture = await withChurn(factory);
  assertInUse(fixture.store, 2 * MB);
  await fixture.run(...puts(3, MB, () => 'large'));
  await compactAll(fixture);
  for (const writes of [[], [put('more')], []]) {
    assertInUse(fixture.store, 3 * MB);
    await fixture.run(...writes);
    fixture = await fixture.reopen();
    assertInUse(fixture.store, 3 * MB);
    await fixture.store.compacted(fixture.store.status.compact_revision);
  }
  const [source, reader] = [await fixture.store.snapshot(clusterOf(1n), 'test'), new StreamReader()];
  const copy = await factory.open('copy');
  for (let piece = await source.next(); piece !== null; piece = await source.next()) {
    const writes = reader.add(piece).map(([key, value]) => ({ type: 'put' as const, key, value }));
    await copy.write(writes, false);
  }
  await Promise.all([source.close(), copy.close()]);
  await fixture.store.switchTo('copy');
  assertInUse(fixture.store, 3 * MB);
  await fixture.store.close();
});

test("an earlier version's estimate is replaced by a count, while writes go on", async () => {
  const factory = engines();
  await (await withChurn(factory)).store.close();
  const engine = await factory.open(DIRECTORY);
  const state = await recoverState(engine, eagerClock);
  const { index, revision, compact_revision } = (state.flushed = { ...state.flushed, record_bytes: 7_000 });
  await writeBatch(state, { ...emptyPending(), index: index + 1, revision, compact_revision });
  await engine.write([{ type: 'put', key: compactionKey, value: encodeJson({ revision }) }], true);
  await engine.close();
  const { store, run } = await openKvFixture(factory);
  await Promise.all([run(put('new', new Uint8Array(MB))), store.compacted(revision)]);
  assertInUse(store, 3 * MB);
  await store.close();
});

test('reclaim() leaves what is in use, and nothing of compacted keys', async () => {
  const fixture = await openKvFixture(engines());
  const { store, run } = fixture;
  await run({ type: 'lease.grant', id: 1n, ttl_ms: 60_000 });
  await run(...puts(3_000, 1).map(({ put: { key } }) => put(key, '', { lease: 1n })));
  await store.reclaim();
  const full = store.status;
  assert.ok(full.db_size_in_use > 0.85 * full.db_size, `${full.db_size_in_use} of ${full.db_size} bytes are in use`);
  await run(remove(ALL, { range_end: ALL }), put('last'));
  await run(compact(store.status.revision));
  await store.reclaim();
  assert.ok(store.status.db_size < 10_000, `${store.status.db_size} bytes are left`);
  await store.close();
});

test("a store's first reclaim() leaves no deletion marks", async () => {
  const fixture = await openKvFixture(engines());
  await fixture.run(...puts(3_000, 1, () => 'key'));
  await compactAll(fixture);
  await fixture.store.reclaim();
  assert.ok(fixture.store.status.db_size < 10_000, `${fixture.store.status.db_size} bytes are left`);
  await fixture.store.close();
});

test('much free space is released unasked, and a little once the store has the size of its quota', async () => {
  const fixture = await openKvFixture(engines());
  const { store, run } = fixture;
  await run(...puts(20, MB, () => 'key'));
  await compactAll(fixture);
  await untilSizeBelow(store, 1.1 * MB);
  await run(...puts(2, MB, () => 'key'));
  await compactAll(fixture);
  assert.ok(store.status.db_size > 3 * MB);
  store.noteAtQuota(true);
  await untilSizeBelow(store, 1.1 * MB);
  await store.close();
});

test('space that a snapshot held during a rewrite is released later', async () => {
  let now_ms = 0;
  const store = new MvccStore(engines(), { ...eagerClock, now_ms: () => now_ms });
  await store.open(DIRECTORY);
  const driver = new Driver(store);
  await driver.run(...puts(20, MB, () => 'key'));
  const source = await store.snapshot(clusterOf(1n), 'test');
  await compactAll({ store, run: (...steps) => driver.run(...steps) });
  await store.reclaim();
  await source.close();
  now_ms += 3_600_000;
  store.noteAtQuota(false);
  await untilSizeBelow(store, 1.1 * MB);
  await store.close();
});

test('a rewrite for which the disk is too full is refused, and the store goes on', async () => {
  const factory = withEngine(engines(), (engine) => replace(engine, { reclaim: () => engine.reclaim(2 ** 60) }));
  const { store, run, rows } = await openKvFixture(factory);
  await assert.rejects(store.reclaim(), /rewriting the store needs \d+ bytes of free disk space, but has only \d+$/);
  await run(put('a', '1'));
  assert.deepEqual(await rows(), ['a=1@2']);
  await store.close();
});

test('closing the store ends the wait for a reclaim(), at any step of it', async () => {
  const factory = engines();
  for (let turns = 1; turns < 2_000; turns *= 4) {
    const { store, run } = await openKvFixture(factory);
    await run(put(`key/${turns}`, new Uint8Array(MB)));
    const ended = store.reclaim().catch((error: Error) => assert.equal(error.message, 'the store was closed'));
    for (let turn = 0; turn < turns; turn++) await nextTurn();
    await Promise.all([store.close(), ended]);
  }
});

test('keys that are put again after their deletion and its compaction count for their memory again', async () => {
  const fixture = await openKvFixture(engines());
  const { store, run } = fixture;
  await run(...puts(100, 1));
  const full = store.memory.memory_in_use;
  await run(remove(ALL, { range_end: ALL }));
  await compactAll(fixture);
  assert.ok(store.memory.memory_in_use < full / 10);
  await run(...puts(100, 1));
  assert.ok(store.memory.memory_in_use >= full);
  await store.close();
});
