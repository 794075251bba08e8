/** Replaying the journal in key order gives the same index as adding each change when it was written. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '../../common/base/clock.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { applyBatch } from '../../store/apply/apply-batch.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { fromLatin1 } from '../../store/rows/bytes.js';
import { journalPrefix, prefixRange } from '../../store/rows/keys.js';
import { makeWriter } from '../../store/rows/varint.js';
import { checkpointIndex } from '../../store/state/background-work.js';
import { forgetSwept, sweep } from '../../store/state/compaction.js';
import { JournalReplay } from '../../store/state/index-journal.js';
import { FIRST_KEY, type KeyIndex, makeIndexLoader, PAST_LAST_KEY } from '../../store/state/key-index.js';
import { sortRoughly } from '../../store/state/key-sort.js';
import { recoverState } from '../../store/state/recovery.js';
import type { StoreState } from '../../store/state/store-state.js';
import { emptyPending, settleBatch, writeBatch } from '../../store/state/write-batch.js';
import { setLimits, setSmallSlices } from '../support/limits.js';
import { compact, eagerClock, entryOf, put, remove, txn } from './kv-steps.js';
import { makeRandom } from './random-operations.js';

type Random = ReturnType<typeof makeRandom>;

/** Keys are often equal or prefixes of each other, and half of them share a long prefix. */
const randomKey = (random: Random): string =>
  'p'.repeat(random(2) * 125) + Array.from({ length: 1 + random(6) }, () => '\0a\x80\xff'[random(4)]).join('');

function randomWrite(random: Random): CommandBody {
  const [kind, key, id] = [random(100), randomKey(random), BigInt(1 + random(4))];
  const bytes = fromLatin1(key);
  if (kind < 4) return { type: 'lease.grant', id, ttl_ms: 5_000 };
  if (kind < 6) return { type: 'lease.revoke', id, expired: kind === 4 };
  if (kind < 9) return remove(bytes, { range_end: fromLatin1(`${key}b`) });
  if (kind < 20) return remove(bytes);
  if (kind < 40) return txn([], [put('often'), put(bytes), remove(fromLatin1(randomKey(random)))]);
  return put(bytes, '', { lease: kind < 60 ? id : 0n });
}

const randomWrites = (random: Random): CommandBody[] =>
  Array.from({ length: 1 + random(300) }, () => randomWrite(random));

const open = (engine: StoreState['engine']): Promise<StoreState> => recoverState(engine, eagerClock);
const sweepAll = (state: StoreState): Promise<void> => sweep(state, eagerClock);

const write = (state: StoreState, operations: readonly CommandBody[]): Promise<void> =>
  state.inTurn(async () => {
    const pending = emptyPending();
    const entries = operations.map((operation, n) => entryOf(state.applied.index + 1 + n, operation));
    await applyBatch(
      state,
      entries,
      () => pending,
      () => true,
    );
    await settleBatch(state, pending, await writeBatch(state, pending));
  });

function assertSameIndex(actual: KeyIndex, state: StoreState): void {
  const contentsOf = (index: KeyIndex): unknown[] => {
    const contents: unknown[] = [index.alive];
    index.visit(FIRST_KEY, PAST_LAST_KEY, Infinity, (key, history) => contents.push(`${key} ${String(history)}`));
    for (let { revision } = state.flushed; revision >= state.flushed.compact_revision; revision -= 97) {
      contents.push(index.count(FIRST_KEY, PAST_LAST_KEY, revision, Infinity).count);
    }
    return contents;
  };
  assert.deepEqual(contentsOf(actual), contentsOf(state.index));
}

