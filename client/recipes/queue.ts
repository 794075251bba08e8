/** Queues in etcd's key schemes: each item is taken once, by one of many consumers. */
import { badRequest } from '../../common/api/errors.js';
import { checkClient } from '../arguments/kinds.js';
import { optionsOf } from '../arguments/options.js';
import { clockOf } from '../clock.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client, GetOptions, GetResponse, KeyValue } from '../types.js';
import { firstMatch, kvsOf, textOf } from './reads.js';
import { shutdownOf } from './shutdown.js';
import { putUnique } from './unique-key.js';
import { awaitPut } from './wait-for-event.js';
import { retryAcrossRestores, WAIT_OPTIONS, type WaitOptions, withinLimits, withTimeout } from '../connection/wait.js';
import { compareBytes, concatBytes, NUL } from '../../common/base/bytes.js';

/** The consumer's side of a queue. */
interface Dequeuing {
  /**
   * Removes and returns the first item, and waits if there is none. Every key below `prefix/` is an item.
   * After an error with `maybe_applied`, an item may have been removed: work that must not be lost needs a key of its
   * own beside the queue.
   */
  dequeue(options?: WaitOptions): Promise<Uint8Array>;
}

/** First in, first out. */
export interface Queue extends Dequeuing {
  /** Adds an item at the end. */
  enqueue(value: Bytes, options?: CallOptions): Promise<void>;
}

/** Lowest priority number first; among equals first in, first out. */
export interface PriorityQueue extends Dequeuing {
  /** `priority` is a whole number from 0 to 65,535. */
  enqueue(value: Bytes, priority: number, options?: CallOptions): Promise<void>;
}

/** How many of a long queue's oldest items `OldestItemReader` finds with one sorted read. */
const FRONT_ITEMS = 128;
const PRIORITY_MAX = 65_535;
/** No queue counts this far, so a key with a higher number is another program's. */
const NUMBER_MAX = 1e15;

/** A queue under `prefix`. */
export function createQueue(client: Client, prefix: string): Queue {
  checkClient('createQueue', client, prefix);
  const reader = new OldestItemReader(client, `${prefix}/`);
  const readFirst: ReadFirst = (signal) => reader.read(signal);
  return {
    enqueue: async (value, options) => {
      await putUnique(client, prefix, value, options);
    },
    dequeue: (options = {}) => dequeue(client, prefix, readFirst, options),
  };
}

/** A priority queue under `prefix`. */
export function createPriorityQueue(client: Client, prefix: string): PriorityQueue {
  checkClient('createPriorityQueue', client, prefix);
  const readFirst: ReadFirst = (signal) => client.kv.get(`${prefix}/`, { prefix: true, limit: 1, signal });
  return {
    enqueue: async (value, priority, options) => {
      if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX) {
        throw badRequest(`client: the priority is ${priority}; it must be a whole number from 0 to ${PRIORITY_MAX}`);
      }
      await withinLimits(
        client,
        () => putNext(client, `${prefix}/${String(priority).padStart(5, '0')}`, value, options),
        options,
      );
    },
    dequeue: (options = {}) => dequeue(client, prefix, readFirst, options),
  };
}

/** Reads the item that is to be taken next. No item means that the queue is empty. */
type ReadFirst = (signal: AbortSignal) => Promise<GetResponse>;

/** The range of keys that holds the oldest items of a long queue. Items that come later have higher revisions. */
interface Front {
  readonly clusterId: bigint;
  readonly key: Uint8Array;
  readonly range: Pick<GetOptions, 'rangeEnd' | 'maxModRevision'>;
}

const OLDEST_FIRST: GetOptions = { sortTarget: 'mod', sortOrder: 'ascend', limit: 1 };

const isLong = ({ count }: GetResponse): boolean => count > 2 * FRONT_ITEMS;

/**
 * Reads a queue's oldest item. To find it, a member sorts every key of the range, which is slow for a long queue. So
 * such a queue is sorted once for its FRONT_ITEMS oldest items, its *front*. Until those are taken, only their range is
 * read.
 */
class OldestItemReader {
  readonly #client: Client;
  readonly #prefix: string;
  #isLong = false;
  #front: Front | undefined;

  constructor(client: Client, prefix: string) {
    this.#client = client;
    this.#prefix = prefix;
  }

  async read(signal: AbortSignal): Promise<GetResponse> {
    for (;;) {
      if (this.#front !== undefined) {
        const first = await this.#readFromFront(this.#front, signal);
        if (first !== undefined) return first;
      } else if (this.#isLong) {
        await this.#findFront(signal);
      } else {
        const first = await this.#client.kv.get(this.#prefix, { ...OLDEST_FIRST, prefix: true, signal });
        this.#isLong = isLong(first);
        return first;
      }
    }
  }

