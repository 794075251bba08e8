/** The archive's reader, on files that are damaged, missing, foreign or written under wrong clocks. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { ClusterId } from '../../../common/raft-types.js';
import { Archive } from '../../../store/archive/archive.js';
import { BlockEncoder } from '../../../store/archive/blocks.js';
import { archiveName } from '../../../store/archive/names.js';
import {
  type ArchivedRevision,
  type AuthChange,
  COPY_INDEX,
  type RevisionRange,
} from '../../../store/archive/types.js';
import { sealFrame } from '../../../store/log/log-frames.js';
import { memoryDisk } from '../engine/memory-disk.js';
import { makeRandom } from '../random-operations.js';

const ID = 1n as ClusterId;
const noise = (seed: string, outputLength: number): Uint8Array =>
  new Uint8Array(createHash('shake128', { outputLength }).update(seed).digest());
const ends = (ranges: readonly RevisionRange[]): string => ranges.map(({ first, last }) => `${first}-${last}`).join();

/** Revision N is made at 10 N seconds. */
function history(first: number, last: number, vary?: (revision: number) => Partial<ArchivedRevision>) {
  return Array.from({ length: last - first + 1 }, (_, n): ArchivedRevision => {
    const revision = first + n;
    const content = { records: [noise(`${revision}`, 8)], leases: [{ id: -5n, ttl: 60 }] };
    return { revision, time_ms: revision * 10_000, late: false, user: 'zoë', ...content, ...vary?.(revision) };
  });
}

function directory() {
  const disk = memoryDisk();
  const open = () => new Archive(disk, ['b']);
  return {
    disk,
    open,
    backup: (revision: number, time = '000000') =>
      disk.files.set(`b/1970-01-01T${time}Z-0000000000000001-n1-r${revision}.db`, Buffer.alloc(0)),
    write: (member: string, revisions: ArchivedRevision[], cluster = ID) => {
      const encoder = new BlockEncoder(cluster);
      const blocks = revisions.flatMap((each) => [...encoder.encode([each])]);
      const path = `b/${archiveName(cluster, member, 0, revisions[0]?.revision ?? 0)}`;
      const bytes = Buffer.concat(blocks);
      disk.files.set(path, bytes);
      let end = 0;
      return { path, bytes, blockEnds: blocks.map(({ length }) => (end += length)) };
    },
    read: async (first: number, last?: number, onGap?: () => void) => {
      const all = [];
      for await (const each of open().revisions(ID, { first, last, onGap })) all.push(each);
      return all;
    },
    at: async (seconds: number) => (await open().revisionAt(ID, seconds * 1000)).revision,
  };
}

const flip = (bytes: Buffer, at: number) => bytes.writeUInt8(bytes.readUInt8(at) ^ (1 << (at % 8)), at);

test('a file that ends at any byte gives its whole blocks, and a survey follows its growth', async () => {
  const { disk, open, write, read } = directory();
  const { path, bytes, blockEnds } = write('n1', history(2, 4));
  const archive = open();
  for (let size = 0; size <= bytes.length; size++) {
    disk.files.set(path, bytes.subarray(0, size));
    const last = 1 + blockEnds.filter((end) => end <= size).length;
    assert.deepEqual(await read(2), history(2, last));
    const [{ archived, damaged }] = await Promise.all([archive.survey(ID), archive.survey(ID)]);
    assert.deepEqual([ends(archived), damaged], [last > 1 ? `2-${last}` : '', []]);
  }
});

test('a flipped bit in any byte is reported and costs one block, which another member supplies', async () => {
  const { length } = directory().write('n1', history(2, 4)).bytes;
  for (let at = 0; at < length; at++) {
    const { open, write, read, backup } = directory();
    backup(1);
    const { bytes, blockEnds } = write('n1', history(2, 4));
    flip(bytes, at);
    const lost = 2 + blockEnds.findIndex((end) => at < end);
    await assert.rejects(read(2, 4), { reason: 'gap', reachable: lost - 1 });
    assert.deepEqual(await read(2, 4, () => undefined), [...history(2, lost - 1), ...history(lost + 1, 4)]);
    const { damaged, gaps } = await open().survey(ID);
    assert.deepEqual([damaged.length, ends(gaps)], [1, `${lost}-4`], `byte ${at}`);
    await assert.rejects(open().revisionAt(ID, lost * 10_000), { reason: 'gap', reachable: lost - 1 });
    write('n2', history(lost, lost));
    assert.deepEqual(await read(2), history(2, 4));
  }
});

