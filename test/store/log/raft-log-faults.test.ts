/**
 * The raft log's segments as they come and go, and a disk that fails: what is synced when, and what is never tried
 * again.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { fromText } from '../../../common/base/bytes.js';
import type { ClusterId } from '../../../common/raft-types.js';
import { segmentPath } from '../../../store/log/log-segments.js';
import { DiskError } from '../../../store/errors.js';
import type { DiskFile } from '../../../store/engine/ports.js';
import { bytesOf, framesOf, large, PATH, threeBatches } from './log-bytes.js';
import { entry, hardState, held, mark, openLog } from './log-support.js';
import { memoryDisk } from '../engine/memory-disk.js';

/** What the disk does for a batch of this size and a small one, in a file with space for 512 bytes. */
async function stepsOfTwoWrites(bytes: number): Promise<(string | undefined)[]> {
  const disk = memoryDisk();
  const { log } = await openLog(disk, { segment_bytes: 1 << 20, allocation_bytes: 512 });
  disk.journal.length = 0;
  await log.write({ hardState: hardState(1), entries: [entry(1, 1, 'x'.repeat(bytes - 40))] });
  await log.write({ hardState: hardState(1), entries: [entry(2, 1)] });
  return disk.journal.filter((line) => line.endsWith(PATH)).map((line) => line.split(' ')[0]);
}

test('a large batch is written although a limit on the file size leaves no room for a hole after it', async () => {
  const disk = memoryDisk();
  const open = async (path: string): Promise<DiskFile> => {
    const file = await disk.open(path);
    const truncate = file.truncate.bind(file);
    const tooLarge = Object.assign(new Error('file too large'), { code: 'EFBIG' });
    file.truncate = (size) => (size > 20_000 ? Promise.reject(tooLarge) : truncate(size));
    return file;
  };
  const { log } = await openLog({ ...disk, open }, { segment_bytes: 1 << 20, allocation_bytes: 512 });
  await log.write({ hardState: hardState(1), entries: [entry(1, 1, 'x'.repeat(10_000))] });
  assert.equal(held((await openLog(disk)).log), '1@1');
});

test('a torn batch is erased without filling the hole after it, for which a full disk has no room', async () => {
  const options = { segment_bytes: 1 << 20, allocation_bytes: 512 };
  const disk = memoryDisk();
  const { log } = await openLog(disk, options);
  for (const i of [1, 2]) await log.write({ hardState: hardState(1), entries: [entry(i, 1, 'x'.repeat(10_000))] });
  bytesOf(disk, PATH).fill(0, 15_000);
  const open = async (path: string): Promise<DiskFile> => {
    const file = await disk.open(path);
    const write = file.write.bind(file);
    const full = Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
    file.write = (bytes, at) => (at + bytes.length > 21_000 ? Promise.reject(full) : write(bytes, at));
    return file;
  };
  const { log: again } = await openLog({ ...disk, open }, options);
  await again.write({ hardState: hardState(1), entries: [entry(2, 1)] });
  assert.equal(held((await openLog(disk)).log), '1@1 2@1');
});

