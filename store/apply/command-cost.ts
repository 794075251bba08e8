/**
 * Estimates what applying a command would cost, before it is logged: afterwards every member has to pay, and again at
 * each start. It takes the sums that the key index keeps, and reads no key. Both branches of a transaction count.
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
import { QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { workOfBytes } from '../../common/base/time-slices.js';
import { isKeyOperation, sortedPutKeys } from '../../common/api/transactions.js';
import type { KeyRange } from '../../common/api/watch-types.js';
import { needsLastRows, rowsWanted } from '../read/range.js';
import { keyRange } from '../state/key-index.js';
import { toLatin1 } from '../rows/bytes.js';
import type { StoreState } from '../state/store-state.js';

const MiB = 1024 * 1024;
/** Finding the ends of a range takes as long as looking at this many keys. */
const RANGE_WORK = 50;

/** The error for a command that would cost too much, or null. */
export function errorInCost(state: StoreState, operation: CommandBody): QuorateError | null {
  if (!isKeyOperation(operation)) return null;
  const estimate = new Estimate(state, 'txn' in operation ? operation.txn : null);
  estimate.add(operation);
  return estimate.error();
}

class Estimate {
  /** Keys looked at, deleted ones included. */
  #work = 0;
  /** Of the keys that are deleted or read. */
  #memory_bytes = 0;
  /** Keys that earlier operations delete: later ranges pass over them. */
  #deleted = 0;
  #kept_values = 0;
  #fullLease: bigint | null = null;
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
  }

  /** A lease's end cannot be refused, so the put that would make it too costly is refused instead. */
  #addPut({ key, lease, ignore_value }: PutRequest): void {
    if (ignore_value) this.#kept_values++;
    if (lease === 0n) return;
    const { leases, memory_bytes_max } = this.state;
    const bytes = leases.countOf(lease) * limits.key_memory_bytes;
    if (bytes >= memory_bytes_max && leases.leaseOf(toLatin1(key)) !== lease) this.#fullLease = lease;
  }

  #addRead(range: RangeRequest): void {
    const rows_max = needsLastRows(range) ? range.limit : rowsWanted(range);
    this.#addRange(range, rows_max, 1);
    // Its count at an earlier revision may look at every key.
    if (range.revision > 0 && rows_max < Infinity) this.#addRange(range, Infinity, 0);
  }

  /** `held`: how often each key is kept in memory. Returns how many keys it finds. */
  #addRange(range: KeyRange, rows_max: number, held: number): number {
    if (range.range_end.length === 0 || this.#work > limits.write_keys_max) return 0;
    const { from, to } = keyRange(range.key, range.range_end);
    const { keys, alive, bytes } = this.state.index.measure(from, to);
    const puts = this.#putsIn(range);
    const rows = Math.min(alive + puts, rows_max);
    const visited = Math.min(keys, rows + keys - alive + this.#deleted) + puts;
    const key_bytes = keys === 0 ? 0 : bytes / keys;
    this.#work += RANGE_WORK + visited * (1 + workOfBytes(key_bytes));
    this.#memory_bytes += held * rows * (limits.key_memory_bytes + key_bytes);
    return rows;
  }

  #putsIn({ key, range_end }: KeyRange): number {
    this.#puts ??= this.txn === null ? [] : sortedPutKeys(this.txn);
    const puts = this.#puts;
    return Math.max(0, (isNul(range_end) ? puts.length : countBelow(puts, range_end)) - countBelow(puts, key));
  }

  error(): QuorateError | null {
    const { memory_bytes_max, flushed } = this.state;
    // The sizes of values are not known without reading them.
    const kept_bytes = Math.min(this.#kept_values * limits.request_bytes_max, flushed.record_bytes);
    const most = `${Math.round(memory_bytes_max / MiB)} MiB of memory`;
    if (this.#work > limits.write_keys_max) {
      return tooCostly(`look at more than ${limits.write_keys_max} keys; use fewer or narrower ranges, or compact`);
    }
    if (this.#memory_bytes > memory_bytes_max) {
      return tooCostly(`take more than ${most} for the keys in its ranges; delete or read fewer at once`);
    }
    if (kept_bytes > memory_bytes_max) {
      return tooCostly(`risk taking more than ${most} to keep old values; use fewer puts with ignore_value`);
    }
    if (this.#fullLease === null) return null;
    const lease = this.#fullLease.toString(16);
    return tooCostly(`attach a key to lease ${lease}, which would then need over ${most} to revoke; use more leases`);
  }
}

const tooCostly = (what: string): QuorateError =>
  new QuorateError('ResourceExhausted', `quorate: nothing was changed, because the write would ${what}`);
