/** The backup actor over a real store in memory: sharing, limits, pace, and failures that must stay its own. */
import assert from 'node:assert/strict';
import { createHash, randomBytes } from 'node:crypto';
import { test, type TestContext } from 'node:test';
import { createActor } from 'xstate';
import { callBackup } from '../../../actors/shared/calls/backup.js';
import { backupActor } from '../../../actors/backup/backup.js';
import type { CopyPorts } from '../../../actors/backup/copy.js';
import { createPace } from '../../../actors/backup/pace.js';
import type { System } from '../../../actors/shared/messages/dispatch.js';
import type { WrittenBackup } from '../../../actors/shared/messages/backup.js';
import { limits } from '../../../common/limits.js';
import type { ResultBody } from '../../../common/operations/registry.js';
import type { LogStore } from '../../../store/ports.js';
import { manualClock, sameChance, turn } from '../../client/manual-clock.js';
import { MemoryCopyFiles } from '../../../test-kit/testing/simulated/memory-copy-files.js';
import { compact, Driver, put } from '../../store/kv-steps.js';
import { memoryStore } from '../../support/memory-store.js';

const MiB = 2 ** 20;
const nothing = (): undefined => undefined;

async function start(t: TestContext, size_MiB = 0) {
  const kv = await memoryStore();
  const driver = new Driver(kv);
  await driver.run(put('a'), ...Array.from({ length: size_MiB * 4 }, (_, i) => put(`k${i}`, new Uint8Array(MiB / 4))));
  const clock = manualClock();
  const files = new MemoryCopyFiles();
  const logger = { info: nothing, warn: nothing, error: nothing };
  const random = { ...sameChance, bytes: (count: number) => randomBytes(count) };
  const ports: CopyPorts = { kv, clock, logger, random, copyFiles: files, log: { last: 0 } as LogStore };
  const actor = createActor(backupActor, { input: { ports }, systemId: 'backup' }).start();
  t.after(() => actor.stop());
  const system = actor.system as System;
  /** Advances the clock until `work` settles. */
  const done = async <T>(work: Promise<T>): Promise<T> => {
    let over = false;
    void Promise.allSettled([work]).then(() => (over = true));
    while (!over) await clock.pass(5);
    return work;
  };
  const begin = () => callBackup<string>(system, (reply) => ({ type: 'begin', reply }));
  const end = (id: string) => callBackup<void>(system, (reply) => ({ type: 'end', id, reply }));
  const write = (path: string) => callBackup<WrittenBackup>(system, (reply) => ({ type: 'write', path, reply }));
  const request = (id: string, offset = 0, limit = 0) =>
    callBackup<ResultBody<'snapshot.read'>>(system, (reply) => ({
      type: 'read',
      request: { id, offset, limit },
      reply,
    }));
  const read = (...given: Parameters<typeof request>) => done(request(...given));
  const ready = async (id: string) => {
    for (;;) {
      const { file } = await read(id);
      if (file !== null) return file;
    }
  };
  /** Begins a download whose copy stands still at its first write, until it is released. */
  const stalled = async () => {
    let release: () => void = nothing;
    const released = new Promise<void>((resolve) => (release = resolve));
    const reached = new Promise<void>((resolve) => {
      files.before = (operation) => operation === 'write' && (resolve(), released);
    });
    const id = await begin();
    await read(id);
    await done(reached);
    return { id, release };
  };
  return { actor, kv, driver, clock, files, done, begin, end, write, request, read, ready, stalled };
}

test('a download reads the whole file in parts of bounded size, and its end frees the file', async (t) => {
  const { begin, read, ready, end, files } = await start(t, 1);
  const id = await begin();
  const { size_bytes, sha256 } = await ready(id);
  const parts: Uint8Array[] = [];
  for (let at = 0; at < size_bytes; at += limits.backup_read_bytes_max) parts.push((await read(id, at, 2 ** 40)).data);
  assert.equal(createHash('sha256').update(Buffer.concat(parts).subarray(0, -32)).digest('hex'), sha256);
  assert.equal((await read(id, size_bytes)).data.length, 0);
  await assert.rejects(read(id, size_bytes + 1), { code: 'InvalidArgument' });
  await end(id);
  assert.equal(files.open, 0);
  await assert.rejects(read(id), { code: 'NotFound' });
});

test('downloads that begin during a copy share the next one, which has the writes before them', async (t) => {
  const { begin, read, ready, end, files, stalled, driver } = await start(t);
  const first = await stalled();
  await driver.run(put('b'));
  const [second, third] = [await begin(), await begin()];
  for (const id of [second, third]) assert.equal((await read(id)).phase, 'waiting');
  assert.equal(files.open, 1);
  first.release();
  assert.deepEqual([(await ready(first.id)).revision, (await ready(second)).revision], [2, 3]);
  await end(second);
  assert.equal((await ready(third)).revision, 3);
  assert.equal(files.open, 2);
});

test('writes and a compaction during a copy do not change its file', async (t) => {
  const { begin, ready, stalled, driver, kv } = await start(t, 4);
  const before = await ready(await begin());
  const { id, release } = await stalled();
  await driver.run(put('k15', 'new'), compact(before.revision + 1));
  await kv.compacted(before.revision + 1);
  release();
  assert.equal((await ready(id)).sha256, before.sha256);
});

test('an installed snapshot fails the copy under way, but neither a finished nor a later one', async (t) => {
  const { begin, ready, stalled, kv } = await start(t, 4);
  const finished = await begin();
  await ready(finished);
  const { id, release } = await stalled();
  await kv.switchTo('store/1');
  release();
  await assert.rejects(ready(id), { code: 'Aborted', message: /replaced/ });
  assert.deepEqual([(await ready(finished)).keys, (await ready(await begin())).keys], [17, 0]);
});

