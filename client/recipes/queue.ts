/**
 * A queue in etcd's key scheme: each item is taken once, by one of many consumers.
 *
 * Consumers race for the items. An attempt is *lost* if others have taken all its items. The next attempt then names
 * several items, its *candidates*, and their number is its *width*. After many losses, a consumer *hesitates*: it
 * pauses before it tries. contention.ts explains why.
 */
import { checkClient } from '../arguments/kinds.js';
import { callOptionsOf } from '../arguments/option-names.js';
import { optionsOf, refuseOptions } from '../arguments/options.js';
import { clockOf } from '../clock.js';
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client, GetOptions, GetResponse, KeyValue } from '../types.js';
import {
  CALLER,
  CANDIDATES_MAX,
  type Choice,
  Crowd,
  firstOf,
  LOSSES_MANY,
  takenIn,
  widthFor,
  WidthLimit,
} from './contention.js';
import { QueueItems } from './queue-items.js';
import { shutdownOf } from './shutdown.js';
import { inTurn } from './turns.js';
import { putUnique } from './unique-key.js';
import { awaitPut } from './wait-for-event.js';
import {
  pause,
  retryAcrossRestores,
  WAIT_OPTIONS,
  type WaitOptions,
  withinLimits,
  withTimeout,
} from '../connection/wait.js';
import { compareBytes, concatBytes, NUL } from '../../common/base/bytes.js';

/** The consumer's side of a queue. */
export interface Dequeuing {
  /**
   * Removes and returns the first item, and waits if there is none. Other keys below `prefix/` are left alone.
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

/** Nanoseconds since 1970, as etcd's clients name an item too. */
const ITEM_NAME = /^\d{19}$/;

/** How many of a long queue's oldest items `OldestItemReader` finds with one sorted read. */
const FRONT_ITEMS = 128;
/** The next items may be far larger than those seen so far, so a loss multiplies the candidates only by this. */
const WIDTH_GROWTH = 8;

/** A queue under `prefix`. */
export function createQueue(client: Client, prefix: string): Queue;
export function createQueue(client: Client, prefix: string, surplus?: unknown): Queue {
  refuseOptions('createQueue', surplus);
  checkClient('createQueue', client, prefix);
  const reader = new OldestItemReader(new QueueItems(client, prefix, ITEM_NAME));
  const readFirst: ReadFirst = (limit, signal) => reader.read(limit, signal);
  return {
    enqueue: async (value, options) => {
      await putUnique(client, prefix, value, callOptionsOf('enqueue', options));
    },
    dequeue: (options = {}) => dequeue(client, prefix, readFirst, options),
  };
}

/** Reads up to `limit` items, in the order in which they are to be taken. No item means that the queue is empty. */
export type ReadFirst = (limit: number, signal: AbortSignal) => Promise<GetResponse>;

/** The range of keys that holds the oldest items of a long queue. Later items have higher revisions. */
interface Front {
  readonly clusterId: bigint;
  readonly key: Uint8Array;
  readonly range: Pick<GetOptions, 'rangeEnd' | 'maxModRevision'>;
}

const OLDEST_FIRST: GetOptions = { sortTarget: 'mod', sortOrder: 'ascend' };

const isLong = ({ kvs, count }: GetResponse): boolean => kvs.length > 0 && count > 2 * FRONT_ITEMS;

/**
 * Reads a queue's oldest items. To find them, a member sorts every key of the range, which is slow for a long queue. So
 * such a queue is sorted once for its FRONT_ITEMS oldest items, its *front*. Until those are taken, only their range is
 * read.
 */
class OldestItemReader {
  readonly #items: QueueItems;
  #isLong = false;
  #front: Front | undefined;

  constructor(items: QueueItems) {
    this.#items = items;
  }

  async read(limit: number, signal: AbortSignal): Promise<GetResponse> {
    for (;;) {
      if (this.#front !== undefined) {
        const first = await this.#readFromFront(this.#front, limit, signal);
        if (first !== undefined) return first;
      } else if (this.#isLong) {
        await this.#findFront(signal);
      } else {
        const first = await this.#items.first(limit, { ...OLDEST_FIRST, signal });
        this.#isLong = isLong(first);
        return first;
      }
    }
  }

