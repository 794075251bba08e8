/** The raft log on a disk that tears and flips: what is cut, and what is refused. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { UnknownVersionError } from '../../../common/formats/codec.js';
import { frameAt, sealFrame } from '../../../store/log/log-frames.js';
import { encodeRecords } from '../../../store/log/log-records.js';
import { segmentPath } from '../../../store/log/log-segments.js';
import type { DiskFile } from '../../../store/engine/ports.js';
import { TERMINATORS } from '../../../store/log/log-tail.js';
import { DamagedError, DirectoryError } from '../../../store/errors.js';
import { RaftLog } from '../../../store/log/raft-log.js';
import { createChance } from '../../../test-kit/testing/simulated/random.js';
import { bytesOf, framesOf, large, PATH, threeBatches } from './log-bytes.js';
import { entries, entry, hardState, held, mark, members, openLog, small } from './log-support.js';
import { memoryDisk, type MemoryDisk } from '../engine/memory-disk.js';

/** Opens what is left, writes on, and opens once more: what was cut must never come back. */
async function cutAndContinue(disk: MemoryDisk, what: string): Promise<void> {
  const { log, state } = await openLog(disk, large);
  assert.equal(held(log), '1@1 2@1 3@2 4@2', what);
  assert.ok(state.hardState.currentTerm >= 2, what);
  await log.write({ hardState: hardState(4), entries: [entry(5, 4, 'x')] });
  const { log: again } = await openLog(disk, large);
  assert.equal(held(again), '1@1 2@1 3@2 4@2 5@4', what);
}

const SECTOR = 512;

/** Two batches, and a last one that spans several sectors. `shift` moves its place among them. */
async function withLongLastBatch(shift = 0) {
  const disk = memoryDisk();
  const { log } = await openLog(disk, large);
  await log.write({ hardState: hardState(1), entries: [entry(1, 1, 'x'.repeat(shift)), entry(2, 1)] });
  await log.write({ hardState: hardState(2), entries: entries(3, 4, 2) });
  await log.write({ hardState: hardState(3, 4), entries: [entry(5, 3, `${'x'.repeat(1_200)}${'\0'.repeat(9)}`)] });
  const last = framesOf(disk).at(-1);
  assert.ok(last);
  return { whole: disk, last };
}

