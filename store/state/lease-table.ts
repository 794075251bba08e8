/**
 * The leases as applied: each with its TTL, its last checkpoint and its attached keys (B-51).
 *
 *     l <id:8>                  lease: ttl:8 | remaining:8
 *     a <id:8> <key>            attachment: that key is attached to that lease
 */
import SortedBTree from 'sorted-btree';
import type { Lease } from '../../machines/common/api/leases.js';
import { invariant } from '../../machines/common/base/invariant.js';
import { attachmentPrefix, fromLatin1, leaseKey, leasePrefix, prefixRange } from './keys.js';
import type { LeaseChange } from '../ports.js';
import type { Engine, EngineWrite } from '../engine/ports.js';

/** A key that went from one lease to another; 0 is none. */
export interface Move {
  readonly from: bigint;
  readonly to: bigint;
}

export interface LeaseTable {
  get(id: bigint): Lease | undefined;
  /** 0 for none. */
  leaseOf(key: string): bigint;
  /** In order, in slices, as they are at the call. */
  keysOf(id: bigint): Iterable<readonly string[]>;
  countOf(id: bigint): number;
  all(): Iterable<Lease>;
  readonly size: number;
  /** The bytes of all attached keys, with `overhead` for each. */
  attachedBytes(overhead: number): number;
  set(id: bigint, lease: Lease | null): void;
  move(key: string, to: bigint): void;
}

// The package is CommonJS: its class is the `default` of what Node gives as default.
const BTree = SortedBTree.default;
type Tree<Key, Value> = InstanceType<typeof BTree<Key, Value>>;
const order = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0);

const SLICE_KEYS = 1_000;

function* slicesOf(keys: Iterable<string>): Iterable<readonly string[]> {
  let slice: string[] = [];
  for (const key of keys) {
    if (slice.push(key) < SLICE_KEYS) continue;
    yield slice;
    slice = [];
  }
  if (slice.length > 0) yield slice;
}

function makeLeaseTable(): LeaseTable {
  const leases = new Map<bigint, Lease>();
  const byKey = new Map<string, bigint>();
  /** Kept sorted: sorting a large lease's keys on demand would block the event loop. */
  const byLease = new Map<bigint, Tree<string, undefined>>();
  let key_bytes = 0;
  return {
    get: (id) => leases.get(id),
    leaseOf: (key) => (byKey.size === 0 ? 0n : (byKey.get(key) ?? 0n)),
    // A clone shares its nodes until one of the two is changed.
    keysOf: (id) => slicesOf(byLease.get(id)?.clone().keys() ?? []),
    countOf: (id) => byLease.get(id)?.size ?? 0,
    all: () => leases.values(),
    get size() {
      return leases.size;
    },
    attachedBytes: (overhead) => key_bytes + byKey.size * overhead,
    set(id, lease) {
      if (lease === null) leases.delete(id);
      else leases.set(id, lease);
    },
    move(key, to) {
      const from = byKey.get(key);
      if (from !== undefined) {
        key_bytes -= key.length;
        const keys = byLease.get(from);
        keys?.delete(key);
        if (keys?.size === 0) byLease.delete(from);
      }
      if (to === 0n) {
        byKey.delete(key);
        return;
      }
      key_bytes += key.length;
      byKey.set(key, to);
      const keys = byLease.get(to);
      if (keys === undefined) byLease.set(to, new BTree([[key, undefined]], order));
      else keys.set(key, undefined);
    },
  };
}

const ROW_BYTES = 16;
/** An engine may take an empty value for none. */
const ATTACHED = Buffer.from([1]);

const attachmentKey = (id: bigint, key: string): Buffer =>
  Buffer.concat([leaseKey(attachmentPrefix, id), fromLatin1(key)]);

export function leaseWrite({ id, after }: LeaseChange): EngineWrite {
  const key = leaseKey(leasePrefix, id);
  if (after === null) return { type: 'delete', key };
  const value = Buffer.allocUnsafe(ROW_BYTES);
  value.writeBigUInt64BE(BigInt(after.ttl_ms), 0);
  value.writeBigUInt64BE(BigInt(after.remaining_ms), 8);
  return { type: 'put', key, value };
}

export function* moveWrites(key: string, { from, to }: Move): Iterable<EngineWrite> {
  if (from !== 0n) yield { type: 'delete', key: attachmentKey(from, key) };
  if (to !== 0n) yield { type: 'put', key: attachmentKey(to, key), value: ATTACHED };
}

export async function loadLeases(engine: Engine, page_bytes: number): Promise<LeaseTable> {
  const table = makeLeaseTable();
  for await (const rows of engine.iterate(...prefixRange(leasePrefix), page_bytes)) {
    for (const [key, row] of rows) {
      const lease = decodeLease(key, row);
      table.set(lease.id, lease);
    }
  }
  for await (const rows of engine.iterate(...prefixRange(attachmentPrefix), page_bytes)) {
    for (const [key] of rows) {
      const bytes = Buffer.from(key.buffer, key.byteOffset, key.byteLength);
      table.move(bytes.toString('latin1', 9), bytes.readBigInt64BE(1));
    }
  }
  return table;
}

function decodeLease(key: Uint8Array, row: Uint8Array): Lease {
  invariant(key.length === 9 && row.length === ROW_BYTES, 'a stored lease is an id and two numbers', {
    key: key.length,
    row: row.length,
  });
  const [id, numbers] = [new DataView(key.buffer, key.byteOffset), new DataView(row.buffer, row.byteOffset)];
  return {
    id: id.getBigInt64(1),
    ttl_ms: Number(numbers.getBigUint64(0)),
    remaining_ms: Number(numbers.getBigUint64(8)),
  };
}
