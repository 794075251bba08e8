/**
 * Converts the store's rows to the entries of an etcd snapshot, which is a bbolt file.
 * `row` is always a row's key in the engine (rows/keys.ts).
 */
import { takeUint32, takeUint64 } from '../../common/base/bytes.js';
import type { TreeWriter } from '../bolt/tree-writer.js';
import { DamagedStateError } from '../errors.js';
import { authPrefix, keyLayout, leasePrefix, numberOfKey, partOfKey, prefixRange } from '../rows/keys.js';
import type { Tables } from '../state/store-state.js';
import { recordLayout } from '../state/revision-record.js';
import { leaseLayout } from '../tables/lease-table.js';
import { putAccount } from './accounts.js';
import { encodeRevisionKey } from './layout.js';
import { encode } from './messages.js';

/** The rows of a table that make up one of etcd's buckets. */
export interface TableBucket {
  readonly name: string;
  readonly range: readonly [from: Uint8Array, to: Uint8Array];
  /** The number of rows that the engine must hold. */
  readonly count: number;
  readonly put: (tree: TreeWriter, row: Uint8Array, value: Uint8Array) => void;
}

/** etcd's buckets, each with the letter that follows the prefix in the keys of its rows. */
const AUTH_BUCKETS = [
  ['auth', 'm'],
  ['authRoles', 'r'],
  ['authUsers', 'u'],
] as const;

/** The buckets of the flushed tables. etcd's format has no place for request records or timelines. */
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

/** Throws unless the row is a whole change of a key. */
export function checkChange(row: Uint8Array, record: Uint8Array): void {
  const kind = record[0] ?? 0;
  const isKnownKind = kind >= recordLayout.put && kind <= recordLayout.lastKind;
  const holdsKey = record.length >= keyStart(record) && record.length >= keyEnd(record);
  if (row.length !== keyLayout.bytesWithPart || !isKnownKind || !holdsKey) refuseRow(row, 'a put or a tombstone');
}

const isPut = (record: Uint8Array): boolean => record[0] === recordLayout.put;
const keyStart = (record: Uint8Array): number => (isPut(record) ? recordLayout.putHead : recordLayout.tombstoneHead);
const keyEnd = (record: Uint8Array): number => keyStart(record) + takeUint32(record, recordLayout.keyLengthAt);

/** Adds a row that passed `checkChange`: a revision key, and a KeyValue message as its value. */
export function putChange(tree: TreeWriter, row: Uint8Array, record: Uint8Array): void {
  const key = record.subarray(keyStart(record), keyEnd(record));
  const revisionKey = encodeRevisionKey(numberOfKey(row), partOfKey(row), !isPut(record));
  if (!isPut(record)) return tree.put(revisionKey, encode('KeyValue', { key }));
  const message = encode('KeyValue', {
    key,
    create: takeUint64(record, recordLayout.createAt),
    mod: numberOfKey(row),
    version: takeUint64(record, recordLayout.versionAt),
    value: record.subarray(keyEnd(record)),
    lease: idAt(record, recordLayout.leaseAt),
  });
  tree.put(revisionKey, message);
}

/** Adds a lease: its id as the key, and a Lease message as the value. */
function putLease(tree: TreeWriter, row: Uint8Array, times: Uint8Array): void {
  if (row.length !== keyLayout.bytes || times.length !== leaseLayout.bytes) refuseRow(row, 'a lease');
  // [safety] Rounded up: a lease never ends early.
  const ttl = Math.ceil(takeUint64(times, leaseLayout.ttlAt) / 1000);
  const remaining = Math.ceil(takeUint64(times, leaseLayout.remainingAt) / 1000);
  tree.put(row.subarray(keyLayout.numberAt), encode('Lease', { id: idAt(row, keyLayout.numberAt), ttl, remaining }));
}

/** In two halves, so that a lease's id keeps its sign and all 64 bits. */
const idAt = (bytes: Uint8Array, at: number) => ({ high: takeUint32(bytes, at), low: takeUint32(bytes, at + 4) });

function refuseRow(row: Uint8Array, expected: string): never {
  throw new DamagedStateError(`store: the row at ${Buffer.from(row).toString('hex')} is not ${expected}`);
}
