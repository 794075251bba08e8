/** A priority queue in etcd's key scheme. Producers number the items, and consumers take them as in queue.ts. */
import { badRequest } from '../../common/api/errors.js';
import { checkClient } from '../arguments/kinds.js';
import { shownNumber } from '../arguments/numbers.js';
import { callOptionsOf } from '../arguments/option-names.js';
import { refuseOptions } from '../arguments/options.js';
import { toBytes } from '../convert/requests.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client, GetOptions, KeyValue } from '../types.js';
import { Backoff, type Choice, firstOf, takenIn, widthFor, WidthLimit } from './contention.js';
import { dequeue, type Dequeuing, type ReadFirst } from './queue.js';
import { QueueItems } from './queue-items.js';
import { firstMatch, textOf } from './reads.js';
import { inTurn } from './turns.js';
import { Scope } from '../scope/scope.js';

/** Lowest priority number first; among equals first in, first out. */
export interface PriorityQueue extends Dequeuing {
  /** `priority` is a whole number from 0 to 65,535. */
  enqueue(value: Bytes, priority: number, options?: CallOptions): Promise<void>;
}

/** The priority, and the item's number. */
const ITEM_NAME = /^\d{5}\/\d{16}$/;

const PRIORITY_MAX = 65_535;
/** No queue counts this far, so a key with a higher number is another program's. */
const NUMBER_MAX = 1e15;

/** A priority queue under `prefix`. */
export function createPriorityQueue(client: Client, prefix: string): PriorityQueue;
export function createPriorityQueue(client: Client, prefix: string, surplus?: unknown): PriorityQueue {
  refuseOptions('createPriorityQueue', surplus);
  checkClient('createPriorityQueue', client, prefix);
  const items = new QueueItems(prefix, ITEM_NAME);
  const readFirst: ReadFirst = (scope, limit) => items.first(scope, limit);
  return {
    enqueue: async (value, priority, given) => {
      const options = callOptionsOf('enqueue', given);
      if (!Number.isInteger(priority) || priority < 0 || priority > PRIORITY_MAX) {
        throw badRequest(
          `client: the priority is ${shownNumber(priority)}; it must be a whole number from 0 to ${PRIORITY_MAX}`,
        );
      }
      const keys = `${prefix}/${String(priority).padStart(5, '0')}`;
      const bytes = toBytes('the value', value);
      const put = () => putNext(Scope.ofCall(client, options), keys, bytes);
      const turn = { signal: options.signal, limit_ms: options.timeoutMs };
      await inTurn(client, `enqueue ${keys}`, turn, put);
    },
    dequeue: (options = {}) => dequeue(client, prefix, readFirst, options),
  };
}

/** The number in a key `<prefix>/<16 digits>`. Undefined for another program's key. */
function sequenceNumberOf(prefix: string, { key }: KeyValue): number | undefined {
  const digits = textOf(key).slice(prefix.length + 1);
  if (!/^\d{16}$/.test(digits)) return undefined;
  return Number(digits) < NUMBER_MAX ? Number(digits) : undefined;
}

/**
 * Puts `value` under a number above the highest number below the prefix. A number is free if no item has got that or a
 * higher number since the read. After a loss, the call tries several numbers at once (contention.ts). Each put also
 * writes the key `__<prefix>`, which tells etcd's recipes that their read is outdated.
 */
async function putNext(scope: Scope, prefix: string, value: Uint8Array): Promise<void> {
  const { client, clock } = scope;
  const highestFirst: GetOptions = { prefix: true, sortTarget: 'key', sortOrder: 'descend', keysOnly: true };
  const isNumbered = (kv: KeyValue): boolean => sequenceNumberOf(prefix, kv) !== undefined;
  // The numbers below this were found to be taken.
  let lowest = 0;
  const limit = new WidthLimit(widthFor(value.length));
  const backoff = new Backoff(client);
  for (let losses = 0; ; losses++) {
    const began_ms = clock.now_ms();
    const { kv, revision } = await firstMatch(scope, `${prefix}/`, highestFirst, isNumbered);
    const highest = kv && sequenceNumberOf(prefix, kv);
    const first = Math.max(lowest, highest === undefined ? 0 : highest + 1);
    const width = losses === 0 ? 1 : limit.max;
    const choices = Array.from({ length: width }, (_, at) => numberChoice(prefix, first + at, value, revision));
    try {
      const { responses, header } = await limit.commit(scope, width, [], firstOf(choices));
      if (takenIn(responses[0]) !== undefined) return;
      lowest = first + width;
      backoff.lost(header, clock.now_ms() - began_ms);
      const pause_ms = backoff.pause_ms();
      if (pause_ms > 0) await scope.pause(pause_ms);
    } catch (error) {
      if (!limit.narrowsAfter(error, width)) throw error;
    }
  }
}

function numberChoice(prefix: string, number: number, value: Bytes, readRevision: number): Choice {
  const key = `${prefix}/${String(number).padStart(16, '0')}`;
  // The colon follows the digits in ASCII, so the range covers this number and all higher numbers.
  const isLast = compare
    .modRevision(key)
    .less(readRevision + 1)
    .withRange(`${prefix}/:`);
  return {
    isFree: [isLast, compare.createRevision(key).equals(0)],
    take: [op.put(`__${prefix}`, ''), op.put(key, value)],
  };
}
