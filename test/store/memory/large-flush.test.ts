/** A large flush is written in parts, and still takes effect whole or not at all. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import type { CommandBody } from '../../../common/operations/commands.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import type { EngineWrite } from '../../../store/engine/ports.js';
import { MvccStore } from '../../../store/mvcc.js';
import { numberPartKey } from '../../../store/rows/keys.js';
import { StreamReader } from '../../../store/snapshot/snapshot-sink.js';
import { Driver, eagerClock, put, remove } from '../kv-steps.js';

const DIRECTORY = 'store/0';
const keyOf = (n: number): string => `k/${n}`.padEnd(500_000, '.');
const puts = (count: number, leaseOf: (n: number) => number): CommandBody[] =>
  Array.from({ length: count }, (_, n) => put(keyOf(n), 'v', { lease: BigInt(leaseOf(n)) }));
const grant = (id: bigint): CommandBody => ({ type: 'lease.grant', id, ttl_ms: 60_000 });

const FIRST = [grant(1n), grant(2n), ...puts(6, (n) => n % 3)];
/** Keys are created, moved between leases and deleted, each in several of the three parts. */
const LARGE: readonly CommandBody[] = [
  ...puts(8, (n) => n % 2),
  { type: 'lease.revoke', id: 1n, expired: true },
  ...puts(7, () => 2),
  remove('k/2', { range_end: 'k0' }),
];

async function open(disk: MemoryEngineFactory): Promise<Driver> {
  const store = new MvccStore(disk, eagerClock);
  store.journal_bytes_before_fold = Infinity;
  const { applied } = await store.open(DIRECTORY);
  return new Driver(store, applied);
}

async function stateOf({ store }: Driver): Promise<unknown> {
  await store.verify();
  return [await store.hashState(), store.flushed, store.status.keys];
}

async function flushed(...flushes: readonly (readonly CommandBody[])[]) {
  const disk = new MemoryEngineFactory();
  const driver = await open(disk);
  for (const operations of flushes) await driver.run(...operations);
  return { disk, driver, state: await stateOf(driver) };
}

/** The power fails after `batches` more batches. */
async function crashIn(disk: MemoryEngineFactory, batches: number, work: () => Promise<unknown>): Promise<void> {
  let written = 0;
  disk.beforeWrite = async () => {
    if (written === batches) throw new Error('power cut');
    written++;
  };
  await assert.rejects(work(), /power cut/);
  disk.beforeWrite = null;
  disk.crash();
}

async function writeRows(disk: MemoryEngineFactory, writes: readonly EngineWrite[]): Promise<void> {
  const engine = await disk.open(DIRECTORY);
  await engine.write(writes, true);
  await engine.close();
}

for (const parts of [1, 2]) {
  test(`[safety] a crash after part ${parts} leaves the earlier state, even if the next start crashes`, async () => {
    const { disk, driver, state } = await flushed(FIRST);
    await crashIn(disk, parts, () => driver.run(...LARGE));
    await crashIn(disk, 1, () => open(disk));
    const restarted = await open(disk);
    assert.deepEqual(await stateOf(restarted), state);

    // The entries come again in other flushes, beside which a part that was left over would show.
    for (const operation of LARGE) await restarted.run(operation);
    disk.crash();
    assert.deepEqual(await stateOf(await open(disk)), (await flushed(FIRST, LARGE)).state);
  });
}

test('a flush in parts opens as it was written, and a lost part is damage', async () => {
  const { disk, driver, state } = await flushed(FIRST, LARGE);
  disk.crash();
  assert.deepEqual(await stateOf(await open(disk)), state);
  disk.crash();
  await writeRows(disk, [{ type: 'delete', key: numberPartKey('j', driver.index, 1) }]);
  await assert.rejects(open(disk), /part 1 of the batch up to entry 25 is missing/);
});

test('the stored sample opens with its complete flush, and without its interrupted one', async () => {
  const sample = gunzipSync(readFileSync(new URL('../../../../test/formats/store-parts.gz', import.meta.url)));
  const disk = new MemoryEngineFactory();
  const rows = new StreamReader().add(sample);
  await writeRows(
    disk,
    rows.map(([key, value]) => ({ type: 'put', key, value })),
  );
  assert.deepEqual(await stateOf(await open(disk)), (await flushed(FIRST, LARGE)).state);
});