describe('a torn last batch is cut', () => {
  test('[safety] whichever of its sectors have reached the disk, wherever their borders are', async () => {
    for (let shift = 0; shift < SECTOR; shift += 3) {
      const { whole, last } = await withLongLastBatch(shift);
      const first = Math.floor(last.at / SECTOR);
      const count = Math.ceil(last.end / SECTOR) - first;
      for (let lost = 1; lost < 2 ** count; lost++) {
        const disk = whole.copy();
        for (let n = 0; n < count; n++) {
          const from = (first + n) * SECTOR;
          if (lost & (1 << n)) bytesOf(disk).fill(0, Math.max(from, last.at), from + SECTOR);
        }
        await cutAndContinue(disk, `shift ${shift}, lost sectors ${lost.toString(2)}`);
      }
    }
  });

  test('[safety] if a kill has ended its write within a sector', async () => {
    const { whole, last } = await withLongLastBatch();
    for (let cut = last.at; cut <= last.end - 8; cut++) {
      const disk = whole.copy();
      bytesOf(disk).fill(0, cut);
      await cutAndContinue(disk, `zeros from byte ${cut}`);
    }
  });

  test('if it is the empty batch of a clean close, whatever has happened to it', async () => {
    const whole = memoryDisk();
    const { log } = await openLog(whole, large);
    await log.write({ hardState: hardState(1), entries: entries(1, 2, 1) });
    await log.write({ hardState: hardState(2), entries: entries(3, 4, 2) });
    await log.close();
    const last = framesOf(whole).at(-1);
    assert.ok(last);
    for (let at = last.at; at < last.end + 100; at++) {
      const disk = whole.copy();
      bytesOf(disk)[at] = (bytesOf(disk)[at] as number) ^ 0x40;
      await cutAndContinue(disk, `byte ${at} flipped`);
    }
  });

  test('if the file ends within it, and version 0.6.0 has written the batch before', async () => {
    const disk = await threeBatches();
    const last = framesOf(disk).at(-1);
    const frame = frameAt(bytesOf(disk), last?.at ?? 0);
    assert.ok(last && frame);
    const oldBatch = (at: number): Buffer =>
      encodeRecords([
        { type: 'hardState', hardState: hardState(3) },
        { type: 'entry', entry: entry(at, 3) },
      ]);
    const [whole, torn] = [oldBatch(8), oldBatch(9)];
    const chain = sealFrame(whole, { segment: 1, sequence: 4, chain: frame.chain });
    sealFrame(torn, { segment: 1, sequence: 5, chain });
    disk.files.set(PATH, Buffer.concat([bytesOf(disk).subarray(0, last.end), whole, torn.subarray(0, -5)]));
    assert.equal((await openLog(disk, large)).log.last, 8);
  });

  test('only when the log is opened, and not when it is read', async () => {
    const { whole: disk, last } = await withLongLastBatch();
    bytesOf(disk).fill(0, last.end - 100);
    disk.journal.length = 0;
    const log = new RaftLog(disk, large);
    await log.read();
    assert.equal(log.last, 4);
    await log.close();
    assert.deepEqual(disk.journal, []);
  });

  test('a batch that holds what looks like a later batch is still torn', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk, large);
    const forged = encodeRecords([]);
    sealFrame(forged, { segment: 1, sequence: 99, chain: 0 });
    await log.write({ hardState: hardState(1), entries: entries(1, 2, 1) });
    const data = new Uint8Array(Buffer.concat([forged, Buffer.alloc(100, 'x')]));
    await log.write({ hardState: hardState(1), entries: [{ ...entry(3, 1), kind: 'command', data }] });
    const second = framesOf(disk)[1];
    assert.ok(second);
    bytesOf(disk).fill(0, second.end - 50, second.end);
    const { log: again } = await openLog(disk, large);
    assert.equal(held(again), '1@1 2@1');
  });
});

