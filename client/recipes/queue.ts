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
import { compare, op } from '../txn.js';
import type { Bytes, CallOptions, Client, GetOptions, GetResponse, KeyValue } from '../types.js';
import { batchSizes } from '../scope/batch-sizes.js';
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
import { inTurn } from './turns.js';
import { putUnique } from './unique-key.js';
import { awaitPut } from './wait-for-event.js';
import { WAIT_OPTIONS, type WaitOptions } from '../connection/wait.js';
import { compareBytes, concatBytes, NUL } from '../../common/base/bytes.js';
import { shutdownOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';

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

/** The next items may be far larger than those seen so far, so a loss multiplies the candidates only by this. */
const WIDTH_GROWTH = 8;

/** A queue under `prefix`. */
export function createQueue(client: Client, prefix: string): Queue;
export function createQueue(client: Client, prefix: string, surplus?: unknown): Queue {
  refuseOptions('createQueue', surplus);
  checkClient('createQueue', client, prefix);
  const reader = new OldestItemReader(new QueueItems(prefix, ITEM_NAME));
  const readFirst: ReadFirst = (scope, limit) => reader.read(scope, limit);
  return {
    enqueue: async (value, options) => {
      await putUnique(Scope.ofCall(client, callOptionsOf('enqueue', options)), prefix, value);
    },
    dequeue: (options = {}) => dequeue(client, prefix, readFirst, options),
  };
}

/** Reads up to `limit` items, in the order in which they are to be taken. No item means that the queue is empty. */
export type ReadFirst = (scope: Scope, limit: number) => Promise<GetResponse>;

/** The range of keys that holds the oldest items of a long queue. Later items have higher revisions. */
interface Front {
  readonly clusterId: bigint;
  readonly key: Uint8Array;
  readonly range: Pick<GetOptions, 'rangeEnd' | 'maxModRevision'>;
}

const OLDEST_FIRST: GetOptions = { sortTarget: 'mod', sortOrder: 'ascend' };

const isLong = ({ kvs, count }: GetResponse): boolean => kvs.length > 0 && count > 2 * batchSizes.front_items;

/**
 * Reads a queue's oldest items. To find them, a member sorts every key of the range, which is slow for a long queue. So
 * such a queue is sorted once for some of its oldest items, its *front*. Until those are taken, only their range is
 * read.
 */
class OldestItemReader {
  readonly #items: QueueItems;
  #isLong = false;
  #front: Front | undefined;

  constructor(items: QueueItems) {
    this.#items = items;
  }

  async read(scope: Scope, limit: number): Promise<GetResponse> {
    for (;;) {
      if (this.#front !== undefined) {
        const first = await this.#readFromFront(scope, this.#front, limit);
        if (first !== undefined) return first;
      } else if (this.#isLong) {
        await this.#findFront(scope);
      } else {
        const first = await this.#items.first(scope, limit, OLDEST_FIRST);
        this.#isLong = isLong(first);
        return first;
      }
    }
  }

  /** Undefined if the front is used up, or belongs to a cluster that was replaced. */
  async #readFromFront(scope: Scope, front: Front, limit: number): Promise<GetResponse | undefined> {
    const first = await this.#items.first(scope, limit, { ...OLDEST_FIRST, ...front.range }, front.key);
    if (first.kvs.length > 0 && first.header.clusterId === front.clusterId) return first;
    // A concurrent read may have found the next front already.
    if (this.#front === front) this.#front = undefined;
    return undefined;
  }

  async #findFront(scope: Scope): Promise<void> {
    const items = await this.#items.first(scope, batchSizes.front_items, { ...OLDEST_FIRST, keysOnly: true });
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
  return Scope.ofWait(client, `no item arrived in the queue ${prefix}`, options, (scope) =>
    inTurn(client, `dequeue ${prefix}`, scope, () => new Consumer(scope, `${prefix}/`, readFirst).dequeue()),
  );
}

/** One call of `dequeue`. It tries the first item. Once it has lost, it tries the first few (contention.ts). */
class Consumer {
  readonly #crowd: Crowd;
  readonly #limit = new WidthLimit(CANDIDATES_MAX);
  #width = 1;
  #losses = 0;

  constructor(
    private readonly scope: Scope,
    private readonly keys: string,
    private readonly readFirst: ReadFirst,
  ) {
    this.#crowd = new Crowd(scope.client, CALLER);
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
    const { client, signal } = this.scope;
    if (this.#width === 1) return this.readFirst(this.scope, 1);
    return this.readFirst(Scope.ofCall(client, { signal }), this.#width).catch(() => {
      this.#width = 1;
      return this.#read();
    });
  }

  /** Waits until there are items. After hesitating, it reads again, and may hesitate anew if all of them are gone. */
  async #candidates(): Promise<readonly KeyValue[]> {
    const { scope, keys } = this;
    const readOrWait = async (): Promise<readonly KeyValue[]> => {
      const { kvs, header } = await this.#read();
      if (kvs.length === 0) await awaitPut(scope, keys, true, header.revision + 1);
      return kvs;
    };
    let seen: readonly KeyValue[] = [];
    for (;;) {
      const items = await scope.startOver(readOrWait);
      if (items.some((item) => seen.some(({ modRevision }) => modRevision === item.modRevision))) return items;
      seen = items;
      if (items.length === 0) continue;
      const hesitation_ms = this.#crowd.hesitation_ms(items.length);
      if (hesitation_ms === 0) return items;
      await scope.pause(hesitation_ms);
    }
  }

  /** Each item goes to only one of the consumers that saw it. */
  async #takeOneOf(items: readonly KeyValue[]): Promise<KeyValue | undefined> {
    const { client, clock } = this.scope;
    const choices = items.map(({ key, modRevision }): Choice => ({
      isFree: [compare.modRevision(key).equals(modRevision)],
      take: [op.delete(key)],
    }));
    // An item that was removed must be returned, so neither the signal nor `client.close()` ends the request at once.
    const shutdown = shutdownOf(client);
    const taking = this.scope.orUntil(shutdown.signal).with({ afterAbort: 'timeout', isOnce: true });
    taking.signal.throwIfAborted();
    const began_ms = clock.now_ms();
    const { responses } = await shutdown.waitFor(this.#limit.commit(taking, items.length, [], firstOf(choices)));
    const taken = takenIn(responses[0]);
    if (taken !== undefined) return items[taken];
    this.#losses++;
    // A few consumers share a queue evenly only if none hesitates.
    if (this.#losses >= LOSSES_MANY) this.#crowd.lost(items.length, clock.now_ms() - began_ms);
    const largest_bytes = Math.max(...items.map(({ value }) => value.length));
    this.#width = Math.min(WIDTH_GROWTH * this.#width, widthFor(largest_bytes), this.#limit.max);
    return undefined;
  }
}