for (const seed of [1, 2, 3]) {
  test(`an opened state has the index that was built key by key, seed ${seed}`, async () => {
    const random = makeRandom(seed);
    const state = await open(await new MemoryEngineFactory().open('store'));
    for (let round = 1; round <= 20; round++) {
      // A write during a checkpoint is both in the pages and in the journal.
      const checkpoint = round % 7 === 0 ? checkpointIndex(state, eagerClock) : null;
      await Promise.all([checkpoint, write(state, randomWrites(random))]);
      if (random(4) === 0) await write(state, [compact(1 + random(state.flushed.revision))]);
      await sweepAll(state);
      const opened = await open(state.engine);
      // The journal brings compacted changes back, so a store sweeps again after opening.
      opened.finished_compaction = -1;
      await sweepAll(opened);
      assertSameIndex(opened.index, state);
    }
  });
}

test('the index is the same however much of the journal is sorted at once', async () => {
  const random = makeRandom(4);
  const state = await open(await new MemoryEngineFactory().open('store'));
  for (let round = 0; round < 20; round++) await write(state, randomWrites(random));
  for (const sorted_bytes of [1, 50_000, Infinity]) {
    const index = makeIndexLoader().finish();
    const replay = new JournalReplay(index, sorted_bytes);
    for await (const rows of state.engine.iterate(...prefixRange(journalPrefix))) {
      for (const [, row] of rows) replay.add(row);
    }
    replay.flush();
    assertSameIndex(index, state);
  }
});

test('a rough sort leaves each key less than one group from where a stable sort puts it', () => {
  const random = makeRandom(5);
  const writer = makeWriter();
  const keys = Array.from({ length: 3_000 }, () => {
    const written = { start: writer.length, key: randomKey(random) };
    writer.latin1(written.key);
    return written;
  });
  const bytes = writer.take();
  const sorted = keys.toSorted((a, b) => Number(a.key > b.key) - Number(a.key < b.key));
  for (const unsorted_max of [1, 20]) {
    const starts = Uint32Array.from(keys, ({ start }) => start);
    sortRoughly(bytes, starts, unsorted_max);
    const misplaced = sorted.filter(({ start }, n) => Math.abs(starts.indexOf(start) - n) >= unsorted_max);
    assert.deepEqual(misplaced, []);
  }
});

test('[safety] a key that changes after its page of a checkpoint is written is current after a start', async (t) => {
  setSmallSlices(t);
  const state = await open(await new MemoryEngineFactory().open('store'));
  await write(
    state,
    Array.from({ length: 30 }, (_, n) => put(`k${n}`)),
  );
  const changes = [put('a'), put('k0'), remove('k1')];
  // The checkpoint pauses after each page.
  const setTimeout: Clock['setTimeout'] = (resume) =>
    void write(state, changes.splice(0, 1).concat(put('z'))).then(resume);
  await checkpointIndex(state, { ...eagerClock, setTimeout });
  assert.deepEqual(changes, []);
  const opened = await open(state.engine);
  assertSameIndex(opened.index, state);
  assert.equal(opened.journal_bytes, state.journal_bytes);
});

test('keys that are put behind a sweep, ahead of it or after it are counted once, as by a start', async (t) => {
  setLimits(t, { compaction_batch_keys: 1, keys_per_turn_max: 1 });
  const keys = [...'abcd'];
  const puts = keys.slice(1).flatMap((key) => [put(key), put(`${key}+`)]);
  // The sweep pauses between keys. The last two moments are the batch of the last key, and the time after the sweep.
  for (let moment = 0; moment <= keys.length; moment++) {
    const engines = new MemoryEngineFactory();
    const state = await open(await engines.open('store'));
    await write(state, [...keys.map((key) => put(key)), remove('a', { range_end: 'z' }), compact(keys.length + 2)]);
    let pauses = 0;
    let written: Promise<void> | undefined;
    const putAtMoment = (): Promise<void> | undefined =>
      pauses++ === moment ? (written = write(state, puts)) : undefined;
    engines.beforeWrite = async () => void (pauses === keys.length - 1 && putAtMoment());
    await sweep(state, { ...eagerClock, setTimeout: (resume) => void Promise.resolve(putAtMoment()).then(resume) });
    await (written ?? write(state, puts));
    const counted = { ...state.index.lingering };
    await forgetSwept(state);
    assert.deepEqual(counted, state.index.lingering, `moment ${moment}`);
  }
});
