/**
 * Finds the writes in etcd's write-ahead log that its database file may lack. etcd commits the database lazily, so
 * after a crash the last acknowledged writes are in the log only.
 *
 *     file    <sequence:16 hex>-<first index:16 hex>.wal: frames, then zeros
 *     frame   length:7, little-endian | 0, or 0x80 + bytes of padding | Record | padding
 *     Record  may hold an Entry, which may hold a request (etcd-file/messages.ts)
 */
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { DamagedError } from '../errors.js';
import { decode, idOf, type Messages, numberOf } from '../etcd-file/messages.js';

const ENTRY_RECORD = 2;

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

function addEntry(writes: LoggedWrite[], entry: Messages['WalEntry'], applied: number): void {
  const index = numberOf(entry.index);
  // A new leader's entry replaces the log from its index on.
  while ((writes.at(-1)?.index ?? -1) >= index) writes.pop();
  if (index <= applied || entry.type !== 0) return;
  const { header, write, grant, revoke } = decode('WalRequest', entry.data) ?? damaged();
  // Requests of the v2 store have no header.
  if (header === null) return;
  const lease = grant ?? revoke;
  if (write !== undefined) writes.push({ index });
  else if (lease !== null) writes.push({ index, lease: { id: idOf(lease.id), exists: grant !== null } });
}

function* entriesOf(bytes: Buffer): Iterable<Messages['WalEntry']> {
  for (let at = 0; at < bytes.length;) {
    const length = bytes.readUIntLE(at, 6);
    if (length === 0) return;
    const end = at + 8 + length;
    if (end > bytes.length) damaged();
    const record = decode('WalRecord', bytes.subarray(at + 8, end)) ?? damaged();
    if (record.type === ENTRY_RECORD) yield decode('WalEntry', record.data) ?? damaged();
    at = end + (bytes.readUInt8(at + 7) & 7);
  }
}

function damaged(): never {
  throw new RangeError('a frame is torn or malformed');
}
