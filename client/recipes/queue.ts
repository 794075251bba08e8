/** Queues in etcd's key schemes: each item is taken once, by one of many consumers. */
import { badRequest } from '../../common/api/errors.js';
import { checkClient } from '../arguments/kinds.js';
import { optionsOf } from '../arguments/options.js';
import { clockOf } from '../clock.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client, GetOptions, KeyValue } from '../types.js';
import { firstMatch, kvsOf, textOf } from './reads.js';
import { putUnique } from './unique-key.js';
import { awaitPut } from './wait-for-event.js';
import { retryAcrossRestores, WAIT_OPTIONS, withTimeout, type WaitOptions } from '../connection/wait.js';

/** The consumer's side of a queue. */
interface Dequeuing {
  /**
   * Removes and returns the first item, and waits if there is none. Every key below `prefix/` is an item.
   * After an error with `maybe_applied`, an item may
   * have been removed: work that must not be lost needs a key of its own beside the queue.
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

const PRIORITY_MAX = 65_535;
/** No queue counts this far, so a key with a higher number is another program's. */
const NUMBER_MAX = 1e15;

/** A queue under `prefix`. */
export function createQueue(client: Client, prefix: string): Queue {
  checkClient('createQueue', client, prefix);
  return {
    enqueue: async (value, options) => void (await putUnique(client, prefix, value, options)),
    dequeue: (options = {}) => dequeue(client, prefix, { sortTarget: 'mod', sortOrder: 'ascend' }, options),
  };
}

/** A priority queue under `prefix`. */
export function createPriorityQueue(client: Client, prefix: string): PriorityQueue {
  checkClient('createPriorityQueue', client, prefix);
  return {
    enqueue: async (value, priority, options) => {
      if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX) {
        throw badRequest(`client: the priority is ${priority}; it must be a whole number from 0 to ${PRIORITY_MAX}`);
      }
      await putNext(client, `${prefix}/${String(priority).padStart(5, '0')}`, value, options);
    },
    dequeue: (options = {}) => dequeue(client, prefix, { sortTarget: 'key', sortOrder: 'ascend' }, options),
  };
}

async function dequeue(client: Client, prefix: string, order: GetOptions, options: WaitOptions): Promise<Uint8Array> {
  options = optionsOf('dequeue', options, WAIT_OPTIONS);
  const keys = `${prefix}/`;
  return withTimeout(clockOf(client), `nothing came into the queue ${prefix}`, options, async (signal) => {
    for (;;) {
      const first = await retryAcrossRestores(clockOf(client), signal, async () => {
        const { kvs, header } = await client.kv.get(keys, { prefix: true, limit: 1, ...order, signal });
        if (kvs.length === 0) await awaitPut(client, keys, true, header.revision + 1, signal);
        return kvs[0];
      });
      // The signal does not abort this: an item that was removed must be returned.
      if (first !== undefined && (await take(client, first))) return first.value;
    }
  });
}

/** Succeeds for only one of the consumers that saw the item. */
async function take(client: Client, { key, modRevision }: KeyValue): Promise<boolean> {
  const unchanged = compare.modRevision(key).equals(modRevision);
  return (await client.kv.txn().if(unchanged).then(op.delete(key)).commit()).succeeded;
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