  /** Undefined if the front is used up, or belongs to a cluster that was replaced. */
  async #readFromFront(front: Front, signal: AbortSignal): Promise<GetResponse | undefined> {
    const first = await this.#client.kv.get(front.key, { ...OLDEST_FIRST, ...front.range, signal });
    if (first.kvs.length > 0 && first.header.clusterId === front.clusterId) return first;
    // A concurrent read may have found the next front already.
    if (this.#front === front) this.#front = undefined;
    return undefined;
  }

  async #findFront(signal: AbortSignal): Promise<void> {
    const options = { ...OLDEST_FIRST, prefix: true, keysOnly: true, limit: FRONT_ITEMS, signal };
    const items = await this.#client.kv.get(this.#prefix, options);
    this.#isLong = isLong(items);
    this.#front = frontOf(items);
  }
}

function frontOf({ header, kvs }: GetResponse): Front | undefined {
  const keys = kvs.map(({ key }) => key).sort(compareBytes);
  const first = keys[0];
  const last = keys.at(-1);
  if (first === undefined || last === undefined) return undefined;
  const range = { rangeEnd: concatBytes([last, NUL]), maxModRevision: kvs.at(-1)?.modRevision };
  return { clusterId: header.clusterId, key: first, range };
}

async function dequeue(
  client: Client,
  prefix: string,
  readFirst: ReadFirst,
  options: WaitOptions,
): Promise<Uint8Array> {
  options = optionsOf('dequeue', options, WAIT_OPTIONS);
  const keys = `${prefix}/`;
  return withTimeout(clockOf(client), `no item arrived in the queue ${prefix}`, options, async (signal) => {
    for (;;) {
      const first = await retryAcrossRestores(clockOf(client), signal, async () => {
        const { kvs, header } = await readFirst(signal);
        if (kvs.length === 0) await awaitPut(client, keys, true, header.revision + 1, signal);
        return kvs[0];
      });
      if (first === undefined) continue;
      // The signal ends a wait for a rate limit, but never the request: an item that was removed must be returned.
      const isTaken = await withinLimits(client, () => take(client, first), { signal });
      if (isTaken) return first.value;
    }
  });
}

/** Succeeds for only one of the consumers that saw the item. */
async function take(client: Client, { key, modRevision }: KeyValue): Promise<boolean> {
  const unchanged = compare.modRevision(key).equals(modRevision);
  // An item would be lost if the connection closed before the response.
  const shutdown = shutdownOf(client);
  shutdown.signal.throwIfAborted();
  return (await shutdown.waitFor(client.kv.txn().if(unchanged).then(op.delete(key)).commit())).succeeded;
}

/** The number in a key `<prefix>/<16 digits>`. Undefined for another program's key. */
function sequenceNumberOf(prefix: string, { key }: KeyValue): number | undefined {
  const digits = textOf(key).slice(prefix.length + 1);
  if (!/^\d{16}$/.test(digits)) return undefined;
  return Number(digits) < NUMBER_MAX ? Number(digits) : undefined;
}

/**
 * Puts `value` under the number after the highest one below the prefix. As in etcd, each put also writes the key
 * `__<prefix>`. Its revision shows whether another put came since the read, even if that item is already dequeued.
 */
async function putNext(client: Client, prefix: string, value: Bytes, options?: CallOptions): Promise<void> {
  const base = `__${prefix}`;
  const highestFirst: GetOptions = { prefix: true, sortTarget: 'key', sortOrder: 'descend', keysOnly: true };
  const read = (range: GetOptions) => client.kv.get(`${prefix}/`, { ...range, ...options });
  const isNumbered = (kv: KeyValue): boolean => sequenceNumberOf(prefix, kv) !== undefined;
  // The numbers below this were found to be taken.
  let lowest = 0;
  for (;;) {
    const { kv, revision } = await firstMatch(read, highestFirst, isNumbered);
    const highest = kv && sequenceNumberOf(prefix, kv);
    const number = Math.max(lowest, highest === undefined ? 0 : highest + 1);
    const key = `${prefix}/${String(number).padStart(16, '0')}`;
    const { succeeded, responses } = await client.kv
      .txn()
      .if(compare.modRevision(base).less(revision + 1), compare.createRevision(key).equals(0))
      .then(op.put(base, ''), op.put(key, value))
      .else(op.get(key, { keysOnly: true }))
      .commit(options);
    if (succeeded) return;
    const isTaken = kvsOf(responses[0]).length > 0;
    if (isTaken) lowest = number + 1;
  }
}