test('a slow reader keeps its file, and a vanished one loses it', async (t) => {
  const { begin, read, ready, clock, files } = await start(t);
  const id = await begin();
  await ready(id);
  for (let passed_ms = 0; passed_ms <= limits.backup_copy_ms_max; passed_ms += limits.backup_idle_ms / 2) {
    await clock.pass(limits.backup_idle_ms / 2);
    await read(id);
  }
  await clock.pass(limits.backup_idle_ms);
  assert.equal(files.open, 0);
});

test('a copy ends with its last reader, and with the actor', async (t) => {
  const { actor, stalled, end, write, done, files, clock } = await start(t, 3);
  const first = await stalled();
  await end(first.id);
  let operations = 0;
  files.before = () => operations++;
  first.release();
  while (files.open > 0) await clock.pass(5);
  assert.ok(operations <= 1, 'only a part that was made already is written');
  const second = await stalled();
  const queued = write('f');
  actor.stop();
  await assert.rejects(done(queued), /the member is stopping/);
  second.release();
  while (files.open > 0) await clock.pass(5);
});

test('a copy leaves the reserve of the disk free, or gives up', async (t) => {
  const { write, done, files } = await start(t, 3);
  let written = 0;
  files.before = (operation, bytes) => operation === 'write' && (written += bytes);
  files.free_bytes = limits.backup_free_bytes_min + 2 * MiB;
  await assert.rejects(done(write('f')), { code: 'ResourceExhausted', message: /6\d MiB must stay free/ });
  assert.ok(written > 0 && written <= 2 * MiB, String(written));
  assert.deepEqual([files.open, files.published.size], [0, 0]);
  files.free_bytes = 100 * MiB;
  await done(write('f'));
});

test('a failure of any file operation is an error for the caller, and leaves nothing', async (t) => {
  const { write, done, files } = await start(t, 1);
  for (let failing = 0; files.published.size === 0; failing++) {
    let count = 0;
    files.before = () => count++ === failing && Promise.reject(Object.assign(new Error('full'), { code: 'ENOSPC' }));
    const outcome = await done(write('f')).catch((error: Error & { code: string }) => `${error.name} ${error.code}`);
    if (count > failing) assert.equal(outcome, 'QuorateError ResourceExhausted');
    assert.equal(files.open, 0);
  }
});

test('a copy that hangs fails at the time limit, and no other starts beside it', async (t) => {
  const { write, done, files, clock } = await start(t);
  let release: () => void = nothing;
  const released = new Promise<void>((resolve) => (release = resolve));
  files.before = (operation) => operation === 'write' && released;
  for (const expected of [/after 10 minutes while writing it/, /while waiting for another snapshot/]) {
    await Promise.all([assert.rejects(write('late'), expected), clock.pass(limits.backup_copy_ms_max)]);
    assert.equal(files.open, 1);
  }
  release();
  await done(write('next'));
  assert.deepEqual([...files.published.keys()], ['next']);
});

test('downloads, their files and their reads are bounded', async (t) => {
  const { begin, ready, request, end } = await start(t);
  const [last = '', ...ids] = await Promise.all(Array.from({ length: limits.backup_downloads_max }, begin));
  await assert.rejects(begin(), /64 snapshot downloads open/);
  for (const id of ids.slice(0, limits.backup_files_max)) await ready(id);
  await assert.rejects(ready(last), /4 snapshot files open/);
  await end(ids[0] ?? '');
  await ready(last);
  const reads = await Promise.allSettled(Array.from({ length: limits.backup_reads_max + 1 }, () => request(last)));
  assert.equal(reads.filter(({ status }) => status === 'rejected').length, 1);
});

test('a copy is synced as it grows', async (t) => {
  const { write, done, files } = await start(t, 9);
  let syncs = 0;
  files.before = (operation) => operation === 'sync' && syncs++;
  await done(write('f'));
  assert.equal(syncs, 1);
});

test('a copy is rate-limited, and slowed further for a while under heavy writes', async () => {
  const clock = manualClock();
  const log = { last: 0 };
  const pace = createPace({ clock, log: log as LogStore }, 'write');
  const pauseAfter = async (work_ms: number, bytes: number): Promise<number> => {
    await clock.pass(work_ms);
    const began_ms = clock.now_ms();
    let resumed = false;
    void pace(bytes).then(() => (resumed = true));
    await turn();
    while (!resumed) await clock.pass(1);
    return clock.now_ms() - began_ms;
  };
  assert.equal(await pauseAfter(0, 8 * MiB), 125);
  assert.equal(await pauseAfter(100, 8 * MiB), 25);
  log.last++;
  assert.equal(await pauseAfter(0, 16 * MiB), 250);
  log.last += 250;
  assert.equal(await pauseAfter(0, 2 * MiB), 250);
  log.last += 1_000_000;
  await pauseAfter(200_000, 0);
  assert.equal(await pauseAfter(0, 8 * MiB), 75);
});

test('a backup has the time at which its copy began, and one that is stopped is not published', async (t) => {
  const { actor, write, done, files, clock } = await start(t, 1);
  let written_ms = Infinity;
  files.before = (operation) => {
    if (operation !== 'write') return;
    written_ms = Math.min(written_ms, clock.wall_ms());
    clock.stall(1_000);
  };
  assert.ok((await done(write('first'))).taken_ms <= written_ms);
  files.before = (operation) => operation === 'read' && actor.stop();
  await assert.rejects(done(write('second')), /the member is stopping/);
  while (files.open > 0) await clock.pass(5);
  assert.deepEqual([...files.published.keys()], ['first']);
});
