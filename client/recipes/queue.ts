/** Queues in etcd's key schemes: each item is taken once, by one of many consumers. */
import { badRequest, QuorateError } from '../../machines/common/api/errors.js';
import { clockOf } from '../clock.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client, GetOptions, KeyValue } from '../types.js';
import { getWithRetry, textOf } from './reads.js';
import { putUnique } from './unique-key.js';
import { awaitPut } from './wait-for-event.js';
import { withTimeout, type WaitOptions } from './wait.js';

interface Dequeuing {
  /**
   * Removes and returns the first item, and waits if there is none. After an error with `maybe_applied`, an item may
   * have been removed: work that must not be lost needs a key of its own beside the queue.
   */
  dequeue(options?: WaitOptions): Promise<Uint8Array>;
}

/** First in, first out. */
export interface Queue extends Dequeuing {
  enqueue(value: Bytes, options?: CallOptions): Promise<void>;
}

/** Lowest priority number first; among equals first in, first out. */
export interface PriorityQueue extends Dequeuing {
  /** `priority` is a whole number from 0 to 65,535. */
  enqueue(value: Bytes, priority: number, options?: CallOptions): Promise<void>;
}

const PRIORITY_MAX = 65_535;

export const createQueue = (client: Client, prefix: string): Queue => ({
  enqueue: async (value, options) => void (await putUnique(client, prefix, value, options)),
  dequeue: (options = {}) => dequeue(client, prefix, { sortTarget: 'mod', sortOrder: 'ascend' }, options),
});

export const createPriorityQueue = (client: Client, prefix: string): PriorityQueue => ({
  enqueue: async (value, priority, options) => {
    if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX) {
      throw badRequest(`client: the priority is ${priority}; it must be a whole number from 0 to ${PRIORITY_MAX}`);
    }
    await putNext(client, `${prefix}/${String(priority).padStart(5, '0')}`, value, options);
  },
  dequeue: (options = {}) => dequeue(client, prefix, { sortTarget: 'key', sortOrder: 'ascend' }, options),
});

function dequeue(client: Client, prefix: string, order: GetOptions, options: WaitOptions): Promise<Uint8Array> {
  const keys = `${prefix}/`;
  return withTimeout(clockOf(client), `nothing came into the queue ${prefix}`, options, async (signal) => {
    for (;;) {
      const { kvs, header } = await getWithRetry(client, keys, { prefix: true, limit: 1, ...order }, signal);
      const [first] = kvs;
      if (first === undefined) await awaitPut(client, keys, true, header.revision + 1, signal);
      // The signal does not abort this: an item that was removed must be returned.
      else if (await take(client, first)) return first.value;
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
 * number could be reused after its item was dequeued.
 */
async function putNext(client: Client, prefix: string, value: Bytes, options?: CallOptions): Promise<void> {
  const base = `__${prefix}`;
  for (;;) {
    const last: GetOptions = { prefix: true, sortTarget: 'key', sortOrder: 'descend', limit: 1 };
    const { kvs, header } = await client.kv.get(prefix, { ...last, ...options });
    const number = kvs[0] === undefined ? 0 : numberOf(kvs[0]) + 1;
    const { succeeded } = await client.kv
      .txn()
      .if(compare.modRevision(base).less(header.revision + 1))
      .then(op.put(base, ''), op.put(`${prefix}/${String(number).padStart(16, '0')}`, value))
      .commit(options);
    if (succeeded) return;
  }
}

function numberOf({ key }: KeyValue): number {
  const number = Number(/\/(\d+)$/.exec(textOf(key))?.[1]);
  if (Number.isSafeInteger(number)) return number;
  throw new QuorateError('FailedPrecondition', `quorate: ${textOf(key)} is no key of a priority queue`);
}
