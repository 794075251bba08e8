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

const FRONT_ITEMS = 128;
const PRIORITY_MAX = 65_535;
/** No queue counts this far, so a key with a higher number is another program's. */
const NUMBER_MAX = 1e15;

/** A queue under `prefix`. */
export function createQueue(client: Client, prefix: string): Queue {
  checkClient('createQueue', client, prefix);
  const readFirst = oldestReader(client, `${prefix}/`);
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

/**
 * To find the oldest item, a member examines every key of the range. So a long queue is examined once for its
 * FRONT_ITEMS oldest items, and until these are taken only their range is.
 */
function oldestReader(client: Client, keys: string): ReadFirst {
  let isLong = false;
  let front: Front | undefined;
  return async (signal) => {
    const oldest: GetOptions & CallOptions = { sortTarget: 'mod', sortOrder: 'ascend', limit: 1, signal };
    for (;;) {
      const known = front;
      if (known !== undefined) {
        const first = await client.kv.get(known.key, { ...oldest, ...known.range });
        if (first.kvs.length > 0 && first.header.clusterId === known.clusterId) return first;
        if (front === known) front = undefined;
      } else if (isLong) {
        const items = await client.kv.get(keys, { ...oldest, prefix: true, keysOnly: true, limit: FRONT_ITEMS });
        isLong = items.count > 2 * FRONT_ITEMS;
        front = frontOf(items);
      } else {
        const first = await client.kv.get(keys, { ...oldest, prefix: true });
        isLong = first.count > 2 * FRONT_ITEMS;
        return first;
      }
    }
  };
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
      // The signal ends only a wait for a limit, not the request: an item that was removed must be returned.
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

/**
 * Puts `value` under the next number after the last key of the prefix. Each put also writes the base key, or a
 * number could be reused after its item was dequeued. Keys without a number are passed over.
 */
async function putNext(client: Client, prefix: string, value: Bytes, options?: CallOptions): Promise<void> {
  const base = `__${prefix}`;
  const last: GetOptions = { prefix: true, sortTarget: 'key', sortOrder: 'descend', keysOnly: true };
  const read = (range: GetOptions) => client.kv.get(`${prefix}/`, { ...range, ...options });
  const numberOf = ({ key }: KeyValue): number => Number(/^\d{16}$/.exec(textOf(key).slice(prefix.length + 1))?.[0]);
  for (let lowest = 0; ;) {
    const { kv, revision } = await firstMatch(read, last, (each) => numberOf(each) < NUMBER_MAX);
    const number = Math.max(lowest, kv === undefined ? 0 : numberOf(kv) + 1);
    const key = `${prefix}/${String(number).padStart(16, '0')}`;
    const { succeeded, responses } = await client.kv
      .txn()
      .if(compare.modRevision(base).less(revision + 1), compare.createRevision(key).equals(0))
      .then(op.put(base, ''), op.put(key, value))
      .else(op.get(key, { keysOnly: true }))
      .commit(options);
    if (succeeded) return;
    if (kvsOf(responses[0]).length > 0) lowest = number + 1;
  }
}
