/** Snapshots in gzip and zip: they read as the plain file does, and damage is refused with its cause. */
import assert from 'node:assert/strict';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { crc32, deflateRawSync, gzipSync } from 'node:zlib';
import { BadFileError } from '../../../store/bolt/format.js';
import { openEtcdFile } from '../../../store/etcd-file/etcd-file.js';
import { statusOf } from '../../../store/etcd-file/status.js';
import { temporaryDirectory } from '../../support/directories.js';
import { workedExample } from './files.js';

const directory = temporaryDirectory();
const snapshot = Buffer.from(workedExample());

async function statusOfBytes(bytes: Buffer): Promise<unknown> {
  const path = join(directory, 'snapshot');
  writeFileSync(path, bytes);
  const file = await openEtcdFile(path, { scratch: { directory } });
  try {
    assert.deepEqual(readdirSync(directory), ['snapshot']);
    return statusOf(file);
  } finally {
    await file.close();
  }
}

/** Numbers of 32 bits, at these places. */
function record(length: number, numbers: Readonly<Record<number, number>>): Buffer {
  const bytes = Buffer.alloc(length);
  for (const [at, number] of Object.entries(numbers)) bytes.writeUInt32LE(number, Number(at));
  return bytes;
}

/** As Go writes it: the sizes are in the directory only. */
function zip(files: readonly Buffer[], { stored = false, wide = false } = {}): Buffer {
  let [body, entries] = [Buffer.alloc(0), Buffer.alloc(0)];
  for (const [n, content] of files.entries()) {
    const [name, packed] = [Buffer.from(`backup/${n}`), stored ? content : deflateRawSync(content)];
    const sizes = wide ? { 20: 0xffffffff, 24: 0xffffffff } : { 20: packed.length, 24: content.length };
    const extra = record(20, { 0: 1 + (16 << 16), 4: content.length, 12: packed.length }).subarray(0, wide ? 20 : 0);
    const fields = { 10: stored ? 0 : 8, 16: crc32(content), 28: name.length + (extra.length << 16), 42: body.length };
    entries = Buffer.concat([entries, record(46, { 0: 0x02014b50, ...fields, ...sizes }), name, extra]);
    body = Buffer.concat([body, record(30, { 0: 0x04034b50, 26: name.length }), name, packed]);
  }
  const end64 = record(76, {
    0: 0x06064b50,
    32: files.length,
    48: body.length,
    56: 0x07064b50,
    64: body.length + entries.length,
  });
  const end = record(22, { 0: 0x06054b50, 10: wide ? 0xffff : files.length, 16: wide ? 0xffffffff : body.length });
  return Buffer.concat([body, entries, ...(wide ? [end64] : []), end]);
}

const other = Buffer.from('{"state":1}');

test('gzip and zip read as the plain file does', async () => {
  const plain = await statusOfBytes(snapshot);
  const halves = Buffer.concat([gzipSync(snapshot.subarray(0, 9)), gzipSync(snapshot.subarray(9))]);
  const zips = [{}, { stored: true }, { wide: true }].map((how) => zip([other, Buffer.alloc(0), snapshot], how));
  for (const packed of [gzipSync(snapshot), halves, ...zips]) assert.deepEqual(await statusOfBytes(packed), plain);
});

test('what cannot be unpacked is refused with the cause', async () => {
  const tar = Buffer.concat([Buffer.alloc(257), Buffer.from('ustar'), Buffer.alloc(250), snapshot]);
  const changed = zip([snapshot], { stored: true }).fill(7, 9000, 9001);
  const cases: readonly (readonly [Buffer, RegExp])[] = [
    [gzipSync(snapshot).subarray(0, -20), /gzip file that is damaged or truncated/],
    [gzipSync(snapshot.subarray(0, -32)), /has no SHA-256/],
    [gzipSync(other), /gzip file without an etcd snapshot/],
    [gzipSync(tar), /packed with tar and gzip: unpack it/],
    [Buffer.from('28b52ffd00', 'hex'), /packed with zstd: unpack it/],
    [zip([snapshot]).subarray(0, -30), /zip archive that is damaged or truncated/],
    [zip([snapshot, snapshot]), /several snapshots, such as "backup\/0" and "backup\/1"/],
    [changed, /does not match the checksum of the archive/],
  ];
  for (const [bytes, reason] of cases) await assert.rejects(statusOfBytes(bytes), reason);
});

test("no changed byte in a zip's directory ends in another error than a refusal", async () => {
  const whole = zip([snapshot], { wide: true });
  for (let at = whole.length - 172; at < whole.length; at++) {
    await statusOfBytes(Buffer.from(whole).fill(0xfe, at, at + 1)).catch((error: unknown) =>
      assert.ok(error instanceof BadFileError, `${at}: ${String(error)}`),
    );
  }
});
