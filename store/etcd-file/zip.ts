/** Lists the files of a zip archive, also of one beyond 4 GiB (PKWARE's APPNOTE, section 4.3). */
import type { BoltSource } from '../bolt/reader.js';

const END = Buffer.from('PK\x05\x06', 'latin1');
const END_BYTES = 22;
const COMMENT_BYTES_MAX = 0xffff;
const LOCATOR_BYTES = 20;
const LOCATOR = 0x07064b50;
const ENTRY = 0x02014b50;
const ENTRY_BYTES = 46;
const LOCAL_BYTES = 30;
/** Marks a number that did not fit, and is stored in the zip64 field instead. */
const IN_ZIP64 = 0xffffffff;
const ENTRIES_MAX = 1_000;

export interface ZipEntry {
  readonly name: string;
  /** Where its packed bytes are. */
  readonly start: number;
  readonly length: number;
  readonly isDeflated: boolean;
  readonly crc: number;
}

export function zipEntries(source: BoltSource): readonly ZipEntry[] {
  const { size, refuse } = source;
  const damaged = (): never => refuse('is a zip archive that is damaged or truncated');
  const read = (at: number, length: number): Buffer => (at + length <= size ? source.read(at, length) : damaged());
  const tail_bytes = Math.min(size, LOCATOR_BYTES + END_BYTES + COMMENT_BYTES_MAX);
  const tail = read(size - tail_bytes, tail_bytes);
  const end = tail.lastIndexOf(END);
  if (end < LOCATOR_BYTES || end + END_BYTES > tail.length) damaged();
  let count = tail.readUInt16LE(end + 10);
  let at = tail.readUInt32LE(end + 16);
  if (tail.readUInt32LE(end - LOCATOR_BYTES) === LOCATOR) {
    const end64 = read(long(tail, end - LOCATOR_BYTES + 8), 56);
    count = long(end64, 32);
    at = long(end64, 48);
  }
  if (count > ENTRIES_MAX) refuse(`is a zip archive of ${count} files: unpack the snapshot`);
  return Array.from({ length: count }, () => {
    const head = read(at, ENTRY_BYTES);
    if (head.readUInt32LE(0) !== ENTRY) damaged();
    const flags = head.readUInt16LE(8);
    const method = head.readUInt16LE(10);
    if (flags & 1 || (method !== 0 && method !== 8)) refuse('is encrypted, or packed in an unusual way: unpack it');
    const name = read(at + ENTRY_BYTES, head.readUInt16LE(28));
    const extra = read(at + ENTRY_BYTES + name.length, head.readUInt16LE(30));
    at += ENTRY_BYTES + name.length + extra.length + head.readUInt16LE(32);
    const wide = zip64Numbers(extra);
    const [, length = 0, local_at = 0] = [24, 20, 42]
      .map((field) => head.readUInt32LE(field))
      .map((number) => (number === IN_ZIP64 ? (wide.shift() ?? damaged()) : number));
    const local = read(local_at, LOCAL_BYTES);
    const start = local_at + LOCAL_BYTES + local.readUInt16LE(26) + local.readUInt16LE(28);
    if (start + length > size) damaged();
    return { name: name.toString(), start, length, isDeflated: method === 8, crc: head.readUInt32LE(16) };
  });
}

const long = (bytes: Buffer, at: number): number => Number(bytes.readBigUInt64LE(at));

function zip64Numbers(extra: Buffer): number[] {
  for (let at = 0; at + 4 <= extra.length; at += 4 + extra.readUInt16LE(at + 2)) {
    if (extra.readUInt16LE(at) !== 1) continue;
    const field = extra.subarray(at + 4, at + 4 + extra.readUInt16LE(at + 2));
    return Array.from({ length: field.length >> 3 }, (_, n) => long(field, 8 * n));
  }
  return [];
}
