/**
 * The store against the naive model: random commands, restarts, crashes, index checkpoints and compaction. Reads run
 * while entries are applied and flushed.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyValue, RangeRequest } from '../../common/api/store-types.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { QuorateError, errors } from '../../common/api/errors.js';
import type { Entry } from '../../common/raft-types.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { MvccStore } from '../../store/mvcc.js';
import { emptyModel, type KvModel, range, step } from '../model/kv-model.js';
import { ALL, bytesOf, eagerClock, entryOf, plain, rangeRequest, txnRequest } from './kv-steps.js';
import { makeRandom, randomOperation, randomRange } from './random-operations.js';
import { bySize } from '../size.js';

const DIRECTORY = 'store/0';

async function compareRange(store: MvccStore, model: KvModel, request: RangeRequest): Promise<void> {
  const expected = range(model, request);
  if (typeof expected === 'string') {
    await assert.rejects(
      async () => store.range(request),
      (error) => {
        assert.ok(error instanceof QuorateError);
        assert.equal(error.message, errors[expected].message);
        return true;
      },
    );
    return;
  }
  const [alone, inTxn] = await Promise.all([store.range(request), store.read(txnRequest([], [{ range: request }]))]);
  assert.deepEqual(plain([alone, inTxn.responses]), plain([expected, [{ range: expected }]]));
}

type Random = ReturnType<typeof makeRandom>;
const EVERYTHING = { key: ALL, range_end: ALL };
const pairsAt = (model: KvModel, revision: number): readonly KeyValue[] =>
  (range(model, rangeRequest(ALL, { range_end: ALL, revision })) as { kvs: readonly KeyValue[] }).kvs;

/** A page at some revision, and the events after it, must lead to the model's current state. */
async function compareHistory(store: MvccStore, model: KvModel, random: Random): Promise<void> {
  const oldest = Math.max(1, model.compact_revision, model.revision - 12);
  const revision = oldest + random(model.revision - oldest + 1);
  const wanted = { ranges: [EVERYTHING], bytes_max: Infinity };
  const [page, history, ofKey] = await Promise.all([
    store.page({ ...wanted, revision, after: bytesOf('') }),
    store.history({ ...wanted, from: revision + 1, prev_kv: false, revisions_max: Infinity }),
    store.keyChanges({ key: bytesOf('c'), revision: 0, limit: 0 }),
  ]);
  assert.deepEqual(plain(page.kvs), plain(pairsAt(model, revision)));
  assert.deepEqual([history.upTo, history.revisions.length], [model.revision, model.revision - revision]);
  const pairs = new Map(page.kvs.map((kv) => [plain(kv.key) as string, kv]));
  const changesOfKey = new Map<number, unknown>();
  for (const each of history.revisions) {
    for (const { event } of each.events) {
      const key = plain(event.kv.key) as string;
      if (event.type === 'put') pairs.set(key, event.kv);
      else pairs.delete(key);
      if (key === 'c') changesOfKey.set(each.revision, event);
    }
    const inOrder = [...pairs.keys()].sort().map((key) => pairs.get(key));
    assert.deepEqual(plain(inOrder), plain(pairsAt(model, each.revision)));
  }
  const listed = ofKey.events.filter(({ kv }) => kv.mod_revision > revision);
  assert.deepEqual(plain(listed.toReversed()), plain([...changesOfKey.values()]));
}

/** Starts each kind of read. All must show `model`, whatever happens to the store before they finish. */
function compareReads(store: MvccStore, model: KvModel, random: Random): Promise<unknown> {
  const ranges = [1, 2, 3].map(() => compareRange(store, model, randomRange(random, model.revision)));
  const history = compareHistory(store, model, random).catch((error: unknown) => {
    // A search of the history gives up if a compaction overtakes it.
    const isOvertaken = store.applied.compact_revision > model.compact_revision;
    if (!(isOvertaken && error instanceof QuorateError)) throw error;
  });
  return Promise.all([...ranges, history]);
}

