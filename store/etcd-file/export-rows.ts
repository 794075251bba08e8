/** Converts the store's rows to etcd's entries, bytes to bytes, in the buffer of the page that they go into. */
import type { TreeWriter } from '../bolt/tree-writer.js';
import { DamagedStateError } from '../errors.js';
import { authPrefix, leasePrefix, prefixRange } from '../rows/keys.js';
import type { Tables } from '../state/store-state.js';
import { recordLayout } from '../state/revision-record.js';
import { putAccount } from './accounts.js';
import { kvTags, leaseTags, readNumber, readUint32, REVISION_KEY_BYTES, SEPARATOR, TOMBSTONE_MARK } from './layout.js';
import { writeField } from './protobuf.js';

/** More than an entry needs for its bbolt key, tags, lengths and numbers. */
const OVERHEAD_BYTES_MAX = 80;
const UINT32 = 2 ** 32;

/** The rows of a table that make up one of etcd's buckets. */
export interface TableBucket {
  readonly name: string;
  readonly range: readonly [from: Uint8Array, to: Uint8Array];
  /** How many the engine must hold. */
  readonly count: number;
  readonly put: (tree: TreeWriter, row: Uint8Array, value: Uint8Array) => void;
}

const AUTH_BUCKETS = [
  ['auth', 'm'],
  ['authRoles', 'r'],
  ['authUsers', 'u'],
] as const;

/** As flushed now. etcd has no place for request records or timelines. */
export const bucketsOf = ({ leases, auth }: Tables): Record<keyof Tables, readonly TableBucket[]> => ({
  requests: [],
  notes: [],
  timelines: [],
  auth: AUTH_BUCKETS.map(([name, kind]) => ({
    name,
    range: [Buffer.from(`${authPrefix}${kind}`), Buffer.from(`${authPrefix}${kind}\xff`, 'latin1')],
    count: auth.countOf(kind),
    put: putAccount,
  })),
  leases: [{ name: 'lease', range: prefixRange(leasePrefix), count: leases.flushed_size, put: putLease }],
});

/** Writes the big-endian 64-bit number at `from` as a field. A negative one needs no special care. */
const copyField = (bytes: Buffer, at: number, tag: number, source: Uint8Array, from: number): number =>
  writeField(bytes, at, tag, readUint32(source, from), readUint32(source, from + 4));

function refuseRow(row: Uint8Array, expected: string): never {
  throw new DamagedStateError(`store: the row at ${Buffer.from(row).toString('hex')} is not ${expected}`);
}

/** `row` is `r <main:8> <sub:4>`. */
export function checkChange(row: Uint8Array, record: Uint8Array): void {
  const kind = record[0] ?? 0;
  const head = kind === recordLayout.put ? recordLayout.put_head : recordLayout.tombstone_head;
  const isKnown = row.length === 13 && kind >= recordLayout.put && kind <= recordLayout.last_kind;
  if (!isKnown || record.length < head || record.length < head + readUint32(record, recordLayout.key_length_at)) {
    refuseRow(row, 'a put or a tombstone');
  }
}

/** For a row that passed `checkChange`. */
export function putChange(tree: TreeWriter, row: Uint8Array, record: Uint8Array): void {
  const isPut = record[0] === recordLayout.put;
  const start = tree.reserve(OVERHEAD_BYTES_MAX + record.length);
  const { bytes } = tree;
  // The record is copied whole and its parts are moved down, because a partial copy allocates a view.
  const copy = start + OVERHEAD_BYTES_MAX;
  bytes.set(record, copy);
  const key = copy + (isPut ? recordLayout.put_head : recordLayout.tombstone_head);
  const value = key + readUint32(record, recordLayout.key_length_at);

  for (let i = 0; i < 8; i++) {
    bytes[start + i] = row[1 + i] as number;
    bytes[start + 9 + i] = i < 4 ? 0 : (row[5 + i] as number);
  }
  bytes[start + 8] = SEPARATOR;
  if (!isPut) bytes[start + REVISION_KEY_BYTES] = TOMBSTONE_MARK;
  const message = start + REVISION_KEY_BYTES + (isPut ? 0 : 1);

  let at = moveField(bytes, message, kvTags.key, key, value);
  if (isPut) {
    at = copyField(bytes, at, kvTags.create, record, recordLayout.create_at);
    at = copyField(bytes, at, kvTags.mod, row, 1);
    at = copyField(bytes, at, kvTags.version, record, recordLayout.version_at);
    at = moveField(bytes, at, kvTags.value, value, copy + record.length);
    at = copyField(bytes, at, kvTags.lease, record, recordLayout.lease_at);
  }
  tree.commit(message - start, at - message);
}

function moveField(bytes: Buffer, at: number, tag: number, from: number, to: number): number {
  const content = writeField(bytes, at, tag, 0, to - from);
  bytes.copyWithin(content, from, to);
  return content + to - from;
}

/** `row` is `l <id:8>`, and `times` is `ttl:8 | remaining:8` in milliseconds. */
function putLease(tree: TreeWriter, row: Uint8Array, times: Uint8Array): void {
  if (row.length !== 9 || times.length !== 16) refuseRow(row, 'a lease');
  const start = tree.reserve(OVERHEAD_BYTES_MAX);
  const { bytes } = tree;
  for (let i = 0; i < 8; i++) bytes[start + i] = row[1 + i] as number;
  let at = copyField(bytes, start + 8, leaseTags.id, row, 1);
  at = writeSeconds(bytes, at, leaseTags.ttl, readNumber(times, 0));
  at = writeSeconds(bytes, at, leaseTags.remaining, readNumber(times, 8));
  tree.commit(8, at - start - 8);
}

/** [safety] Rounded up: a lease never ends early. */
function writeSeconds(bytes: Buffer, at: number, tag: number, time_ms: number): number {
  const seconds = Math.ceil(time_ms / 1000);
  return writeField(bytes, at, tag, Math.floor(seconds / UINT32), seconds % UINT32);
}
