/**
 * Software transactional memory with etcd's four isolation levels. A function reads and writes keys, and is run again
 * until its writes commit without a conflict. After a conflict at a key that it updates, it takes turns with this
 * client's other calls (turns.ts), and backs off if it has many rivals (contention.ts).
 */
import { isAnyError } from '../../common/base/realms.js';
import { errors } from '../../common/api/errors.js';
import { checkClient, checkFunction } from '../arguments/kinds.js';
import { type OptionKinds, optionsOf, warnOnce } from '../arguments/options.js';
import { clockOf } from '../clock.js';
import { ownCopy, toBytes } from '../convert/requests.js';
import { withJson } from '../convert/to-json.js';
import { compare, op } from '../txn.js';
import type { Bytes, Client, Comparison, GetResponse, KeyValue, Op, PutOptions, TxnResponse } from '../types.js';
import { Backoff, LOSSES_MANY } from './contention.js';
import { asBytes, kvsOf } from './reads.js';
import { inTurn } from './turns.js';
import { pause, unlessAborted, WAIT_OPTIONS, type WaitOptions, withinLimits, withTimeout } from '../connection/wait.js';

/**
 * The guarantees of a commit, strongest first:
 * - `serializableSnapshot`: all reads are of one revision, and neither what was read nor what is written was changed
 *   since.
 * - `serializable`: all reads are of one revision, and what was read was not changed since.
 * - `repeatableReads`: what was read was not changed since, but two keys may have been read at different revisions.
 * - `readCommitted`: reads see only what was committed; what was read may have changed since.
 */
export type Isolation = 'serializableSnapshot' | 'serializable' | 'repeatableReads' | 'readCommitted';

/** Options of `transact`. */
export interface StmOptions extends WaitOptions {
  /** Default `serializableSnapshot`. */
  readonly isolation?: Isolation | undefined;
  /** Keys to read at once at the beginning. */
  readonly prefetch?: readonly Bytes[] | undefined;
}

const OPTIONS: OptionKinds<StmOptions> = {
  ...WAIT_OPTIONS,
  isolation: ['serializableSnapshot', 'serializable', 'repeatableReads', 'readCommitted'],
  prefetch: 'list',
};

/** The reads and writes of one run of `transact`. */
export interface Stm {
  /** The value as the transaction sees it, including its own writes. Undefined if there is none. */
  get(key: Bytes): Promise<Uint8Array | undefined>;
  /** The key's mod revision; 0 if it does not exist. */
  revision(key: Bytes): Promise<number>;
  /** Writes the key when the transaction commits. */
  put(key: Bytes, value: Bytes, options?: Pick<PutOptions, 'lease'>): void;
  /** Deletes the key when the transaction commits. */
  delete(key: Bytes): void;
}

/** The result of `transact`. */
export interface Transacted<T> {
  /** What the function returned in the run that was committed. */
  readonly result: T;
  readonly response: TxnResponse;
}

/** Runs `apply` until it commits. It may run many times, so it must have no other side effects. */
export async function transact<T>(
  client: Client,
  apply: (stm: Stm) => T | Promise<T>,
  options: StmOptions = {},
): Promise<Transacted<T>> {
  checkClient('transact', client);
  checkFunction('the callback of transact', apply);
  options = optionsOf('transact', options, OPTIONS);
  return withTimeout(clockOf(client), 'the transaction did not commit', options, (signal) =>
    new Transaction(client, apply, options, signal).commit(),
  );
}

/** A function that takes longer, or hangs, no longer holds up the client's other calls. */
const TURN_MS_MAX = 1_000;
/** A call pauses or waits for its turn only in this first share of its timeout. After that it retries at once. */
const PAUSING_SHARE = 1 / 4;

const COMPACTED_PAUSE_MS = 100;
const COMPACTED_READ =
  'the function of transact keeps reading a compacted revision, and is run again each time; ' +
  'let it read a newer revision, or catch that error';

/** One call of `transact`. */
class Transaction<T> {
  /** The next run begins with these reads. */
  #known: Reads = new Map();
  /**
   * The name of a key that the last run wanted to update, but another transaction has changed first. Calls that only
   * read a changed key do not conflict with each other, so they need neither turns nor pauses.
   */
  #contested: string | undefined;
  readonly #pausesEnd_ms: number;
  #backoff: Backoff;
  /** The runs in which the function has thrown `Compacted`, although no read of `stm` had failed. */
  #ownCompactedErrors = 0;