function openStore(disk: MemoryEngineFactory): MvccStore {
  const store = new MvccStore(disk, eagerClock);
  store.journal_bytes_before_fold = 2_000;
  return store;
}

/** One member's run over a log of random commands; `log` is continued as long as it must be. */
async function run(seed: number, operations: number): Promise<void> {
  const random = makeRandom(seed);
  const disk = new MemoryEngineFactory();
  const log: { entry: Entry; operation: CommandBody; model: KvModel }[] = [];
  const modelAt = (index: number): KvModel => (index === 0 ? emptyModel : (log[index - 1] as { model: KvModel }).model);
  let store = openStore(disk);
  await store.open(DIRECTORY);
  let lastApplied = 0;
  let written = 0;
  while (lastApplied < operations) {
    const batch: Entry[] = [];
    for (let count = 1 + random(8); count > 0; count--) {
      const index = lastApplied + batch.length + 1;
      if (log.length < index) {
        const before = modelAt(index - 1);
        const operation = randomOperation(random, before.revision);
        log.push({ entry: entryOf(index, operation), operation, model: step(before, operation).model });
      }
      batch.push((log[index - 1] as { entry: Entry }).entry);
    }
    const writing = random(2) === 0 ? store.flush() : null;
    const reading = compareReads(store, modelAt(lastApplied), random);
    const [results] = await Promise.all([store.apply(batch), reading]);
    for (const { index, result } of results) {
      const { operation } = log[index - 1] as { operation: CommandBody };
      assert.deepEqual(plain(result), plain(step(modelAt(index - 1), operation).decision), `decision at ${index}`);
    }
    lastApplied += batch.length;
    await compareReads(store, modelAt(lastApplied), random);
    if (writing !== null) written = (await writing).index;
    if (random(3) === 0) {
      const done = await store.flush();
      written = done.index;
      assert.equal(done.revision, modelAt(written).revision);
    }
    await compareReads(store, modelAt(lastApplied), random);
    assert.equal(store.status.keys, (modelAt(written).contents.at(-1) as ReadonlyMap<string, unknown>).size);
    const fate = random(12);
    if (fate === 0) await store.close();
    else if (fate === 1) disk.crash((unsynced) => random(unsynced + 1));
    if (fate > 1) continue;
    store = openStore(disk);
    const { applied } = await store.open(DIRECTORY);
    assert.equal(applied, written, 'what was written is there, and nothing else');
    lastApplied = applied;
  }
  await store.flush();
  await store.close();
}

for (let seed = 1; seed <= bySize(10, 30); seed++) {
  test(`B-01…B-26: the store and the model agree over a run with crashes (seed ${seed})`, () => run(seed, 250));
}

test('two replicas that batch, crash and compact differently have one state', async () => {
  for (let seed = 100; seed < bySize(105, 115); seed++) {
    const random = makeRandom(seed);
    const log: Entry[] = [];
    let model = emptyModel;
    for (let index = 1; index <= 200; index++) {
      const operation = randomOperation(random, model.revision);
      model = step(model, operation).model;
      const request =
        random(2) === 0 ? { client: Uint8Array.of(random(3), 0), number: random(80), since: index } : null;
      log.push(entryOf(index, operation, request));
    }
    const hashes = [];
    for (const choices of [makeRandom(seed + 1), makeRandom(seed + 2)]) {
      const disk = new MemoryEngineFactory();
      let store = openStore(disk);
      await store.open(DIRECTORY);
      for (let at = 0; at < log.length;) {
        const to = Math.min(log.length, at + 1 + choices(20));
        await store.apply(log.slice(at, to));
        at = to;
        if (choices(2) === 0) await store.flush();
        if (choices(10) > 0) continue;
        disk.crash((unsynced) => choices(unsynced + 1));
        store = openStore(disk);
        at = (await store.open(DIRECTORY)).applied;
      }
      await store.flush();
      hashes.push([await store.hashState(), await store.hashKv(0)]);
      await store.close();
    }
    assert.deepEqual(hashes[0], hashes[1], `seed ${seed}`);
  }
});