describe('segments', () => {
  test('one whose making was cut short is made anew, wherever it was cut', async () => {
    const whole = memoryDisk();
    const { log } = await openLog(whole);
    let segments = 1;
    for (let i = 1; segments < 3; i++) {
      await log.write({ hardState: hardState(1), entries: [entry(i, 1)] });
      segments = (await whole.list('log')).length;
    }
    const path = segmentPath(3);
    const expected = held(log).split(' ').slice(0, -1).join(' ');
    const end = framesOf(whole, path)[0]?.at as number;
    for (let cut = 0; cut <= end; cut++) {
      const disk = whole.copy();
      disk.files.set(path, bytesOf(disk, path).subarray(0, cut));
      const { log: again } = await openLog(disk);
      assert.equal(held(again), expected, `cut at ${cut}`);
      await again.write({ hardState: hardState(1), entries: [entry(again.last + 1, 1)] });
      assert.equal((await openLog(disk)).log.last, again.last);
    }
  });

  test('deleted ones that a power loss brought back are not read', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk);
    for (let i = 1; i <= 60; i++) await log.write({ hardState: hardState(1), entries: [entry(i, 1)] });
    const before = disk.copy();
    await log.trim(mark(55, 1));
    const gone = [...before.files.keys()].filter((path) => !disk.files.has(path));
    assert.ok(gone.length > 3);
    for (const path of [gone[0], gone[1], gone.at(-1)]) {
      const back = disk.copy();
      back.files.set(path as string, bytesOf(before, path));
      const { log: again } = await openLog(back);
      assert.equal(held(again), held(log));
      assert.equal(again.start.index, 55);
      assert.ok(!back.files.has(path as string));
    }
  });

  test('[safety] file, head and name are synced before the first batch', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk);
    const journal = () => disk.journal.filter((line) => line.includes(' log'));
    assert.deepEqual(journal(), [`write ${PATH}`, `allocate ${PATH}`, `sync ${PATH}`, 'syncDirectory log']);
    disk.journal.length = 0;
    await log.write({ hardState: hardState(1), entries: [entry(1, 1)] });
    assert.deepEqual(journal(), [`write ${PATH}`, `sync ${PATH}`]);
  });

  test('a batch that nearly fills the file is synced once, with the space for the next ones', async () => {
    const steps = await stepsOfTwoWrites(400);
    assert.deepEqual(steps, ['write', 'allocate', 'truncate', 'sync', 'write', 'sync']);
  });

  test('[safety] the file is durably long enough for a batch before that is written', async () => {
    const steps = await stepsOfTwoWrites(600);
    assert.deepEqual(steps, ['truncate', 'sync', 'write', 'allocate', 'truncate', 'sync', 'write', 'sync']);
  });

  test('[safety] the last batch is written again at open: a failed sync said nothing about it', async () => {
    const disk = await threeBatches();
    const last = framesOf(disk).at(-1);
    assert.ok(last);
    const seen: number[] = [];
    const open = disk.open.bind(disk);
    disk.open = async (path) => {
      const file = await open(path);
      const write = file.write.bind(file);
      return Object.assign(Object.create(file) as DiskFile, {
        write: (bytes: Uint8Array, at: number) => {
          seen.push(at, bytes.length);
          return write(bytes, at);
        },
      });
    };
    await openLog(disk, large);
    assert.deepEqual(seen, [last.at, last.end + 1 - last.at]);
    assert.equal(
      disk.journal.findLast((line) => line.endsWith(PATH)),
      `sync ${PATH}`,
    );
  });
});

describe('a disk that fails', () => {
  for (const [operation, code] of [
    ['write', 'ENOSPC'],
    ['sync', 'EIO'],
    ['allocate', 'ENOSPC'],
  ] as const) {
    test(`[safety] ${code} at ${operation}: nothing shows, and every later call fails the same way`, async () => {
      const disk = memoryDisk();
      const { log } = await openLog(disk, { segment_bytes: 1 << 20, allocation_bytes: 64 });
      await log.write({ hardState: hardState(1), entries: [entry(1, 1)] });
      disk.fail(operation, code);
      const failed = log.write({ hardState: hardState(1), entries: [entry(2, 1, 'x'.repeat(200))] });
      const waiting = log.write({ hardState: hardState(1), entries: [entry(2, 1)] });
      const error = await failed.then(
        () => null,
        (reason: unknown) => reason,
      );
      assert.ok(error instanceof DiskError);
      assert.match(error.message, new RegExp(code));
      disk.journal.length = 0;
      await assert.rejects(waiting, error);
      await assert.rejects(log.write({ hardState: hardState(1), entries: [] }), error);
      await assert.rejects(log.trim(mark(1, 1)), error);
      await assert.rejects(log.install(mark(9, 1), 'store/1', 1n as ClusterId), error);
      await log.close();
      assert.deepEqual(disk.journal, [], 'the disk is not asked again');
      assert.equal(log.last, 1);
    });
  }

  test('[safety] once the file has vanished, no write succeeds', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk);
    await log.requireInPlace();
    disk.files.delete(PATH);
    await assert.rejects(log.requireInPlace(), /has vanished/);
    await assert.rejects(log.write({ hardState: hardState(1), entries: [] }), /has vanished/);
  });

  test('the view changes only when the write is durable', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk);
    const written = log.write({
      hardState: hardState(1),
      entries: [{ ...entry(1, 1), kind: 'command', data: fromText('x') }],
    });
    assert.equal(log.last, 0);
    await written;
    assert.equal(log.last, 1);
  });

  test('overlapping calls run in order, also after a refused one, and closing waits for them', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk);
    const write = (at: number) => log.write({ hardState: hardState(1), entries: [entry(at, 1)] });
    await Promise.all([write(1), assert.rejects(write(9), /entries follow the log/), write(2), write(3), log.close()]);
    assert.equal((await openLog(disk)).log.last, 3);
  });
});
