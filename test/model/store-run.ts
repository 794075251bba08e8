/**
 * The store against the naive model: random commands, restarts, crashes, snapshots, index checkpoints and compaction.
 * Reads run while entries are applied and flushed.
 */
import assert from 'node:assert/strict';
import type { CommandBody, CommandResult } from '../../common/operations/commands.js';
import { memoryCosts } from '../../common/api/memory.js';
import { limits } from '../../common/limits.js';
import type { Entry, Index } from '../../common/raft-types.js';
import type { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import type { Engine } from '../../store/engine/ports.js';
import { MvccStore } from '../../store/mvcc.js';
import type { AppliedEntry } from '../../store/ports.js';
import { numberOfKey, prefixRange, requestsPrefix } from '../../store/rows/keys.js';
import { StateDirectories } from '../../store/snapshot/state-directories.js';
import { emptyModel, step } from './kv-model.js';
import { memoryStore } from '../support/memory-store.js';
import { compareAllHistories, compareLoneReads, compareReads, type Expected } from './compare-reads.js';
import { memoryDisk } from '../store/engine/memory-disk.js';
import { ALL, clusterOf, compact, eagerClock, entryOf, plain, put, remove, txn } from '../store/kv-steps.js';
import { ADD_ROOT, anyCommand, keys, makeRandom, ROOT_USER } from '../store/random-operations.js';
import { contentOf, PagedEngines } from './store-content.js';

export const DIRECTORY = 'store/0';
/** Long work yields all the time, caches miss, reads wait for each other, and requests are forgotten. */
export const TIGHT = {
  keys_per_turn_max: 3,
  value_cache_bytes: 7_000,
  range_cache_bytes: 2_000,
  reads_bytes_max: 100,
  request_window_entries: 20,
  remembered_answers_bytes_max: 200,
};
/** A sweep of these few keys takes far fewer turns of the event loop. */
const TURNS_MAX = 10_000;
const SLOW_FETCH_TURNS = 100;

async function passTurns(turns: number): Promise<void> {
  for (let turn = 0; turn < turns; turn++) await new Promise(setImmediate);
}

interface Logged extends Expected {
  readonly entry: Entry;
  /** Absent if the model does not know the command. */
  readonly decision?: CommandResult;
  readonly isRepeat?: boolean;
}

const EMPTY: Expected = { model: emptyModel, events: [] };

function logged(index: number, before: Expected, operation: CommandBody): Logged {
  const request = { client: Uint8Array.of(index % 3), number: index, since: index - 1 };
  const entry = entryOf(index, operation, request, null, ROOT_USER);
  if (/^(auth|timeline)\./.test(operation.type)) return { entry, model: before.model, events: before.events };
  const { model, events, decision } = step(before.model, operation);
  return { entry, model, events: [...before.events, ...events], decision };
}

/** A client's retry changes nothing, and gets the first decision. */
function repeated(index: number, before: Expected, { entry, decision }: Logged): Logged {
  const { model, events } = before;
  return { entry: { ...entry, index: index as Index }, model, events, isRepeat: true, ...(decision && { decision }) };
}

/** Each row of recorded requests has the index of its flush. */
async function oldestRequestRow(disk: MemoryEngineFactory, directory: string): Promise<number> {
  const engine = await disk.open(directory);
  const indexes: number[] = [];
  for await (const rows of engine.iterate(...prefixRange(requestsPrefix))) {
    indexes.push(...rows.map(([key]) => numberOfKey(key)));
  }
  await engine.close();
  return Math.min(...indexes);
}

export function openStore(disk: MemoryEngineFactory): MvccStore {
  const store = new MvccStore(disk, eagerClock);
  store.journal_bytes_before_fold = 500;
  return store;
}

/** Finishes the flush and the sweep. Returns what the store counts as it goes, and works out anew at each start. */
async function countsAtRest(store: MvccStore) {
  await store.flush();
  let isSwept = false;
  void store.compacted(store.applied.compact_revision).then(() => (isSwept = true));
  for (let turns = 0; !isSwept; turns++) {
    assert.ok(turns < TURNS_MAX, 'no read holds the sweep back');
    await new Promise(setImmediate);
  }
  let spare_puts = 0;
  for (let more = 2 ** 30; more >= 1; more /= 2) {
    if (store.errorInCost(remove(ALL, { range_end: ALL }), spare_puts + more) === null) spare_puts += more;
  }
  // A lease that is down to one key keeps the tree of its keys until the next start.
  const keysOfLeases = await Promise.all([...store.leases.all()].map(({ id }) => store.leaseKeys(id)));
  const mayKeepTree = keysOfLeases.some(({ length }) => length === 1);
  const memory = store.memory.memory_in_use % (mayKeepTree ? memoryCosts.sorted_keys : Infinity);
  return { memory, spare_puts, unflushed_bytes: store.unflushed_bytes, keys: store.status.keys };
}

/** Replaces the state with its own snapshot, as a member does with the leader's. Resolves with the snapshot's index. */
async function installSnapshot(store: MvccStore, disk: MemoryEngineFactory): Promise<number> {
  const source = await store.snapshot(clusterOf(1n), 'test');
  const sink = await new StateDirectories(memoryDisk(), disk).receive();
  for (let piece = await source.next(); piece !== null; piece = await source.next()) await sink.add(piece);
  await source.close();
  const { stateDirectory, mark } = await sink.finish();
  assert.equal((await store.switchTo(stateDirectory)).applied, mark.index);
  return mark.index;
}

/** Flushes, unless the power fails after this many writes. Resolves with whether the flush has succeeded. */
async function flushUntilCrash(store: MvccStore, disk: MemoryEngineFactory, writes: number): Promise<boolean> {
  let left = writes;
  disk.beforeWrite = async () => {
    if (left-- === 0) disk.crash((unsynced) => unsynced);
  };
  const [{ status }] = await Promise.allSettled([store.flush()]);
  disk.beforeWrite = null;
  return status === 'fulfilled';
}

/** The fetches that begin in the next turns take so long that a flush and a sweep could finish before them. */
async function delayFetches(engine: Engine): Promise<void> {
  const getMany = engine.getMany.bind(engine);
  engine.getMany = (wanted) => passTurns(SLOW_FETCH_TURNS).then(() => getMany(wanted));
  await passTurns(3);
  engine.getMany = getMany;
}

/** These leave no record that earlier reads need. The compacted revision itself loses the put of `c`. */
const overtaking = (revision: number): readonly CommandBody[] => [
  txn([], [...keys.slice(0, -2).map((key) => put(key, 'newer')), remove('c')]),
  compact(revision + 1),
];

/** One member's run over a log of random commands; `log` is continued as long as it must be. */
export async function runStore(seed: number, operations: number): Promise<void> {
  const random = makeRandom(seed);
  const disk = new PagedEngines();
  const log = ADD_ROOT.map((operation, at) => logged(at + 1, EMPTY, operation));
  const expectedAt = (index: number): Expected => log[index - 1] ?? EMPTY;
  // This store never restarts, and applies nothing during a flush.
  const steadyDisk = new PagedEngines();
  const steady = await memoryStore(steadyDisk);
  let store = openStore(disk);
  await store.open(DIRECTORY);
  let written = 0;
  /** No read has filled the caches since the start, so the commands must fetch their records. */
  let isCold = false;

  /** A restart empties the caches. The stored key index still lists what was swept since its checkpoint. */
  const reopen = async (): Promise<void> => {
    const { directory } = store;
    written = (await store.flush()).index;
    await store.close();
    await store.open(directory);
  };
  const overtakeReads = async (): Promise<void> => {
    const first = log.length;
    for (const operation of overtaking(expectedAt(first).model.revision)) {
      log.push(logged(log.length + 1, expectedAt(log.length), operation));
    }
    await reopen();
    const writing = delayFetches(disk.opened.get(store.directory) as Engine)
      .then(() => store.apply(log.slice(first).map(({ entry }) => entry)))
      .then(() => store.flush());
    await Promise.all([compareReads(store, expectedAt(first), random), writing]);
    await store.compacted(store.applied.compact_revision);
    await reopen();
    await compareAllHistories(store, expectedAt(log.length), random);
  };

  while (store.applied.index < operations) {
    if (store.applied.index === log.length && random(15) === 0) await overtakeReads();
    const first = store.applied.index;
    const last: number = first + 1 + random(isCold ? 20 : 8);
    while (log.length < last) {
      const before = expectedAt(log.length);
      const earlier = log.at(-1 - random(15));
      const operation = anyCommand(random, before.model.revision);
      if (random(10) === 0 && earlier !== undefined && !earlier.isRepeat)
        log.push(repeated(log.length + 1, before, earlier));
      else log.push(logged(log.length + 1, before, operation));
    }
    const writing = random(2) === 0 ? store.flush() : null;
    const reading: Promise<unknown> | null = isCold ? null : compareReads(store, expectedAt(first), random);
    isCold = false;
    const applying: Promise<readonly AppliedEntry[]> = store.apply(log.slice(first, last).map(({ entry }) => entry));
    await Promise.all([applying, reading]);
    for (const { index, result } of await applying) {
      assert.deepEqual(plain(result), plain(log[index - 1]?.decision ?? result), `decision at ${index}`);
    }

    await compareLoneReads(store, expectedAt(last));
    await compareReads(store, expectedAt(last), random);
    if (writing !== null) written = (await writing).index;
    const fate = random(10);
    const isTorn = fate === 4 || fate === 5;
    const counts = fate === 0 ? await countsAtRest(store) : null;
    if (fate === 0 || (!isTorn && random(3) === 0)) {
      const done = await store.flush();
      written = done.index;
      assert.equal(done.revision, expectedAt(written).model.revision);
    }
    await compareReads(store, expectedAt(last), random);
    if (fate < 3) await compareAllHistories(store, expectedAt(last), random);
    assert.equal(store.status.keys, expectedAt(written).model.contents.at(-1)?.size);

    if (fate === 3) assert.equal(await installSnapshot(store, disk), written);
    if (fate > 2 && !isTorn) continue;
    const { directory } = store;
    if (fate < 2) await store.close();
    if (isTorn && (await flushUntilCrash(store, disk, random(4)))) written = last;
    if (fate >= 2) disk.crash((unsynced) => random(unsynced + 1));
    assert.ok((await oldestRequestRow(disk, directory)) > written - limits.request_window_entries);
    store = openStore(disk);
    assert.equal((await store.open(directory)).applied, written, 'what was written is there, and nothing else');
    if (counts !== null) assert.deepEqual(await countsAtRest(store), counts);

    await steady.apply(log.slice(steady.applied.index, written).map(({ entry }) => entry));
    await steady.flush();
    assert.deepEqual(await store.hashState(), await steady.hashState());
    assert.deepEqual(await contentOf(store, disk), await contentOf(steady, steadyDisk));
    assert.deepEqual(
      new Map([...store.leases.all()].map((lease) => [lease.id, lease])),
      expectedAt(written).model.leases,
    );
    isCold = random(2) === 0;
    if (isCold) await reopen();
  }
  await steady.apply(log.slice(steady.applied.index, store.applied.index).map(({ entry }) => entry));
  assert.deepEqual(await countsAtRest(store), await countsAtRest(steady));
  assert.deepEqual(await contentOf(store, disk), await contentOf(steady, steadyDisk));
  await Promise.all([store.close(), steady.close()]);
}