test('a revision that spans blocks counts only when whole', async () => {
  const { write, read } = directory();
  const large = history(3, 3, () => ({ records: [1, 2, 3, 4, 5].map((n) => noise(`${n}`, 150_000)) }));
  const { bytes, blockEnds } = write('n1', [...history(2, 2), ...large, ...history(4, 4)]);
  assert.equal(blockEnds.length, 5);
  assert.deepEqual(await read(3, 3), large);
  for (const end of blockEnds.slice(1, 4)) {
    flip(bytes, end - 1);
    await assert.rejects(read(2), { reason: 'gap', reachable: 2 });
    flip(bytes, end - 1);
  }
});

test('members give the earliest time and any author, and must have equal records', async () => {
  const { write, read } = directory();
  write(
    'n1',
    history(2, 3, () => ({ user: undefined, leases: [] })),
  );
  write(
    'n2',
    history(2, 3, () => ({ time_ms: 99_000, late: true })),
  );
  assert.deepEqual(await read(2), history(2, 3));
  write(
    'n3',
    history(3, 4, () => ({ records: [noise('other', 8)] })),
  );
  for (const first of [2, 4]) await assert.rejects(read(first), { reason: 'conflict', reachable: 2 });
});

test('clusters are kept apart, even if a file is renamed, and a newer format is refused', async () => {
  const { disk, open, write, read } = directory();
  const own = write('n1', history(2, 2));
  disk.files.set(`b/${archiveName(ID, 'n2', 0, 3)}`, write('n1', history(3, 4), 2n as ClusterId).bytes);
  await assert.rejects(open().choose(), { reason: 'cluster' });
  await assert.rejects(read(2, 4), { reason: 'gap', reachable: 2 });
  sealFrame(own.bytes, { segment: 2, sequence: 0, chain: 0 });
  await assert.rejects(read(2), { reason: 'format' });
});

test('a gap lasts until the next backup, and no time in it has a revision', async () => {
  const { open, write, backup, at } = directory();
  write('n1', history(2, 4));
  write('n1', history(8, 12));
  backup(1);
  backup(10, '000140');
  const { restorable, gaps } = await open().survey(ID);
  assert.deepEqual([ends(restorable), ends(gaps)], ['1-4,10-12', '5-9']);
  assert.deepEqual(await Promise.all([5, 20, 39.999, 80, 500].map(at)), [1, 2, 3, 8, 12]);
  await assert.rejects(at(60), { reason: 'gap', reachable: 4 });
  await assert.rejects(at(0), { reason: 'time' });
});

test('a time that a jumping clock makes ambiguous is refused, unless two members overrule that clock', async () => {
  const { write, at } = directory();
  write(
    'n1',
    history(2, 12, (n) => ({ time_ms: (n < 8 ? n : n - 3) * 10_000 })),
  );
  assert.equal(await at(35), 3);
  await assert.rejects(at(55), { reason: 'time', reachable: 5 });
  write('n2', history(2, 12));
  await assert.rejects(at(85), { reason: 'time', reachable: 8 });
  write('n3', history(2, 12));
  assert.deepEqual(await Promise.all([55, 85, 115].map(at)), [5, 8, 11]);
});

test('the time and user of a revision are found without reading the whole file', async (t) => {
  const { disk, open, write } = directory();
  write(
    'n1',
    history(2, 400, (n) => ({ records: [noise(`${n}`, 10_000)] })),
  );
  const reads = t.mock.method(disk, 'readPart');
  const stamp = { revision: 333, time_ms: 3_330_000, late: false, user: 'zoë' };
  assert.deepEqual([...(await open().stamps(ID, [333], 'n1')).values()], [stamp]);
  assert.ok(reads.mock.callCount() < 10);
  assert.deepEqual([...(await open().stamps(ID, [401, 400, 77, 2, 1])).keys()], [2, 77, 400]);
});

test('a file that ends in zeros is damaged', async () => {
  const { open, write, backup } = directory();
  backup(1);
  const { bytes, blockEnds } = write('n1', history(2, 4));
  bytes.fill(0, blockEnds[1]);
  const { damaged, gaps } = await open().survey(ID);
  assert.deepEqual([damaged.map(({ at }) => at), ends(gaps)], [[blockEnds[1]], '4-4']);
});

test("what has expired since a former member's files is no gap, but what a current member lacks is", async () => {
  const { open, write, backup } = directory();
  for (const revision of [1, 20, 30]) backup(revision);
  write('n3', history(2, 5));
  write('n1', history(19, 25));
  write('n1', history(31, 35));
  assert.equal(ends((await open().survey(ID)).gaps), '26-29');
});