describe('a log knows that it may have lost its end', () => {
  const hardStateOn = async (disk: MemoryDisk) => (await openLog(disk, large)).state.hardState;

  test('[safety] wherever the zeros begin, and it keeps its term and vote', async () => {
    const whole = await threeBatches();
    const [first, , last] = framesOf(whole);
    assert.ok(first && last);
    for (let from = 0; from <= last.end; from++) {
      const disk = whole.copy();
      bytesOf(disk).fill(0, from);
      const log = new RaftLog(disk, large);
      const state = await log.open().catch((error: unknown) => assert.ok(error instanceof DamagedError));
      // Without its first batch, the log is in no cluster, which identity.json contradicts.
      if (state === undefined || log.last === 0) continue;
      assert.deepEqual(state.hardState, { ...hardState(3), mayLackEntries: true }, `zeros from byte ${from}`);
    }
  });

  test('[safety] after any write, and it keeps a vote that came later than its term', async () => {
    const chance = createChance(1);
    const whole = memoryDisk();
    let { log } = await openLog(whole, large);
    let now = hardState(1);
    await log.write({ hardState: now, entries: [entry(1, 1)] });
    for (let step = 0; step < 60; step++) {
      if (chance.happens(0.15)) ({ log } = await openLog(whole, large));
      if (chance.happens(0.4)) now = { ...hardState(now.currentTerm + 1), votedFor: null };
      if (now.votedFor === null && chance.happens(0.5)) now = { ...now, votedFor: chance.pick(members).id };
      const added = chance.happens(0.3) ? [entry(log.last + 1, now.currentTerm)] : [];
      await log.write({ hardState: now, entries: added });
      const disk = whole.copy();
      bytesOf(disk).fill(0, framesOf(disk).at(-1)?.at);
      assert.deepEqual(await hardStateOn(disk), { ...now, mayLackEntries: true }, `step ${step}`);
    }
  });

  test('[safety] if its last segment is missing or zeroed', async () => {
    const whole = memoryDisk();
    const { log } = await openLog(whole);
    for (let i = 1; !whole.files.has(segmentPath(3)); i++) {
      await log.write({ hardState: hardState(i), entries: [entry(i, 1)] });
    }
    const [missing, zeroed] = [whole.copy(), whole.copy()];
    missing.files.delete(segmentPath(3));
    bytesOf(zeroed, segmentPath(3)).fill(0);
    for (const disk of [missing, zeroed]) {
      assert.deepEqual(await hardStateOn(disk), { ...hardState(log.last), mayLackEntries: true });
    }
  });

  test('[safety] if its last segment is missing, and a crash had left the terminator of the one before', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk);
    const write = (at: number) => ({ hardState: hardState(1), entries: [entry(at, 1)] });
    while (!disk.files.has(segmentPath(2))) await log.write(write(log.last + 1));
    bytesOf(disk)[framesOf(disk).at(-1)?.end ?? 0] = TERMINATORS.whole;
    await (await openLog(disk)).log.write(write(log.last + 1));
    disk.files.delete(segmentPath(2));
    assert.equal((await hardStateOn(disk)).mayLackEntries, true);
  });

  test('[safety] through restarts and writes, until Raft writes that it has not', async () => {
    const { whole: disk, last } = await withLongLastBatch();
    bytesOf(disk).fill(0, last.end - 100);
    const doubtful = await hardStateOn(disk);
    const { log } = await openLog(disk, large);
    await log.write({ hardState: doubtful, entries: [entry(5, 3)] });
    await log.trim(mark(2, 1));
    await log.close();
    assert.equal((await hardStateOn(disk)).mayLackEntries, true);
    await (await openLog(disk, large)).log.write({ hardState: hardState(3), entries: [] });
    assert.deepEqual(await hardStateOn(disk), hardState(3, 2));
  });

  test('but not after a kill, or a write of which the first sector never reached the disk', async () => {
    const { whole: disk, last } = await withLongLastBatch();
    assert.deepEqual(await hardStateOn(disk), hardState(3, 4));
    bytesOf(disk).fill(0, last.at, SECTOR * Math.ceil((last.at + 1) / SECTOR))[last.at] = TERMINATORS.whole;
    assert.deepEqual(await hardStateOn(disk), hardState(2));
  });

  test('nor if 0.11.0 has written it, which knew no terminator', async () => {
    const disk = await threeBatches();
    bytesOf(disk).fill(0, framesOf(disk).at(-1)?.end);
    const log = new RaftLog(disk, large);
    await log.read(false);
    assert.deepEqual((await log.open()).hardState, hardState(3));
    assert.deepEqual(await hardStateOn(disk), hardState(3));
  });

  test('nor if a full disk or a kill has ended any step of a write', async () => {
    for (let steps = 0; steps < 60; steps++) {
      const disk = memoryDisk();
      let left = Infinity;
      const open = async (path: string): Promise<DiskFile> => {
        const file = await disk.open(path);
        const write = file.write.bind(file);
        file.write = async (bytes, at) => {
          if (left-- !== 0) return write(bytes, at);
          // The byte of a terminator, and a head, fit into a block that the file has already.
          if (bytes.length > 200) await write(bytes.subarray(0, 100), at);
          throw Object.assign(new Error('no space left on device'), { code: 'ENOSPC' });
        };
        return file;
      };
      const { log } = await openLog({ ...disk, open }, { segment_bytes: 3_000, allocation_bytes: 64 });
      left = steps;
      const writeOn = async () => {
        for (let i = 1; ; i++) await log.write({ hardState: hardState(1), entries: [entry(i, 1, 'x'.repeat(900))] });
      };
      await assert.rejects(writeOn, /no space left/);
      const { log: again, state } = await openLog(disk, large);
      assert.ok(again.last >= log.last);
      assert.equal(state.hardState.mayLackEntries, undefined, `after ${steps} steps`);
    }
  });

  test('[safety] if the zeros begin right after the batch of a clean stop', async () => {
    const disk = await threeBatches();
    await (await openLog(disk, large)).log.close();
    await (await openLog(disk, large)).log.write({ hardState: hardState(3), entries: [entry(8, 3)] });
    bytesOf(disk).fill(0, framesOf(disk).at(-1)?.at);
    assert.equal((await hardStateOn(disk)).mayLackEntries, true);
  });
});

