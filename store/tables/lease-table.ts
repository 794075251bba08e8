/**
 * The leases as applied: each with its TTL, its last checkpoint and its attached keys (B-51).
 *
 *     l <id:8>                  lease: ttl:8 | remaining:8
 *     a <id:8> <key>            attachment: that key is attached to that lease
 */
import SortedBTree from 'sorted-btree';
import type { Lease } from '../../common/api/leases.js';
import { compareNames } from '../../common/api/ranges.js';
import { invariant } from '../../common/base/invariant.js';
import { asBuffer, fromLatin1, readLatin1 } from '../rows/bytes.js';
import { attachmentPrefix, leaseKey, leasePrefix, prefixRange } from '../rows/keys.js';
import type { LeaseChange } from '../ports.js';
import type { Engine, EnginePair, EngineWrite } from '../engine/ports.js';
import { PAGE_BYTES, type Pages, type ReplicatedTable, ROW_BYTES, type TableFlush } from './replicated-table.js';
import { LockIndex } from './lock-index.js';

/** A key that went from one lease to another; 0 is none. */
export interface Move {
  readonly from: bigint;
  readonly to: bigint;
}

// The package is CommonJS: its class is the `default` of what Node gives as default.
const BTree = SortedBTree.default;
type Tree<Key, Value> = InstanceType<typeof BTree<Key, Value>>;

const SLICE_KEYS = 1_000;

function* slicesOf(keys: Iterable<string>): Iterable<readonly string[]> {
  let slice: string[] = [];
  for (const key of keys) {
    slice.push(key);
    if (slice.length < SLICE_KEYS) continue;
    yield slice;
    slice = [];
  }
  if (slice.length > 0) yield slice;
}

export class LeaseTable implements ReplicatedTable {
  /** Those of the entry that is being applied. */
  changes: LeaseChange[] = [];
  /** The number of leases in the engine. */
  flushed_size = 0;
  readonly #unflushed: { readonly index: number; readonly changes: readonly LeaseChange[] }[] = [];
  readonly #leases = new Map<bigint, Lease>();
  readonly #byKey = new Map<string, bigint>();
  /** Kept sorted: sorting a large lease's keys on demand would block the event loop. */
  readonly #byLease = new Map<bigint, Tree<string, undefined>>();
  #key_bytes = 0;
  readonly locks: LockIndex;

  constructor(now_ms = () => 0) {
    this.locks = new LockIndex(now_ms);
  }

  readonly get = (id: bigint): Lease | undefined => this.#leases.get(id);
  readonly all = (): Iterable<Lease> => this.#leases.values();
  /** 0 for none. */
  readonly leaseOf = (key: string): bigint => (this.#byKey.size === 0 ? 0n : (this.#byKey.get(key) ?? 0n));
  /** In order, in slices, as they are at the call: a clone shares its nodes until one of the two is changed. */
  readonly keysOf = (id: bigint) => slicesOf(this.#byLease.get(id)?.clone().keys() ?? []);
  readonly countOf = (id: bigint): number => this.#byLease.get(id)?.size ?? 0;
  readonly keyFrom = (id: bigint, from: string): string | undefined =>
    this.#byLease.get(id)?.getPairOrNextHigher(from)?.[0];
  /** The bytes of all attached keys, with `overhead` for each. */
  readonly attachedBytes = (overhead: number): number => this.#key_bytes + this.#byKey.size * overhead;

  get size(): number {
    return this.#leases.size;
  }

  get bytes(): number {
    return this.size * (LEASE_BYTES + ROW_BYTES) + this.attachedBytes(ROW_BYTES);
  }

  /** Makes, changes or ends a lease. */
  set(id: bigint, after: Lease | null): void {
    this.changes.push({ id, before: this.get(id) ?? null, after });
    if (after === null) this.#leases.delete(id);
    else this.#leases.set(id, after);
  }

  /** The attachment is flushed with the key's change (`moveWrites`), because one command may move very many. */
  move(key: string, to: bigint, is_loaded = false): void {
    const from = this.#byKey.get(key);
    if (from !== undefined) {
      this.#key_bytes -= key.length;
      const keys = this.#byLease.get(from);
      keys?.delete(key);
      if (keys?.size === 0) this.#byLease.delete(from);
      if (to === 0n) this.locks.detach(key, from);
    }
    if (to === 0n) {
      this.#byKey.delete(key);
      return;
    }
    this.#key_bytes += key.length;
    this.#byKey.set(key, to);
    this.locks.attach(key, to, this.get(to)?.ttl_ms, is_loaded);
    const keys = this.#byLease.get(to);
    if (keys === undefined) this.#byLease.set(to, new BTree([[key, undefined]], compareNames));
    else keys.set(key, undefined);
  }

  async load(engine: Engine): Promise<void> {
    for await (const rows of engine.iterate(...prefixRange(leasePrefix), PAGE_BYTES)) {
      for (const lease of rows.map(decodeLease)) this.#leases.set(lease.id, lease);
    }
    this.flushed_size = this.size;
    for await (const rows of engine.iterate(...prefixRange(attachmentPrefix), PAGE_BYTES)) {
      for (const [key] of rows) this.move(readLatin1(key, 9, key.length), asBuffer(key).readBigInt64BE(1), true);
    }
  }

  commit(index: number): void {
    if (this.changes.length > 0) this.#unflushed.push({ index, changes: this.changes });
    this.changes = [];
  }

  flush(index: number): TableFlush {
    const entries = this.#unflushed.splice(0, this.#unflushed.findLastIndex((each) => each.index <= index) + 1);
    const changes = entries.flatMap((each) => each.changes);
    const growth = changes.reduce((sum, { before, after }) => sum + Number(!before) - Number(!after), 0);
    const done = (): void => {
      this.flushed_size += growth;
    };
    return { writes: changes.map(leaseWrite), done };
  }

  hashed(engine: Engine): readonly Pages[] {
    return [engine.iterate(...prefixRange(leasePrefix)), engine.iterate(...prefixRange(attachmentPrefix))];
  }
}

const LEASE_BYTES = 16;
/** An engine may take an empty value for none. */
const ATTACHED = Buffer.from([1]);

const attachmentKey = (id: bigint, key: string): Buffer =>
  Buffer.concat([leaseKey(attachmentPrefix, id), fromLatin1(key)]);

function leaseWrite({ id, after }: LeaseChange): EngineWrite {
  const key = leaseKey(leasePrefix, id);
  if (after === null) return { type: 'delete', key };
  const value = Buffer.allocUnsafe(LEASE_BYTES);
  value.writeBigUInt64BE(BigInt(after.ttl_ms), 0);
  value.writeBigUInt64BE(BigInt(after.remaining_ms), 8);
  return { type: 'put', key, value };
}

export function* moveWrites(key: string, { from, to }: Move): Iterable<EngineWrite> {
  if (from !== 0n) yield { type: 'delete', key: attachmentKey(from, key) };
  if (to !== 0n) yield { type: 'put', key: attachmentKey(to, key), value: ATTACHED };
}

function decodeLease([key, row]: EnginePair): Lease {
  invariant(key.length === 9 && row.length === LEASE_BYTES, 'a stored lease is an id and two numbers', {
    key: key.length,
    row: row.length,
  });
  const id = new DataView(key.buffer, key.byteOffset);
  const numbers = new DataView(row.buffer, row.byteOffset);
  return {
    id: id.getBigInt64(1),
    ttl_ms: Number(numbers.getBigUint64(0)),
    remaining_ms: Number(numbers.getBigUint64(8)),
  };
}
