/**
 * The leases of the replicated state, in memory: each with its TTL, its attached keys (B-51), and its last
 * *checkpoint*, the remaining time that a leader has logged for it. No lease expires here: the leader times them
 * (actors/lease-ticker). `LockIndex` lists the attached keys that belong to locks.
 *
 * A flush writes the changes to the engine as two kinds of rows:
 *
 *     l <id:8>                  lease: ttl:8 | remaining:8
 *     a <id:8> <key>            attachment: that key is attached to that lease
 */
import SortedBTree from 'sorted-btree';
import type { Lease } from '../../common/api/leases.js';
import { readLockKey, type SeenQueue } from '../../common/api/lock-keys.js';
import { memoryCosts } from '../../common/api/memory.js';
import { compareNames } from '../../common/api/ranges.js';
import { invariant } from '../../common/base/invariant.js';
import { WAITING_TTL_MS } from '../../common/operations/lock-transactions.js';
import { sliceSizes } from '../../common/slice-sizes.js';
import type { Engine, EnginePair, EngineWrite } from '../engine/ports.js';
import type { LeaseChange } from '../ports.js';
import { asBuffer, fromLatin1, readLatin1 } from '../rows/bytes.js';
import { attachmentPrefix, leaseKey, leasePrefix, prefixRange } from '../rows/keys.js';
import { PAGE_BYTES, type Pages, type ReplicatedTable, ROW_BYTES, type TableFlush } from './replicated-table.js';

/** A key's move from one lease to another; 0 means no lease. */
export interface Move {
  readonly from: bigint;
  readonly to: bigint;
}

// The package is CommonJS, so its class is the `default` property of Node's default import.
const BTree = SortedBTree.default;
type SortedKeys = InstanceType<typeof BTree<string, undefined>>;

function* slicesOf(keys: Iterable<string>): Iterable<readonly string[]> {
  let slice: string[] = [];
  for (const key of keys) {
    slice.push(key);
    if (slice.length < sliceSizes.lease_keys) continue;
    yield slice;
    slice = [];
  }
  if (slice.length > 0) yield slice;
}

export class LeaseTable implements ReplicatedTable {
  /** The lease changes of the entry that is being applied. */
  changes: LeaseChange[] = [];
  /** The number of leases in the engine. */
  flushed_size = 0;
  readonly #unflushed: { readonly index: number; readonly changes: readonly LeaseChange[] }[] = [];
  readonly #leases = new Map<bigint, Lease>();
  readonly #byKey = new Map<string, bigint>();
  /**
   * Most leases have one key, which needs no tree. Several are kept sorted: sorting a large lease's keys on demand
   * would block the event loop.
   */
  readonly #byLease = new Map<bigint, string | SortedKeys>();
  #trees = 0;
  #key_bytes = 0;
  readonly locks: LockIndex;

  constructor(now_ms = () => 0) {
    this.locks = new LockIndex(now_ms);
  }

  readonly get = (id: bigint): Lease | undefined => this.#leases.get(id);
  readonly all = (): Iterable<Lease> => this.#leases.values();
  /** 0 if the key has no lease. */
  readonly leaseOf = (key: string): bigint => (this.#byKey.size === 0 ? 0n : (this.#byKey.get(key) ?? 0n));

  /** The lease's keys at the time of the call, sorted and in slices. The clone is cheap: it copies on write. */
  keysOf(id: bigint): Iterable<readonly string[]> {
    const keys = this.#byLease.get(id);
    return typeof keys === 'string' ? [[keys]] : slicesOf(keys?.clone().keys() ?? []);
  }

  countOf(id: bigint): number {
    const keys = this.#byLease.get(id);
    return typeof keys === 'string' ? 1 : (keys?.size ?? 0);
  }

  keyFrom(id: bigint, from: string): string | undefined {
    const keys = this.#byLease.get(id);
    if (typeof keys === 'string') return keys >= from ? keys : undefined;
    return keys?.getPairOrNextHigher(from)?.[0];
  }

  get size(): number {
    return this.#leases.size;
  }

  get attached_keys(): number {
    return this.#byKey.size;
  }

  get bytes(): number {
    return this.size * (leaseLayout.bytes + ROW_BYTES) + this.#byKey.size * ROW_BYTES + this.#key_bytes;
  }

  get memory_bytes(): number {
    const { lease, attachment, sorted_keys, contender } = memoryCosts;
    const attached = this.#byKey.size * attachment + this.#key_bytes + this.#trees * sorted_keys;
    return this.size * lease + attached + this.locks.keys * contender;
  }

  /** Creates or updates a lease, or deletes it if `after` is null. */
  set(id: bigint, after: Lease | null): void {
    this.changes.push({ id, before: this.get(id) ?? null, after });
    if (after === null) this.#leases.delete(id);
    else this.#leases.set(id, after);
  }

  /** The attachment is flushed with the key's change (`moveWrites`), because one command may move very many keys. */
  move(key: string, to: bigint, is_loaded = false): void {
    const from = this.#byKey.get(key);
    if (from !== undefined) this.#detach(key, from);
    if (to === 0n) {
      this.#byKey.delete(key);
      if (from !== undefined) this.locks.detach(key, from);
      return;
    }
    const lease = this.get(to);
    // Equal bigints are separate objects, so all keys of a lease share the lease's id object to save memory.
    this.#attach(key, lease?.id ?? to);
    this.locks.attach(key, to, lease?.ttl_ms, is_loaded);
  }

  #attach(key: string, id: bigint): void {
    this.#key_bytes += key.length;
    this.#byKey.set(key, id);
    const keys = this.#byLease.get(id);
    if (keys === undefined) this.#byLease.set(id, key);
    else if (typeof keys === 'string') {
      const both = [keys, key].map((each): [string, undefined] => [each, undefined]);
      this.#byLease.set(id, new BTree(both, compareNames));
      this.#trees++;
    } else keys.set(key, undefined);
  }