describe('damage is refused', () => {
  test('[safety] a file that is cut off before the end of its last batch', async () => {
    const { whole, last } = await withLongLastBatch();
    for (let cut = framesOf(whole)[0]?.end ?? 0; cut < last.end; cut++) {
      const disk = whole.copy();
      disk.files.set(PATH, bytesOf(disk).subarray(0, cut));
      await assert.rejects(new RaftLog(disk, large).open(), /the file is cut off/, `at byte ${cut}`);
    }
  });

  test('[safety] every byte of every batch, flipped, also of the last one after a kill', async () => {
    const { whole, last } = await withLongLastBatch();
    for (let at = framesOf(whole)[0]?.at ?? 0; at < last.end; at++) {
      for (const bit of [0x01, 0x80]) {
        const disk = whole.copy();
        bytesOf(disk)[at] = (bytesOf(disk)[at] as number) ^ bit;
        const before = Buffer.from(bytesOf(disk));
        await assert.rejects(new RaftLog(disk, large).open(), DamagedError, `byte ${at}, bit ${bit}`);
        assert.ok(before.equals(bytesOf(disk)), 'what is damaged is left as it was found');
      }
    }
  });

  test('[safety] a flipped bit in the last batch, wherever the borders of its sectors are', async () => {
    for (let shift = 0; shift < SECTOR; shift++) {
      const { whole: disk, last } = await withLongLastBatch(shift);
      bytesOf(disk)[last.at + 100] = (bytesOf(disk)[last.at + 100] as number) ^ 0x04;
      await assert.rejects(new RaftLog(disk, large).open(), /all of its sectors were written/, `shift ${shift}`);
    }
  });

  test('[safety] every byte of a segment’s head, flipped', async () => {
    const whole = await threeBatches();
    const first = framesOf(whole)[0];
    assert.ok(first);
    for (let at = 0; at < first.at; at++) {
      const disk = whole.copy();
      bytesOf(disk)[at] = (bytesOf(disk)[at] as number) ^ 0x10;
      await assert.rejects(new RaftLog(disk, large).open(), DamagedError, `byte ${at}`);
    }
  });

  test('[safety] a stretch of zeros in the middle, however many batches it takes', async () => {
    const whole = await threeBatches();
    const [first, second] = framesOf(whole);
    assert.ok(first && second);
    for (const [from, to] of [
      [first.at, second.at],
      [first.at, second.end],
      [second.at, second.end],
    ] as const) {
      const disk = whole.copy();
      bytesOf(disk).fill(0, from, to);
      await assert.rejects(new RaftLog(disk, large).open(), DamagedError);
    }
  });

  test('[safety] two whole batches exchanged, one twice, one taken out', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk, large);
    for (let i = 1; i <= 4; i++) await log.write({ hardState: hardState(1), entries: [entry(i, 1, 'same size')] });
    const frames = framesOf(disk);
    const piece = (i: number): Buffer => bytesOf(disk).subarray(frames[i]?.at, frames[i]?.end);
    const head = bytesOf(disk).subarray(0, frames[0]?.at);
    for (const order of [
      [1, 0, 2, 3],
      [0, 0, 2, 3],
      [0, 2, 3],
    ]) {
      const changed = memoryDisk(new Map([[PATH, Buffer.concat([head, ...order.map(piece)])]]));
      await assert.rejects(new RaftLog(changed, large).open(), DamagedError, order.join());
    }
  });

  test('[safety] a batch that another log wrote under the same number, after the same batch', async () => {
    const [own, other] = [await threeBatches(), memoryDisk()];
    const { log } = await openLog(other, large);
    await log.write({ hardState: hardState(1), entries: entries(1, 2, 1) });
    await log.write({ hardState: hardState(2), entries: [entry(3, 2), entry(4, 2, 'other 4 of term 2')] });
    const [mine, theirs] = [framesOf(own)[1], framesOf(other)[1]];
    assert.ok(mine && theirs && mine.at === theirs.at && mine.end === theirs.end);
    bytesOf(other).copy(bytesOf(own), mine.at, theirs.at, theirs.end);
    await assert.rejects(new RaftLog(own, large).open(), DamagedError);
  });

  test('[safety] a whole batch whose entries do not follow what the log holds', async () => {
    const disk = await threeBatches();
    const last = framesOf(disk).at(-1);
    const frame = frameAt(bytesOf(disk), last?.at ?? 0);
    assert.ok(last && frame);
    const batch = encodeRecords([{ type: 'entry', entry: entry(9, 3) }]);
    sealFrame(batch, { segment: 1, sequence: frame.sequence + 1, chain: frame.chain });
    disk.files.set(PATH, Buffer.concat([bytesOf(disk).subarray(0, last.end), batch]));
    await assert.rejects(
      new RaftLog(disk, large).open(),
      /entry 9 follows entry 7; the entries between them are missing/,
    );
  });

  test('[safety] after a clean close, the last batch of entries too', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk, large);
    await log.write({ hardState: hardState(1), entries: entries(1, 3, 1) });
    await log.close();
    const batch = framesOf(disk)[0];
    assert.ok(batch);
    for (let at = batch.at; at < batch.end; at++) {
      const flipped = disk.copy();
      bytesOf(flipped)[at] = (bytesOf(flipped)[at] as number) ^ 0x04;
      await assert.rejects(new RaftLog(flipped, large).open(), DamagedError);
    }
  });

  test('[safety] a missing segment, the end of one cut off, one from another log', async () => {
    const whole = memoryDisk();
    const { log } = await openLog(whole);
    for (let i = 1; i <= 60; i++) await log.write({ hardState: hardState(1), entries: [entry(i, 1)] });
    const paths = [...whole.files.keys()].filter((path) => path.startsWith('log/')).sort();
    assert.ok(paths.length > 4);
    for (const path of paths.slice(0, -1)) {
      const missing = whole.copy();
      missing.files.delete(path);
      await assert.rejects(new RaftLog(missing, small).open(), DamagedError, `${path} missing`);
      const cut = whole.copy();
      bytesOf(cut, path).fill(0, framesOf(cut, path).at(-1)?.at);
      await assert.rejects(new RaftLog(cut, small).open(), DamagedError, `${path} without its last batch`);
    }
    const other = memoryDisk();
    const { log: otherLog } = await openLog(other);
    for (let i = 1; i <= 60; i++) await otherLog.write({ hardState: hardState(2), entries: [entry(i, 2)] });
    const mixed = whole.copy();
    mixed.files.set(paths[2] as string, bytesOf(other, paths[2]));
    await assert.rejects(new RaftLog(mixed, small).open(), DamagedError);
  });

  test('[safety] the last batch of a segment, if the next segment has no head yet', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk);
    for (let i = 1; !disk.files.has(segmentPath(2)); i++) {
      await log.write({ hardState: hardState(1), entries: [entry(i, 1)] });
    }
    bytesOf(disk, segmentPath(2)).fill(0);
    await openLog(disk.copy());
    const last = framesOf(disk).at(-1);
    assert.ok(last);
    bytesOf(disk)[last.end - 1] = (bytesOf(disk)[last.end - 1] as number) ^ 0x40;
    await assert.rejects(new RaftLog(disk, small).open(), /is damaged, and a later segment exists/);
  });

  test('a newer format is refused by name', async () => {
    const disk = memoryDisk();
    const { log } = await openLog(disk, large);
    const next = encodeRecords([{ type: 'hardState', hardState: hardState(1) }]);
    next[32] = 77;
    await log.write({ hardState: hardState(1), entries: [] });
    const frame = framesOf(disk)[0];
    assert.ok(frame);
    sealFrame(next, { segment: 1, sequence: 2, chain: bytesOf(disk).readUInt32BE(frame.at + 28) });
    bytesOf(disk).set(next, frame.end);
    await assert.rejects(new RaftLog(disk, large).open(), (error: Error) => {
      assert.ok(error instanceof DirectoryError && error.cause instanceof UnknownVersionError);
      assert.match(error.message, /77/);
      return true;
    });
  });
});