  /** Undefined if the front is used up, or belongs to a cluster that was replaced. */
  async #readFromFront(front: Front, limit: number, signal: AbortSignal): Promise<GetResponse | undefined> {
    const first = await this.#items.first(limit, { ...OLDEST_FIRST, ...front.range, signal }, front.key);
    if (first.kvs.length > 0 && first.header.clusterId === front.clusterId) return first;
    // A concurrent read may have found the next front already.
    if (this.#front === front) this.#front = undefined;
    return undefined;
  }

  async #findFront(signal: AbortSignal): Promise<void> {
    const items = await this.#items.first(FRONT_ITEMS, { ...OLDEST_FIRST, keysOnly: true, signal });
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

export async function dequeue(
  client: Client,
  prefix: string,
  readFirst: ReadFirst,
  options: WaitOptions,
): Promise<Uint8Array> {
  options = optionsOf('dequeue', options, WAIT_OPTIONS);
  return withTimeout(clockOf(client), `no item arrived in the queue ${prefix}`, options, (signal) =>
    inTurn(client, `dequeue ${prefix}`, { signal }, () =>
      new Consumer(client, `${prefix}/`, readFirst, signal).dequeue(),
    ),
  );
}

/** One call of `dequeue`. It tries the first item. Once it has lost, it tries the first few (contention.ts). */
class Consumer {
  readonly #crowd: Crowd;
  readonly #limit = new WidthLimit(CANDIDATES_MAX);
  #width = 1;
  #losses = 0;

  constructor(
    private readonly client: Client,
    private readonly keys: string,
    private readonly readFirst: ReadFirst,
    private readonly signal: AbortSignal,
  ) {
    this.#crowd = new Crowd(client, CALLER);
  }

  async dequeue(): Promise<Uint8Array> {
    for (;;) {
      try {
        const item = await this.#takeOneOf(await this.#candidates());
        if (item !== undefined) return item.value;
      } catch (error) {
        if (!this.#limit.narrowsAfter(error, this.#width)) throw error;
        this.#width = 1;
      }
    }
  }

  /** Several large items may not pass a slow link in time, so a failed read is repeated for one item. */
  async #read(): Promise<GetResponse> {
    try {
      return await this.readFirst(this.#width, this.signal);
    } catch (error) {
      if (this.#width === 1) throw error;
      this.#width = 1;
      return this.#read();
    }
  }

  /** Waits until there are items. After hesitating, it reads again, and may hesitate anew if all of them are gone. */
  async #candidates(): Promise<readonly KeyValue[]> {
    const { client, keys, signal } = this;
    const clock = clockOf(client);
    const readOrWait = async (): Promise<readonly KeyValue[]> => {
      const { kvs, header } = await this.#read();
      if (kvs.length === 0) await awaitPut(client, keys, true, header.revision + 1, signal);
      return kvs;
    };
    let seen: readonly KeyValue[] = [];
    for (;;) {
      const items = await retryAcrossRestores(clock, signal, readOrWait);
      if (items.some((item) => seen.some(({ modRevision }) => modRevision === item.modRevision))) return items;
      seen = items;
      if (items.length === 0) continue;
      const hesitation_ms = this.#crowd.hesitation_ms(items.length);
      if (hesitation_ms === 0) return items;
      await pause(clock, hesitation_ms, signal);
    }
  }

  /** Each item goes to only one of the consumers that saw it. */
  async #takeOneOf(items: readonly KeyValue[]): Promise<KeyValue | undefined> {
    const { client, signal } = this;
    const choices = items.map(({ key, modRevision }): Choice => ({
      isFree: [compare.modRevision(key).equals(modRevision)],
      take: [op.delete(key)],
    }));
    // An item would be lost if the connection closed before the response.
    const shutdown = shutdownOf(client);
    const take = () => {
      shutdown.signal.throwIfAborted();
      return shutdown.waitFor(
        client.kv
          .txn()
          .then(...firstOf(choices))
          .commit(),
      );
    };
    const began_ms = clockOf(client).now_ms();
    // The signal ends a wait for a rate limit, but never the request: an item that was removed must be returned.
    const { responses } = await withinLimits(client, take, { signal });
    const taken = takenIn(responses[0]);
    if (taken !== undefined) return items[taken];
    this.#losses++;
    // A few consumers share a queue evenly only if none hesitates.
    if (this.#losses >= LOSSES_MANY) this.#crowd.lost(items.length, clockOf(client).now_ms() - began_ms);
    const largest_bytes = Math.max(...items.map(({ value }) => value.length));
    this.#limit.passed();
    this.#width = Math.min(WIDTH_GROWTH * this.#width, widthFor(largest_bytes), this.#limit.max);
    return undefined;
  }
}
