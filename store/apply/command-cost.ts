/**
 * Estimates the cost of applying a command before it is logged. Once it is logged, every member must pay that cost, and
 * again on each replay. The estimate uses the key index's sums and reads no key. It counts both branches of a txn.
 */
import { countBelow, isNul } from '../../common/base/bytes.js';
import type {
  DeleteRequest,
  PutRequest,
  RangeRequest,
  TxnOperation,
  TxnRequest,
} from '../../common/api/store-types.js';
import type { CommandBody } from '../../common/operations/commands.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { workOfBytes } from '../../common/base/time-slices.js';
import { deletesRange, isKeyOperation, sortedPutKeys } from '../../common/api/transactions.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { needsLastRows, rowsWanted } from '../read/range.js';
import { keyRange } from '../state/key-index.js';
import { toLatin1 } from '../rows/bytes.js';
import type { StoreState } from '../state/store-state.js';
import { requestMemory } from '../state/usage.js';

const MiB = 1024 * 1024;
/** Finding the ends of a range takes as long as looking at this many keys. */
const RANGE_WORK = 50;

/**
 * The error for a command that would cost too much, or null. The key index lacks the puts that are not flushed yet. If
 * those puts could change the result, the error is retryable.
 */
export function errorInCost(state: StoreState, operation: CommandBody, unapplied_puts = 0): QuorateError | null {
  if (!isKeyOperation(operation)) return null;
  const estimate = new Estimate(state, 'txn' in operation ? operation.txn : null);
  estimate.add(operation);
  const mayGrowTooLarge = estimate.spare_keys < unapplied_puts + state.overlay.created_keys;
  return estimate.error() ?? (mayGrowTooLarge ? errorOf('RequestTooManyRequests') : null);
}

class Estimate {
  /** The number of keys that the command would visit, including deleted keys. */
  #work = 0;
  /** The memory for the keys that the command would delete or read. */
  #memory_bytes = 0;
  /** The keys that earlier operations delete. Later ranges still have to visit them. */
  #deleted = 0;
  /** The number of puts with `ignore_value`. Each of them loads the key's old value. */
  #kept_values = 0;
  #deletesRange = false;
  /** The largest of the leases to which the command attaches keys. */
  #largestLease: { readonly id: bigint; readonly keys: number } | null = null;
  #puts: readonly Uint8Array[] | null = null;

  constructor(
    private readonly state: StoreState,
    private readonly txn: TxnRequest | null,
  ) {}

  add(operation: TxnOperation): void {
    if ('put' in operation) return this.#addPut(operation.put);
    if ('range' in operation) return this.#addRead(operation.range);
    if ('delete' in operation) return this.#addDelete(operation.delete);
    const { compare, success, failure } = operation.txn;
    for (const each of compare) this.#addRange(each, Infinity, 0);
    for (const each of [...success, ...failure]) this.add(each);
  }

  #addDelete(request: DeleteRequest): void {
    const deleted = this.#addRange(request, Infinity, request.prev_kv ? 2 : 1);
    this.#deleted += deleted;
    this.#deletesRange ||= deletesRange({ delete: request });
  }

  /** A lease's expiry cannot be rejected, so the put that would make it too costly is rejected instead. */
  #addPut({ key, lease, ignore_value }: PutRequest): void {
    if (ignore_value) this.#kept_values++;
    if (lease === 0n) return;
    const { leases } = this.state;
    const keys = leases.countOf(lease);
    if (keys < (this.#largestLease?.keys ?? 0) || leases.leaseOf(toLatin1(key)) === lease) return;
    this.#largestLease = { id: lease, keys };
  }

  #addRead(range: RangeRequest): void {
    const rows_max = needsLastRows(range) ? range.limit : rowsWanted(range);
    this.#addRange(range, rows_max, 1);
    // Counting the range at an earlier revision may visit every key.
    if (range.revision > 0 && rows_max < Infinity) this.#addRange(range, Infinity, 0);
  }

  /** Returns the number of keys that the range finds. `held` is the number of copies of each key in memory. */
  #addRange(range: KeyRange, rows_max: number, held: number): number {
    // A single key costs too little to count. Beyond the limit, the command is rejected anyway.
    if (range.range_end.length === 0 || this.#work > limits.write_keys_max) return 0;
    const { from, to } = keyRange(range.key, range.range_end);
    const { keys, alive, bytes } = this.state.index.measure(from, to);
    const puts = this.#putsIn(range);
    const rows = Math.min(alive + puts, rows_max);
    // A scan passes the rows that it returns and, at worst, every deleted key of the range.
    const dead = keys - alive + this.#deleted;
    const visited = Math.min(keys, rows + dead) + puts;
    const key_bytes = keys === 0 ? 0 : bytes / keys;
    this.#work += RANGE_WORK + visited * (1 + workOfBytes(key_bytes));
    this.#memory_bytes += held * rows * (limits.key_memory_bytes + key_bytes);
    return rows;
  }

  /** How many of the transaction's own puts fall into this range. */
  #putsIn({ key, range_end }: KeyRange): number {
    this.#puts ??= this.txn === null ? [] : sortedPutKeys(this.txn);
    const puts = this.#puts;
    return Math.max(0, (isNul(range_end) ? puts.length : countBelow(puts, range_end)) - countBelow(puts, key));
  }

  /** How many more keys its deletes could find, or its leases could hold, before it exceeds a memory limit. */
  get spare_keys(): number {
    const spare_bytes = this.#deletesRange ? requestMemory(this.state) - this.#memory_bytes : Infinity;
    return Math.min(spare_bytes / limits.key_memory_bytes, this.#spareLeaseKeys());
  }

  #spareLeaseKeys(): number {
    if (this.#largestLease === null) return Infinity;
    return revocationMemory(this.state) / limits.key_memory_bytes - this.#largestLease.keys;
  }

  error(): QuorateError | null {
    const { flushed } = this.state;
    const memory_bytes_max = requestMemory(this.state);
    // The sizes of values are not known without reading them.
    const kept_bytes = Math.min(this.#kept_values * limits.request_bytes_max, flushed.record_bytes);
    const most = memoryText(memory_bytes_max);
    if (this.#work > limits.write_keys_max) {
      return tooCostly(`look at more than ${limits.write_keys_max} keys; use fewer or narrower ranges, or compact`);
    }
    if (this.#memory_bytes > memory_bytes_max) {
      return tooCostly(`take more than ${most} for the keys in its ranges; delete or read fewer at once`);
    }
    if (kept_bytes > memory_bytes_max) {
      return tooCostly(`risk taking more than ${most} to keep old values; use fewer puts with ignore_value`);
    }
    if (this.#largestLease === null || this.#spareLeaseKeys() > 0) return null;
    const lease = this.#largestLease.id.toString(16);
    const need = memoryText(revocationMemory(this.state));
    return tooCostly(`attach a key to lease ${lease}, which would then need over ${need} to revoke; use more leases`);
  }
}

/** A lease may expire when the memory for data is full, so its revocation cannot borrow from that memory. */
const revocationMemory = (state: StoreState): number => Math.min(state.memory_limit, limits.request_memory_bytes_max);

const memoryText = (bytes: number): string => `${Math.round(bytes / MiB)} MiB of memory`;

const tooCostly = (what: string): QuorateError =>
  new QuorateError('ResourceExhausted', `quorate: nothing was changed, because the write would ${what}`);