  constructor(
    private readonly client: Client,
    private readonly apply: (stm: Stm) => T | Promise<T>,
    private readonly options: StmOptions,
    private readonly signal: AbortSignal,
  ) {
    this.#pausesEnd_ms = clockOf(client).now_ms() + PAUSING_SHARE * (options.timeoutMs ?? Infinity);
    this.#backoff = new Backoff(client);
  }

  async commit(): Promise<Transacted<T>> {
    const { client, options, signal } = this;
    await this.#read((options.prefetch ?? []).map(ownCopy));
    let committed = await this.#run();
    if (committed === undefined && this.#contested !== undefined) {
      const turn = { signal, limit_ms: TURN_MS_MAX, latest_ms: this.#pausesEnd_ms };
      committed = await inTurn(client, `transact ${this.#contested}`, turn, (hasWaited) => this.#runInTurn(hasWaited));
    }
    while (committed === undefined) committed = await this.#runAgain();
    return committed;
  }

  /** Undefined if the call keeps losing to a plain writer. Several calls at once find more gaps between its writes. */
  async #runInTurn(hasWaited: boolean): Promise<Transacted<T> | undefined> {
    if (hasWaited) await this.#readAgain();
    // Entries that were written during the wait say nothing about the rivals.
    this.#backoff = new Backoff(this.client);
    let committed = await this.#run();
    while (committed === undefined) {
      committed = await this.#runAgain();
      if (!this.#backoff.isCrowded) break;
    }
    return committed;
  }

  async #runAgain(): Promise<Transacted<T> | undefined> {
    const clock = clockOf(this.client);
    const pause_ms = Math.min(this.#backoff.pause_ms(), this.#pausesEnd_ms - clock.now_ms());
    if (pause_ms > 0 && this.#contested !== undefined) {
      await pause(clock, pause_ms, this.signal);
      await this.#readAgain();
    }
    return this.#run();
  }

  /** Runs the function once, and tries to commit. Undefined after a conflict. */
  async #run(): Promise<Transacted<T> | undefined> {
    const { client, apply, options, signal } = this;
    const attempt = newAttempt(client, options.isolation ?? 'serializableSnapshot', this.#known, signal);
    const clock = clockOf(client);
    const began_ms = clock.now_ms();
    try {
      const result = await unlessAborted(Promise.resolve(apply(attempt.stm)), signal);
      const response = await withinLimits(client, attempt.commit, { signal });
      if (response.succeeded) return withJson({ result, response });
      this.#known = attempt.readsAfterConflict(response);
      this.#contested = attempt.firstContestedIn(this.#known);
      this.#backoff.lost(response.header, clock.now_ms() - began_ms);
    } catch (error) {
      // If the revision being read was compacted meanwhile, start again.
      if (!isAnyError(error) || error.message !== errors.Compacted.message) throw error;
      if (!attempt.hasFailedRead()) await this.#noteOwnCompactedError();
      this.#known = new Map();
    }
    return undefined;
  }

  /** The function has read an old revision itself, and may do so for ever. */
  async #noteOwnCompactedError(): Promise<void> {
    this.#ownCompactedErrors++;
    if (this.#ownCompactedErrors <= LOSSES_MANY) return;
    warnOnce('a compacted read in transact', COMPACTED_READ);
    await pause(clockOf(this.client), COMPACTED_PAUSE_MS, this.signal);
  }

  async #read(keys: readonly Bytes[]): Promise<void> {
    const { client, signal } = this;
    this.#known = await withinLimits(client, () => readAll(client, keys, signal), { signal });
  }

  #readAgain(): Promise<void> {
    return this.#read([...this.#known.values()].map(({ key }) => key));
  }
}

/** One key as it was read. */
interface Read {
  readonly key: Bytes;
  readonly kv: KeyValue | undefined;
  /** The store revision at which it was read. */
  readonly revision: number;
}

interface Write {
  readonly key: Bytes;
  readonly value: Uint8Array | undefined;
  readonly operation: Op;
}

/** By `keyName`. */
type Reads = ReadonlyMap<string, Read>;

const keyName = (key: Bytes): string => toBytes('the key', key).toHex();

/** Reads the keys in one transaction, so at one revision. */
async function readAll(client: Client, keys: readonly Bytes[], signal: AbortSignal): Promise<Reads> {
  if (keys.length === 0) return new Map();
  const { responses } = await client.kv
    .txn()
    .then(...keys.map((key) => op.get(key)))
    .commit({ signal });
  return readsOf(keys, responses);
}

function readsOf(keys: readonly Bytes[], responses: TxnResponse['responses']): Reads {
  const reads = keys.map((key, at): Read => {
    const [kv] = kvsOf(responses[at]);
    return { key, kv, revision: responses[at]?.header.revision ?? 0 };
  });
  return new Map(reads.map((read) => [keyName(read.key), read]));
}