  #detach(key: string, id: bigint): void {
    this.#key_bytes -= key.length;
    const keys = this.#byLease.get(id);
    if (typeof keys === 'object') {
      keys.delete(key);
      if (keys.size > 0) return;
      this.#trees--;
    }
    this.#byLease.delete(id);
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

export const leaseLayout = { ttlAt: 0, remainingAt: 8, bytes: 16 } as const;
/** Not empty, because an engine may treat an empty value as a missing row. */
const ATTACHED = Buffer.from([1]);

const attachmentKey = (id: bigint, key: string): Buffer =>
  Buffer.concat([leaseKey(attachmentPrefix, id), fromLatin1(key)]);

function leaseWrite({ id, after }: LeaseChange): EngineWrite {
  const key = leaseKey(leasePrefix, id);
  if (after === null) return { type: 'delete', key };
  const value = Buffer.allocUnsafe(leaseLayout.bytes);
  value.writeBigUInt64BE(BigInt(after.ttl_ms), leaseLayout.ttlAt);
  value.writeBigUInt64BE(BigInt(after.remaining_ms), leaseLayout.remainingAt);
  return { type: 'put', key, value };
}

export function* moveWrites(key: string, { from, to }: Move): Iterable<EngineWrite> {
  if (from !== 0n) yield { type: 'delete', key: attachmentKey(from, key) };
  if (to !== 0n) yield { type: 'put', key: attachmentKey(to, key), value: ATTACHED };
}

function decodeLease([key, row]: EnginePair): Lease {
  invariant(key.length === 9 && row.length === leaseLayout.bytes, 'a stored lease is an id and two numbers', {
    key: key.length,
    row: row.length,
  });
  const id = new DataView(key.buffer, key.byteOffset);
  const numbers = new DataView(row.buffer, row.byteOffset);
  return {
    id: id.getBigInt64(1),
    ttl_ms: Number(numbers.getBigUint64(leaseLayout.ttlAt)),
    remaining_ms: Number(numbers.getBigUint64(leaseLayout.remainingAt)),
  };
}

interface Queue extends SeenQueue {
  readonly keys: Map<string, { readonly queued_ms: number; readonly is_loaded: boolean }>;
  passed_ms: number;
}

/**
 * Indexes the locks by name, so that listing them reads no other keys, and records when their keys came and went. It is
 * neither stored nor replicated. [safety] No command may read it, because its times differ between members.
 */
class LockIndex {
  readonly #queues = new SortedBTree.default<string, Queue>();
  /** The number of keys in all queues. */
  keys = 0;

  constructor(private readonly now_ms: () => number) {}

  /** Yields the locks with a `NAME/` that begins with `prefix`, by name. The index may change between two steps. */
  *below(prefix: string): Iterable<readonly [name: string, queue: SeenQueue]> {
    const own = prefix.endsWith('/') ? this.#queues.get(prefix.slice(0, -1)) : undefined;
    if (own !== undefined) yield [prefix.slice(0, -1), own];
    let pair = this.#queues.getPairOrNextHigher(prefix);
    for (; pair?.[0].startsWith(prefix); pair = this.#queues.nextHigherPair(pair[0])) yield pair;
  }

  /** A key that moves to another lease keeps its position in the queue. */
  attach(key: string, lease: bigint, ttl_ms: number | undefined, is_loaded: boolean): void {
    const found = readLockKey(key, lease);
    if (found === undefined) return;
    let queue = this.#queues.get(found.name);
    if (queue === undefined) {
      if (!found.is_certain && ttl_ms !== WAITING_TTL_MS) return;
      queue = { keys: new Map(), passed_ms: this.now_ms() };
      this.#queues.set(found.name, queue);
    }
    if (queue.keys.has(key)) return;
    queue.keys.set(key, { queued_ms: this.now_ms(), is_loaded });
    this.keys++;
  }

  detach(key: string, lease: bigint): void {
    const found = this.#queues.size === 0 ? undefined : readLockKey(key, lease);
    const queue = found && this.#queues.get(found.name);
    if (found === undefined || queue === undefined) return;
    const mayHaveHeld = queue.keys.get(key)?.is_loaded !== false || queue.keys.keys().next().value === key;
    if (mayHaveHeld) queue.passed_ms = this.now_ms();
    const wasQueued = queue.keys.delete(key);
    if (wasQueued) this.keys--;
    if (queue.keys.size === 0) this.#queues.delete(found.name);
  }
}
