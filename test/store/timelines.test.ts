/** The store's timelines: which positions are part of its history, also after restarts and compactions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { limits } from '../../common/limits.js';
import { MemoryEngineFactory } from '../../store/engine/memory-engine.js';
import { StreamReader } from '../../store/snapshot/snapshot-sink.js';
import { baseKey, decodeJson } from '../../store/state/store-state.js';
import { memoryStore } from '../support/memory-store.js';
import { beginTimeline, clusterOf, compact, Driver, put, type Step } from './kv-steps.js';

async function storeAfter(...steps: Step[]) {
  const engines = new MemoryEngineFactory();
  const kv = await memoryStore(engines, 'state');
  const driver = new Driver(kv);
  await driver.run(...steps);
  const judge = (timeline: number, revision: number) => kv.judge({ timeline, revision }).verdict;
  const restart = () => kv.close().then(() => kv.open('state'));
  return { kv, engines, driver, judge, restart };
}

/** Timeline N begins at revision N, and makes revision N + 1. */
const elections = (count: number): Step[] =>
  Array.from({ length: count }, (_, at) => [beginTimeline(at + 1), put('k')]).flat();

test('[safety] a position is valid up to the end of its timeline, also after a restart', async () => {
  const { kv, judge, restart } = await storeAfter(beginTimeline(7), put('a'), put('a'), beginTimeline(8), put('a'));
  for (const start of ['first', 'second']) {
    assert.deepEqual(
      [judge(7, 3), judge(7, 4), judge(8, 2), judge(8, 4), judge(8, 5)],
      ['valid', 'lost', 'valid', 'valid', 'lost'],
      start,
    );
    assert.deepEqual([judge(9, 1), judge(0, 4), judge(0, 5)], ['lost', 'valid', 'lost'], start);
    assert.deepEqual([kv.timelineOf(4), kv.timelineOf(5)], [8, undefined], start);
    await restart();
  }
});

test('[safety] a compaction hides no loss while the timelines are kept', async () => {
  const { judge } = await storeAfter(...elections(3), compact(4));
  assert.deepEqual([judge(1, 2), judge(1, 3), judge(99, 2)], ['valid', 'lost', 'lost']);
});

test('a compaction drops the oldest timelines from which no watcher can resume', async () => {
  const count = limits.timelines_kept + 20;
  const { driver, judge, restart } = await storeAfter(...elections(count), compact(10));
  assert.deepEqual([judge(7, 8), judge(8, 9)], ['compacted', 'valid']);
  await driver.run(compact(count));
  await restart();
  assert.deepEqual([judge(20, 21), judge(21, 22), judge(20, 22)], ['compacted', 'valid', 'lost']);
});

test('without compactions, the number of timelines is bounded too', async () => {
  const { judge, restart } = await storeAfter(...elections(limits.timelines_max + 2));
  await restart();
  assert.deepEqual([judge(2, 3), judge(3, 4)], ['compacted', 'valid']);
});

test("the state's hash covers the timelines, and the hash of the keys does not", async () => {
  const [one, other] = [await storeAfter(beginTimeline(1), put('a')), await storeAfter(beginTimeline(2), put('a'))];
  assert.notEqual((await one.kv.hashState()).hash, (await other.kv.hashState()).hash);
  assert.equal((await one.kv.hashKv(0)).hash, (await other.kv.hashKv(0)).hash);
});

test('[safety] the first timeline raises the formats of the store and its snapshots for good', async () => {
  const { kv, engines, driver } = await storeAfter(put('a'));
  const snapshotFormat = async (): Promise<number | undefined> => {
    const source = await kv.snapshot(clusterOf(1n), 'test');
    const reader = new StreamReader();
    reader.add((await source.next()) ?? new Uint8Array());
    await source.close();
    return reader.head?.format;
  };
  assert.equal(await snapshotFormat(), undefined);
  await driver.run(beginTimeline(1));
  await driver.run({ type: 'auth.roleadd', name: 'r' });
  assert.equal(await snapshotFormat(), 3);
  await kv.close();
  const [base = new Uint8Array()] = await (await engines.open('state')).getMany([baseKey]);
  assert.equal((decodeJson(base) as { format: number }).format, 4);
});
