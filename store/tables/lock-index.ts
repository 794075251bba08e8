/**
 * Indexes the locks by name, so that listing them reads no other keys, and records when their keys came and went. It is
 * neither stored nor replicated. [safety] No command may read it, because its times differ between members.
 */
import SortedBTree from 'sorted-btree';
import { readLockKey, type SeenQueue } from '../../common/api/lock-keys.js';
import { WAITING_TTL_MS } from '../../common/operations/lock-queue.js';

interface Queue extends SeenQueue {
  readonly keys: Map<string, { readonly queued_ms: number; readonly is_loaded: boolean }>;
  passed_ms: number;
}

export class LockIndex {
  readonly #queues = new SortedBTree.default<string, Queue>();
  /** The number of keys in all queues. */
  keys = 0;

  constructor(private readonly now_ms: () => number) {}

  /** In the order of the names. The index may change between two steps. */
  *below(prefix: string): Iterable<readonly [name: string, queue: SeenQueue]> {
    let pair = this.#queues.getPairOrNextHigher(prefix);
    for (; pair?.[0].startsWith(prefix); pair = this.#queues.nextHigherPair(pair[0])) yield pair;
  }

  /** A key that moves to another lease keeps its place. */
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
