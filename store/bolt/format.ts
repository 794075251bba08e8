/**
 * The file format of bbolt, the B+tree database that etcd uses. All numbers are little-endian.
 *
 *     page          number:8 | kind:2 | entries:2 | overflow pages:4 | entries of 16 bytes | their keys and values
 *     leaf entry    flags:4 | distance to its key:4 | key length:4 | value length:4
 *     branch entry  distance to its key:4 | key length:4 | child page:8
 *     bucket        root page:8 | sequence:8 | if the root is 0, a leaf page
 *     pages 0, 1    magic:4 | version:4 | page size:4 | 0:4 | root:8 | 0:8 | free list:8 | pages:8 | txn:8 | FNV-1a:8
 */

export const PAGE_HEAD = 16;
export const ENTRY_BYTES = 16;
export const BUCKET_HEAD = 16;
export const META_BYTES = 80;
export const META_PAGES = 2;
export const KEY_BYTES_MAX = 32_768;
export const BUCKET_FLAG = 1;
export const pageKinds = { branch: 1, leaf: 2, meta: 4 } as const;

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const CHECKSUM_AT = 72;
const PAGE_BYTES_MIN = 512;
const PAGE_BYTES_MAX = 16 * 1024 * 1024;
const UINT32 = 2 ** 32;

/** A file cannot be used: it is unreadable, damaged, incomplete or of another kind. */
export class BadFileError extends Error {
  override readonly name = 'BadFileError';
}

/** Throws a BadFileError that names the file. */
export type Refuse = (reason: string) => never;

export interface Meta {
  readonly page_bytes: number;
  /** The root page of the tree whose entries are the buckets. */
  readonly root: number;
  readonly pages: number;
  readonly transaction: number;
}

/** Inexact above 2^53, which no valid page number reaches. */
export const readUint64 = (bytes: Buffer, at: number): number =>
  bytes.readUInt32LE(at) + bytes.readUInt32LE(at + 4) * UINT32;

export function writeUint64(bytes: Buffer, at: number, number: number): void {
  bytes.writeUInt32LE(number % UINT32, at);
  bytes.writeUInt32LE(Math.floor(number / UINT32), at + 4);
}

function checksumOf(page: Buffer): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of page.subarray(PAGE_HEAD, CHECKSUM_AT)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  return hash;
}

/** Encodes a meta page without a free list. bbolt then treats every page that no tree reaches as free. */
export function encodeMeta(number: number, meta: Meta): Buffer {
  const page = Buffer.alloc(meta.page_bytes);
  writeUint64(page, 0, number);
  page.writeUInt16LE(pageKinds.meta, 8);
  page.writeUInt32LE(MAGIC, 16);
  page.writeUInt32LE(VERSION, 20);
  page.writeUInt32LE(meta.page_bytes, 24);
  writeUint64(page, 32, meta.root);
  page.fill(0xff, 48, 56);
  writeUint64(page, 56, meta.pages);
  writeUint64(page, 64, meta.transaction);
  page.writeBigUInt64LE(checksumOf(page), CHECKSUM_AT);
  return page;
}

export const hasMagic = (page: Buffer): boolean => page.length >= 20 && page.readUInt32LE(16) === MAGIC;

export function decodeMeta(number: number, page: Buffer, refuse: Refuse): Meta {
  if (!hasMagic(page) || page.readBigUInt64LE(CHECKSUM_AT) !== checksumOf(page)) {
    refuse(`is damaged: meta page ${number} does not match its checksum`);
  }
  const version = page.readUInt32LE(20);
  if (version !== VERSION) refuse(`has bbolt format ${version}; only format ${VERSION} can be read`);
  const page_bytes = page.readUInt32LE(24);
  if (page_bytes < PAGE_BYTES_MIN || page_bytes > PAGE_BYTES_MAX) {
    refuse(`is damaged: its page size is ${page_bytes}, not ${PAGE_BYTES_MIN} to ${PAGE_BYTES_MAX}`);
  }
  return { page_bytes, root: readUint64(page, 32), pages: readUint64(page, 56), transaction: readUint64(page, 64) };
}
