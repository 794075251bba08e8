/**
 * Software transactional memory with etcd's four isolation levels. A function reads and writes keys, and is run again
 * until its writes commit without a conflict. After a conflict at a key that it updates, it takes turns with this
 * client's other calls (turns.ts), and backs off if it has many rivals (contention.ts).
 */
import { isAnyError } from '../../common/base/realms.js';
import { errors } from '../../common/api/errors.js';
import { checkClient, checkFunction } from '../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
import { clockOf } from '../clock.js';
import { toBytes } from '../convert/requests.js';
import { withJson } from '../convert/to-json.js';
import type { Bytes, Client, TxnResponse } from '../types.js';
import { Backoff, LOSSES_MANY } from './contention.js';
import { type Isolation, readAll, type Reads, Run, type Stm } from './stm-run.js';
import { inTurn } from './turns.js';
import { pause, unlessAborted, WAIT_OPTIONS, type WaitOptions, withinLimits, withTimeout } from '../connection/wait.js';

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

/** The result of `transact`. */
export interface Transacted<T> {
  /** What the function returned in the run that was committed. */
  readonly result: T;
  readonly response: TxnResponse;
}

/**
 * Runs `apply` until it commits. It may run many times, so it must have no other side effects. If it returns while a
 * part of it still waits for a read, as after `forEach(async …)`, the call rejects and nothing is written.
 */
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
    await this.#read((options.prefetch ?? []).map((key) => toBytes('a key to prefetch', key)));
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
    const run = new Run(client, options.isolation ?? 'serializableSnapshot', this.#known, signal);
    const clock = clockOf(client);
    const began_ms = clock.now_ms();
    try {
      const result = await unlessAborted(run.perform(apply), signal);
      const response = await withinLimits(client, () => run.commit(), { signal });
      if (response.succeeded) return withJson({ result, response });
      this.#known = run.readsAfterConflict(response);
      this.#contested = run.firstContestedIn(this.#known);
      this.#backoff.lost(response.header, clock.now_ms() - began_ms);
    } catch (error) {
      // If the revision being read was compacted meanwhile, start again.
      if (!isAnyError(error) || error.message !== errors.Compacted.message) throw error;
      if (!run.hasFailedRead) this.#ownCompactedErrors++;
      // The function reads an old revision itself, and may do so for ever.
      if (this.#ownCompactedErrors > LOSSES_MANY) throw error;
      this.#known = new Map();
    }
    return undefined;
  }

  async #read(keys: readonly Uint8Array[]): Promise<void> {
    const { client, signal } = this;
    this.#known = await withinLimits(client, () => readAll(client, keys, signal), { signal });
  }

  #readAgain(): Promise<void> {
    return this.#read([...this.#known.values()].map(({ key }) => key));
  }
}