const LATE_WRITE =
  'a put or delete came after the function of transact had returned, and may not be committed; ' +
  'let the function await all its work, for example with Promise.all instead of forEach';

/** One run of the caller's function. Records the reads and collects the writes. `known` holds the keys already read. */
function newAttempt(client: Client, isolation: Isolation, known: Reads, signal: AbortSignal) {
  const reads = new Map<string, Read>();
  const writes = new Map<string, Write>();
  const atOneRevision = isolation === 'serializableSnapshot' || isolation === 'serializable';
  const [firstKnown] = known.values();
  /** With `atOneRevision`: the revision of the `known` keys, or else of the first read. 0 reads the latest. */
  let readRevision = atOneRevision ? (firstKnown?.revision ?? 0) : 0;
  const read = async (key: Bytes): Promise<Read> => {
    const name = keyName(key);
    const before = reads.get(name);
    if (before !== undefined && isolation !== 'readCommitted') return before;
    // With `readCommitted`, a second read of a key goes to the cluster again.
    const prefetched = before === undefined ? known.get(name) : undefined;
    const found = prefetched ?? (await fetch(key));
    if (atOneRevision && readRevision === 0) readRevision = found.revision;
    reads.set(name, found);
    return found;
  };
  const fetch = async (key: Bytes): Promise<Read> => {
    const get = (): Promise<GetResponse> => client.kv.get(key, { revision: readRevision, signal });
    const { kvs, header } = await withinLimits(client, get, { signal });
    return { key, kv: kvs[0], revision: readRevision > 0 ? readRevision : header.revision };
  };
  const get = async (key: Bytes): Promise<Uint8Array | undefined> => {
    const written = writes.get(keyName(key));
    return ownCopy(written === undefined ? (await read(key)).kv?.value : written.value);
  };
  let hasFailedRead = false;
  // A function that fails at one read never awaits its other reads, which must not become unhandled rejections.
  const noteFailure = <T>(reading: Promise<T>): Promise<T> => {
    reading.catch(() => (hasFailedRead = true));
    return reading;
  };
  let hasReturned = false;
  const write = (key: Bytes, value: Uint8Array | undefined, operation: Op): void => {
    if (hasReturned) warnOnce('a late write of transact', LATE_WRITE);
    writes.set(keyName(key), { key, value, operation });
  };
  const stm: Stm = {
    get: (key) => noteFailure(get(ownCopy(key))),
    revision: (key) => noteFailure(read(ownCopy(key)).then(({ kv }) => kv?.modRevision ?? 0)),
    put: (givenKey, givenValue, options) => {
      const key = ownCopy(givenKey);
      const value = ownCopy(givenValue);
      write(key, asBytes(value), op.put(key, value, options));
    },
    delete: (givenKey) => {
      const key = ownCopy(givenKey);
      write(key, undefined, op.delete(key));
    },
  };
  return {
    stm,
    hasFailedRead: (): boolean => hasFailedRead,
    commit: (): Promise<TxnResponse> => {
      hasReturned = true;
      return client.kv
        .txn()
        .if(...commitConditions(isolation, reads, writes))
        .then(...[...writes.values()].map(({ operation }) => operation))
        .else(...[...reads.values()].map(({ key }) => op.get(key)))
        .commit({ signal });
    },
    /** The values that the failed commit read. The next run begins with them, which saves a round trip. */
    readsAfterConflict: ({ responses }: TxnResponse): Reads =>
      readsOf(
        [...reads.values()].map(({ key }) => key),
        responses,
      ),
    firstContestedIn: (latest: Reads): string | undefined =>
      [...reads.keys()]
        .filter((name) => writes.has(name))
        .find((name) => reads.get(name)?.kv?.modRevision !== latest.get(name)?.kv?.modRevision),
  };
}

function commitConditions(
  isolation: Isolation,
  reads: ReadonlyMap<string, Read>,
  writes: ReadonlyMap<string, Write>,
): readonly Comparison[] {
  if (isolation === 'readCommitted') return [];
  const unchanged = [...reads.values()].map(({ key, kv }) => compare.modRevision(key).equals(kv?.modRevision ?? 0));
  if (isolation !== 'serializableSnapshot' || reads.size === 0) return unchanged;
  const first = Math.min(...[...reads.values()].map(({ revision }) => revision));
  const notOverwritten = [...writes.values()].map(({ key }) => compare.modRevision(key).less(first + 1));
  return [...unchanged, ...notOverwritten];
}
