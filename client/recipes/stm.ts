/**
 * Software transactional memory with etcd's four isolation levels. A function reads and writes keys, and is run again
 * until its writes commit without a conflict. stm-run.ts has one run, and stm-rivals.ts decides when to try again.
 */
import { isAnyError } from '../../common/base/realms.js';
import { errors } from '../../common/api/errors.js';
import { checkClient, checkFunction } from '../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
import { toBytes } from '../convert/requests.js';
import { withJson } from '../convert/to-json.js';
import type { Bytes, Client, Comparison, TxnResponse } from '../types.js';
import { LOSSES_MANY } from './contention.js';
import { type Contestant, Rivals, type Try } from './stm-rivals.js';
import { type Isolation, readAll, type Reads, Run, type Stm } from './stm-run.js';
import { unlessAborted, WAIT_OPTIONS, type WaitOptions } from '../connection/wait.js';
import { Scope } from '../scope/scope.js';

/** Options of `transact`. */
export interface StmOptions extends WaitOptions {
  /** Default `serializableSnapshot`. */
  readonly isolation?: Isolation | undefined;
  /** Keys to read at once at the beginning. */
  readonly prefetch?: readonly Bytes[] | undefined;
  /** Such as `isOwner()`. If it is false at the commit, it writes nothing and rejects with `FailedPrecondition`. */
  readonly guard?: Comparison | undefined;
}

const OPTIONS: OptionKinds<StmOptions> = {
  ...WAIT_OPTIONS,
  isolation: ['serializableSnapshot', 'serializable', 'repeatableReads', 'readCommitted'],
  prefetch: 'list',
  guard: 'object',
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
  const { isolation = 'serializableSnapshot', prefetch = [], guard, timeoutMs } = options;
  return Scope.ofWait(client, 'the transaction did not commit', options, async (scope) => {
    const transaction = new Transaction(scope, apply, isolation, guard);
    const rivals = new Rivals(scope, transaction, timeoutMs);
    await transaction.read(prefetch.map((key) => toBytes('a key to prefetch', key)));
    const first = await transaction.tryOnce();
    return 'committed' in first ? first.committed : rivals.commitAfter(first);
  });
}

/** One call of `transact`. Each try begins with what the last one has read, which saves a round trip. */
class Transaction<T> implements Contestant<Transacted<T>> {
  #known: Reads = new Map();
  /** The tries in which the function has thrown `Compacted`, although no read of `stm` had failed. */
  #ownCompactedErrors = 0;

  constructor(
    private readonly scope: Scope,
    private readonly apply: (stm: Stm) => T | Promise<T>,
    private readonly isolation: Isolation,
    private readonly guard: Comparison | undefined,
  ) {}

  async read(keys: readonly Uint8Array[]): Promise<void> {
    this.#known = await readAll(this.scope, keys);
  }

  readAgain(): Promise<void> {
    return this.read([...this.#known.values()].map(({ key }) => key));
  }

  async tryOnce(): Promise<Try<Transacted<T>>> {
    const run = new Run(this.scope, this.isolation, this.#known, this.guard);
    try {
      const result = await unlessAborted(run.perform(this.apply), this.scope.signal);
      const response = await run.commit();
      if (response.succeeded) return { committed: withJson({ result, response }) };
      this.#known = run.readsAfterConflict(response);
      return { header: response.header, contested: run.firstContestedIn(this.#known) };
    } catch (error) {
      // If the revision being read was compacted meanwhile, start again.
      if (!isAnyError(error) || error.message !== errors.Compacted.message) throw error;
      if (!run.hasFailedRead) this.#ownCompactedErrors++;
      // The function reads an old revision itself, and may do so for ever.
      if (this.#ownCompactedErrors > LOSSES_MANY) throw error;
      this.#known = new Map();
      return {};
    }
  }
}