test('any range is read whole, however members have cut their files and their revisions', async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const random = makeRandom(seed);
    const { open, write, read } = directory();
    const large = { records: [1, 2, 3, 4].map((n) => noise(`${n}`, 100_000)) };
    const all = history(2, 120, () => (random(20) === 0 ? large : {}));
    for (let at = 0; at < all.length;) {
      const count = 1 + random(at < 10 ? 5 : 40);
      // A member's file may overlap the files of others.
      write(`n${1 + random(3)}`, all.slice(at, at + count + random(3)));
      at += count;
    }
    for (const { revision: first } of all.filter(({ records }) => records.length > 1 || random(30) === 0)) {
      const last = Math.min(120, first + random(30));
      assert.ok(isDeepStrictEqual(await read(first, last), all.slice(first - 2, last - 1)), `${first} to ${last}`);
      assert.equal((await open().stamps(ID, [first])).get(first)?.time_ms, first * 10_000);
    }
  }
});

test('[safety] copies conflict if one has a record more, or another last record', async () => {
  const [a, b, c] = [noise('a', 8), noise('b', 8), noise('c', 8)];
  for (const records of [[a], [a, c], [a, b, c]]) {
    const { write, read } = directory();
    write(
      'n1',
      history(2, 2, () => ({ records })),
    );
    write(
      'n2',
      history(2, 2, () => ({ records: [a, b] })),
    );
    await assert.rejects(read(2), { reason: 'conflict', reachable: 1 });
  }
});

test('a late stamp objects to no clock, and one member does not overrule another with two files', async () => {
  const { write, read, at } = directory();
  write(
    'n1',
    history(2, 4, () => ({ late: true })),
  );
  write('n2', history(2, 4));
  write(
    'n3',
    history(2, 4, () => ({ time_ms: 99_000, late: true })),
  );
  assert.deepEqual([await read(2), await at(35)], [history(2, 4), 3]);

  const skewed = directory();
  skewed.write('n1', history(3, 3));
  for (const first of [2, 3])
    skewed.write(
      'n2',
      history(first, 3, () => ({ time_ms: 99_000 })),
    );
  assert.deepEqual(await skewed.read(3), history(3, 3));
});

test('a backup gives a time its revision only once its second is over, and shows a gap before it', async () => {
  const { write, backup, at } = directory();
  write('n1', history(2, 4));
  backup(7, '000100');
  assert.deepEqual(await Promise.all([40, 61].map(at)), [4, 7]);
  await assert.rejects(at(60.5), { reason: 'gap', reachable: 4 });
});

test('a survey follows files that are replaced, damaged and removed', async () => {
  const { disk, open, write } = directory();
  const archive = open();
  const found = async (recheck = false) => ends((await archive.survey(ID, { recheck })).archived);
  write('n1', history(2, 6));
  assert.equal(await found(), '2-6');
  const { path, bytes } = write('n1', history(2, 4));
  assert.equal(await found(), '2-4');
  flip(bytes, bytes.length - 1);
  assert.deepEqual([await found(), await found(true), await found()], ['2-4', '2-3', '2-3']);
  disk.files.delete(path);
  assert.equal(await found(), '');
  write('n1', history(2, 7));
  assert.equal(await found(), '2-7');
});

test('a change of users counts once, with its rows and its earliest time, and a copy is no change', async () => {
  const { disk, open } = directory();
  const accounts = { from: 2, to: 4, rows: [] };
  const change = (index: number, revision: number): AuthChange => ({
    ...{ index, revision, accounts },
    ...{ time_ms: 10, late: false, user: 'root', text: '' },
  });
  const copy = { ...change(COPY_INDEX, 3), accounts: { ...accounts, from: 0 } };
  const byMember = {
    n1: [{ ...change(8, 3), accounts: undefined }, change(9, 4), copy],
    n2: [change(7, 2), { ...change(8, 3), time_ms: 20, user: undefined }],
  };
  for (const [member, auth] of Object.entries(byMember)) {
    disk.files.set(`b/${archiveName(ID, member, 0, 2)}`, Buffer.concat([...new BlockEncoder(ID).encode([], auth)]));
  }
  assert.deepEqual(await open().authChanges(ID, 3, 3), [change(8, 3)]);
  assert.deepEqual(await open().authHistory(ID), [change(7, 2), change(8, 3), change(9, 4), copy]);
});

test("a stamp is found where a member's files overlap, and only in the files of the member that is named", async () => {
  const { open, write } = directory();
  write('n1', history(2, 6));
  write('n1', history(4, 4));
  write('n2', history(7, 7));
  assert.deepEqual([...(await open().stamps(ID, [6, 7], 'n1')).keys()], [6]);
});
