/** The bbolt writer and reader: random databases come back as written, and broken pages are refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BadFileError, encodeMeta, type Meta } from '../../../store/bolt/format.js';
import { BoltWriter } from '../../../store/bolt/writer.js';
import { boltBytes, type Buckets, readBolt } from '../etcd-file/files.js';
import { makeRandom } from '../random-operations.js';

const PAGE = 4096;
const keyOf = (n: number, length = 6): Buffer => Buffer.from(String(n).padStart(6, '0').padEnd(length, 'k'));
const series = (count: number, key_bytes: number, value_bytes: number): Buckets[string] =>
  Array.from({ length: count }, (_, n) => [keyOf(n, key_bytes), Buffer.alloc(value_bytes, n)]);

const walk = (bytes: Buffer): unknown => Array.from(readBolt(bytes).buckets(), ({ leaves }) => [...leaves]);

function branchesOf(bytes: Buffer): number[] {
  const starts = [];
  for (let at = 2 * PAGE; at < bytes.length; at += (bytes.readUInt32LE(at + 12) + 1) * PAGE) {
    if (bytes[at + 8] === 1) starts.push(at);
  }
  return starts;
}

test('random databases are read back as they were written', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const random = makeRandom(seed);
    const buckets: Buckets = {};
    for (let left = random(seed % 10 === 0 ? 200 : 5); left > 0; left--) {
      const [key_max, value_max] = [2 ** random(16), 2 ** random(18)];
      const length = random(Math.ceil((seed % 10 === 0 ? 2000 : 200_000) / (key_max + value_max + 100)) + 1);
      buckets[`b${random(1000)}`] = Array.from({ length }, (_, n) => [
        keyOf(n, random(key_max + 1)),
        Buffer.alloc(random(value_max), `${seed}/${n}`),
      ]);
    }
    const bytes = boltBytes(buckets);
    const reader = readBolt(bytes);
    assert.equal(reader.meta.pages * PAGE, bytes.length);
    assert.deepEqual(
      Array.from(reader.buckets(), ({ name }) => name),
      Object.keys(buckets).sort(),
    );
    for (const [name, entries] of Object.entries(buckets)) {
      assert.deepEqual([...reader.entries(name)], entries, `seed ${seed}`);
      assert.deepEqual([...(reader.bucket(name)?.lastLeaf ?? [])], [...(reader.bucket(name)?.leaves ?? [])].slice(-1));
    }
  }
});

test('no branch has a single child, whatever the number of leaves', () => {
  for (let count = 2; count < 100; count++) {
    const bytes = boltBytes({ b: series(count, 900, 3000) });
    for (const at of branchesOf(bytes)) assert.ok(bytes.readUInt16LE(at + 10) >= 2, `${count} leaves`);
    assert.equal([...readBolt(bytes).entries('b')].length, count);
  }
});

test('values of awkward sizes waste little space, and pages leave the writer as they fill', () => {
  for (const size of [1400, 2100, 4100]) {
    const writer = new BoltWriter();
    for (let n = 0; n < 300; n++) writer.bucket('b').put(keyOf(n), Buffer.alloc(size));
    const share = writer.output.length / (300 * size);
    assert.ok(share > 0.95 && share < 1.17, `${size}: ${share}`);
  }
});

test('the writer refuses keys that bbolt would lose', () => {
  const write =
    (...keys: string[]) =>
    () =>
      boltBytes({ b: keys.map((key) => [key, Buffer.alloc(4000)]) });
  assert.throws(write('a', 'c', 'b'), /ascending/);
  assert.throws(write('a', 'a'), /ascending/);
  assert.throws(write(''), /1 to 32,768/);
  assert.throws(write('k'.repeat(32_769)), /1 to 32,768/);
});

const sample = boltBytes({ big: series(12, 6, 990), long: series(1, 6, 9000), small: series(2, 6, 3) });
const { meta } = readBolt(sample);
const [branch = 0] = branchesOf(sample);
const [leaf, long, root] = [2 * PAGE, branch + PAGE, meta.root * PAGE];
const inline = sample.indexOf('small', root) + 5 + 16;
const setMeta = (bytes: Buffer, number: number, changes: Partial<Meta>): unknown =>
  encodeMeta(number, { ...meta, ...changes }).copy(bytes, number * PAGE, 0, 80);

const breakages: Record<string, readonly [(bytes: Buffer) => unknown, RegExp]> = {
  'a changed newer meta page': [(b) => (b[64] = 9), /meta page 0 does not match/],
  'a changed older meta page': [(b) => (b[PAGE + 64] = 9), /meta page 1 does not match/],
  'a tiny page size': [(b) => setMeta(b, 0, { page_bytes: 80 }), /page size is 80/],
  'two page sizes': [(b) => setMeta(b, 1, { page_bytes: 512 }), /two page sizes/],
  'more pages than the file has': [(b) => setMeta(b, 0, { pages: 2 ** 50 }), /truncated/],
  'a bad root in a newer page 1': [(b) => setMeta(b, 1, { root: 1, transaction: 3 }), /page 1 is outside/],
  'a child beyond the file': [(b) => b.fill(0xff, branch + 24, branch + 32), /is outside/],
  'a branch that is its own child': [(b) => (b[branch + 24] = branch / PAGE), /used twice/],
  'two buckets with one root': [(b) => (b[b.indexOf('long', root) + 4] = 2), /page 2 is used twice/],
  'an empty branch': [(b) => (b[branch + 10] = 0), /without children/],
  'a branch key below its child': [(b) => b.write('000003', b.indexOf('000004', branch)), /key in its parent/],
  'a misplaced page': [(b) => (b[leaf] = 3), /page 2 has the number 3/],
  'a free list in a tree': [(b) => (b[leaf + 8] = 16), /of kind 16/],
  'too many entries': [(b) => b.writeUInt16LE(0xffff, leaf + 10), /needs \d+ bytes and has 4096/],
  'too few entries': [(b) => (b[leaf + 10] = 3), /has key 0 at byte 80, not at 64/],
  'a huge overflow': [(b) => b.writeInt32LE(-1, leaf + 12), /spans 4294967296 pages/],
  'an overflow into the next leaf': [(b) => (b[leaf + 12] = 1), /page 3 is used twice/],
  'too little overflow': [(b) => (b[long + 12] = 0), /needs 9038 bytes and has 4096/],
  'a huge value': [(b) => b.writeInt32LE(-1, long + 28), /needs \d{10} bytes/],
  'a huge key': [(b) => b.writeInt32LE(-1, leaf + 24), /key of 4294967295 bytes/],
  'a nested bucket': [(b) => (b[leaf + 16] = 1), /flags 1 in entry 0/],
  'disorder in a leaf': [(b) => b.write('000000', b.indexOf('000001')), /page 2 has key 1 out of order/],
  'disorder between leaves': [(b) => b.write('000004', b.indexOf('000003')), /page 3 has key 0 out of order/],
  'an inline bucket that overruns': [(b) => (b[inline + 10] = 200), /bucket "small" needs/],
  'an inline bucket that lost its entries': [(b) => (b[inline + 10] = 0), /after its last entry/],
};

for (const [name, [damage, message]] of Object.entries(breakages)) {
  test(`the reader refuses ${name}`, () => {
    const bytes = Buffer.from(sample);
    damage(bytes);
    assert.throws(() => walk(bytes), { name: 'BadFileError', message });
  });
}

test('the reader refuses an endless chain of branches, at any page size', () => {
  for (const page_bytes of [512, 16_384]) {
    const pages = Array.from({ length: 100 }, (_, n) => {
      if (n < 2) return encodeMeta(n, { page_bytes, root: 2, pages: 100, transaction: n });
      return Object.assign(Buffer.alloc(page_bytes), { 0: n, 8: 1, 10: 1, 16: 16, 20: 1, 24: n + 1 });
    });
    assert.throws(() => walk(Buffer.concat(pages)), /page 50 is more than 48 levels deep/);
  }
});

test('random damage to page headers and entries causes no error but a refusal', () => {
  const random = makeRandom(1);
  let refused = 0;
  for (let round = 0; round < 3000; round++) {
    const bytes = Buffer.from(sample);
    for (let n = random(3); n >= 0; n--) bytes[(2 + random(meta.pages - 2)) * PAGE + random(180)] = random(256);
    try {
      walk(bytes);
    } catch (error) {
      assert.ok(error instanceof BadFileError, error as Error);
      refused++;
    }
  }
  assert.ok(refused > 1000);
});
