/** However a random history is moved into a new store, its keys, and the leases that end them, stay the same. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { StoreEvent } from '../../../common/api/store-types.js';
import { index, term } from '../../../common/raft-types.js';
import type { ArchivedRevision, RevisionRange } from '../../../store/archive/types.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import type { Engine } from '../../../store/engine/ports.js';
import type { MvccStore } from '../../../store/mvcc.js';
import { importState } from '../../../store/restore/import-state.js';
import { importPast, pastState } from '../../../store/restore/past-state.js';
import { StateDirectories } from '../../../store/snapshot/state-directories.js';
import { encodeRecord } from '../../../store/state/revision-record.js';
import { bySize } from '../../size.js';
import { memoryStore } from '../../support/memory-store.js';
import { memoryDisk } from '../engine/memory-disk.js';
import { exportBytes, readContents } from '../etcd-file/files.js';
import { ALL, clusterOf, Driver, eagerClock, memberOf, plain, put, rangeRequest, txn } from '../kv-steps.js';
import { makeRandom, randomCommand } from '../random-operations.js';

const CLUSTER = clusterOf(1n);
const ignore = (): void => undefined;

/** A jump renames the leases, so each is shown as its TTL and its keys. */
async function contentOf(store: MvccStore) {
  await store.verify();
  const { kvs } = await store.range(rangeRequest(ALL, { range_end: ALL }));
  const attached = new Map<bigint, unknown>();
  for (const { id, ttl_ms } of store.leases.all()) attached.set(id, [ttl_ms, await store.leaseKeys(id)]);
  const pairs = kvs.map((kv) => ({ ...kv, lease: kv.lease === 0n ? null : attached.get(kv.lease) }));
  return plain({ pairs, attached_keys: store.leases.attached_keys });
}

async function filled(fill: (engine: Engine) => Promise<unknown>): Promise<MvccStore> {
  const engines = new MemoryEngineFactory();
  const engine = await engines.open('store/0');
  await fill(engine);
  await engine.close();
  return memoryStore(engines);
}

async function rebased(store: MvccStore, revision_jump: number): Promise<MvccStore> {
  const engines = new MemoryEngineFactory();
  const directories = new StateDirectories(memoryDisk(), engines);
  const source = await store.snapshot(CLUSTER, 'test');
  const sink = await directories.receive();
  for (let piece = await source.next(); piece !== null; piece = await source.next()) await sink.add(piece);
  const { stateDirectory } = await sink.finish();
  const configuration = { voters: [memberOf(1n, 'n1')], learners: [] };
  const mark = { index: index(source.mark.index + 1), term: term(2), configuration };
  await directories.rebase(stateDirectory, { cluster: CLUSTER, mark, revision_jump }, eagerClock);
  return memoryStore(engines, stateDirectory);
}

const backupOf = async (store: MvccStore) => readContents((await exportBytes(store)).subarray(0, -32));

function archivedAs(revision: number, events: readonly StoreEvent[], store: MvccStore): ArchivedRevision {
  const records = events.map(({ type, kv }) => encodeRecord({ tombstone: type === 'delete', kv }));
  const leases = [...store.leases.all()].map(({ id, ttl_ms }) => ({ id, ttl: ttl_ms / 1_000 }));
  return { revision, time_ms: 0, late: false, records, leases };
}

for (let seed = 1; seed <= bySize(8, 40); seed++) {
  test(`a backup, a restore to a revision and a new cluster keep keys and leases, seed ${seed}`, async () => {
    const random = makeRandom(seed);
    const store = await memoryStore();
    const driver = new Driver(store);
    const archive: ArchivedRevision[] = [];
    const work = async (commands: number): Promise<void> => {
      for (let count = 0; count < commands; count++) {
        const { events } = await driver.runForWritten(randomCommand(random, store.status.revision));
        archive.push(...events.map((each) => archivedAs(each.revision, each.events, store)));
      }
    };
    await work(random(60));
    // This revision fills more than one batch of a restore.
    if (seed === 1)
      await driver.run(
        txn(
          [],
          Array.from({ length: 1_100 }, (_, n) => put(`0${n}`)),
        ),
      );
    const early = await backupOf(store);
    await work(random(60));

    const expected = await contentOf(store);
    const jump = 1_000 * random(2);
    const backup = { ...(await backupOf(store)), sha256: '' };
    assert.deepEqual(await contentOf(await filled((engine) => importState(backup, engine, jump, ignore))), expected);
    assert.deepEqual(await contentOf(await rebased(store, jump)), expected);

    const { revision } = store.status;
    await work(10);
    async function* archived({ first, last }: RevisionRange): AsyncIterable<ArchivedRevision> {
      yield* archive.filter((each) => each.revision >= first && each.revision <= last);
    }
    const past = await pastState({ backup: early, archived }, { revision });
    const restored = await filled((engine) => importPast(past, { cluster: CLUSTER, auth: null, jump }, engine, ignore));
    assert.deepEqual(await contentOf(restored), expected);
    const keysOfLeases = await Promise.all([...restored.leases.all()].map(({ id }) => restored.leaseKeys(id)));
    assert.ok(
      keysOfLeases.every(({ length }) => length > 0),
      'a restore to a revision keeps only the leases of its keys',
    );
  });
}
