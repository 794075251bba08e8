/**
 * Finds the writes in etcd's write-ahead log that its database file may lack. etcd commits the database lazily, so
 * after a crash the last acknowledged writes are in the log only.
 *
 *     file    <sequence:16 hex>-<first index:16 hex>.wal: frames, then zeros
 *     frame   length:7, little-endian | 0, or 0x80 + bytes of padding | Record | padding
 *     Record  type=1, data=3        Entry  type=1, index=3, data=4: an InternalRaftRequest
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DamagedError } from '../errors.js';
import { FieldReader, type Fields } from '../etcd-file/protobuf.js';

const ENTRY_RECORD = 2n;
/** Fields of InternalRaftRequest. Requests of the v2 store have no header. */
const HEADER = 100;
const LEASE_GRANT = 8;
const LEASE_REVOKE = 9;
/** Put, delete, transaction, and enabling auth. */
const WRITES = [4, 5, 6, 1000];

interface LoggedWrite {
  readonly index: number;
  readonly lease?: { readonly id: bigint; readonly exists: boolean };
}

/** The number of logged writes after the index `applied`; null if `directory` holds no log. */
export async function countUnapplied(
  directory: string,
  applied: number,
  leases: ReadonlySet<bigint>,
): Promise<number | null> {
  const names = (await namesIn(directory)).filter((name) => /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/.test(name)).sort();
  if (names.length === 0) return null;
  const older = names.filter((name) => Number.parseInt(name.slice(17), 16) <= applied).length;
  const writes: LoggedWrite[] = [];
  for (const name of names.slice(Math.max(0, older - 1))) {
    const path = join(directory, name);
    const bytes = await readFile(path);
    try {
      for (const entry of entriesOf(bytes)) addEntry(writes, entry, applied);
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      throw new DamagedError(`${path} is torn or damaged: start that etcd, and use \`etcdctl snapshot save\``);
    }
  }
  // etcd 3.4 stores its applied index only with a change of keys, so leases are judged by their outcome.
  const outcomes = new Map(writes.flatMap(({ lease }) => (lease ? [[lease.id, lease.exists] as const] : [])));
  const lostLeases = [...outcomes].filter(([id, exists]) => leases.has(id) !== exists);
  return writes.filter(({ lease }) => lease === undefined).length + lostLeases.length;
}

const namesIn = (directory: string): Promise<string[]> =>
  readdir(directory).catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT' || error.code === 'ENOTDIR') return [];
    throw error;
  });

function addEntry(writes: LoggedWrite[], entry: Fields, applied: number): void {
  const index = Number(numberIn(entry, 3));
  // A new leader's entry replaces the log from its index on.
  while ((writes.at(-1)?.index ?? -1) >= index) writes.pop();
  if (index <= applied || numberIn(entry, 1) !== 0n) return;
  const request = messageIn(entry, 4);
  if (!request.has(HEADER)) return;
  if (WRITES.some((field) => request.has(field))) writes.push({ index });
  else if (request.has(LEASE_GRANT)) {
    writes.push({ index, lease: { id: numberIn(messageIn(request, LEASE_GRANT), 2), exists: true } });
  } else if (request.has(LEASE_REVOKE)) {
    writes.push({ index, lease: { id: numberIn(messageIn(request, LEASE_REVOKE), 1), exists: false } });
  }
}

function* entriesOf(bytes: Buffer): Iterable<Fields> {
  for (let at = 0; at < bytes.length;) {
    const length = bytes.readUIntLE(at, 6);
    if (length === 0) return;
    const record = fieldsOf(sliceOf(bytes, at + 8, length));
    if (numberIn(record, 1) === ENTRY_RECORD) yield messageIn(record, 3);
    at += 8 + length + (bytes.readUInt8(at + 7) & 7);
  }
}

function sliceOf(bytes: Buffer, at: number, length: number): Buffer {
  if (at + length > bytes.length) throw new RangeError('a length reaches beyond the end');
  return bytes.subarray(at, at + length);
}

/** The fields of a protobuf message. Throws a RangeError if it is malformed. */
function fieldsOf(bytes: Buffer): Fields {
  const reader = new FieldReader();
  reader.begin(bytes, 0, bytes.length);
  const fields = reader.rest();
  if (!reader.isWhole) throw new RangeError('a message is malformed');
  return fields;
}

function numberIn(fields: Fields, field: number): bigint {
  const value = fields.get(field);
  return typeof value === 'bigint' ? value : 0n;
}

function messageIn(fields: Fields, field: number): Fields {
  const value = fields.get(field);
  return typeof value === 'object' ? fieldsOf(value) : new Map();
}
