/** One run of the function of `transact`: it records the reads, collects the writes, and commits all or none. */
import { compareBytes } from '../../common/base/bytes.js';
import { badRequest, QuorateError } from '../../common/api/errors.js';
import { checkOptions, type OptionKinds, withoutOptions } from '../arguments/options.js';
import { toBytes } from '../convert/requests.js';
import { compare, op } from '../txn.js';
import type { Bytes, Client, Comparison, KeyValue, Op, PutOptions, TxnResponse } from '../types.js';
import { kvsOf } from './reads.js';
import type { Scope } from '../scope/scope.js';
import { hiddenOf, HIDDEN } from '../hidden.js';

/**
 * The guarantees of a commit, strongest first:
 * - `serializableSnapshot`: all reads are of one revision, and neither what was read nor what is written was changed
 *   since.
 * - `serializable`: all reads are of one revision, and what was read was not changed since.
 * - `repeatableReads`: what was read was not changed since, but two keys may have been read at different revisions.
 * - `readCommitted`: reads see only what was committed; what was read may have changed since.
 */
export type Isolation = 'serializableSnapshot' | 'serializable' | 'repeatableReads' | 'readCommitted';

/** The reads and writes of one run of `transact`. */
export interface Stm {
  /** The value as the transaction sees it, including its own writes. Undefined if there is none. */
  get(key: Bytes): Promise<Uint8Array | undefined>;
  /** The key's mod revision; 0 if it does not exist. */
  revision(key: Bytes): Promise<number>;
  /** Writes the key when the transaction commits. */
  put(key: Bytes, value: Bytes, options?: Pick<PutOptions, 'lease' | 'ttlMs' | 'ignoreLease'>): void;
  /** Deletes the key when the transaction commits. */
  delete(key: Bytes): void;
}

interface HiddenStm {
  readonly scope: Scope;
  readonly isolation: Isolation;
}

/** The scope of a program's transaction, for a recipe of `client` that joins it. */
export function scopeOfStm(stm: Stm, client: Client): Scope {
  const hidden = (stm as { readonly [HIDDEN]?: HiddenStm })[HIDDEN];
  if (hidden === undefined) throw badRequest('client: the option stm must be the argument that transact has passed');
  if (compareBytes(hiddenOf(hidden.scope.client).prefix, hiddenOf(client).prefix) !== 0) {
    throw badRequest('client: the option stm is from another namespace; give transact the client of the recipe');
  }
  if (hidden.isolation === 'readCommitted') {
    throw badRequest('client: the option stm has the isolation readCommitted; a recipe needs a stronger one');
  }
  return hidden.scope;
}

const PUT: OptionKinds<NonNullable<Parameters<Stm['put']>[2]>> = {
  lease: 'bigint',
  ttlMs: 'number',
  ignoreLease: 'boolean',
};

/** One key as it was read. */
interface Read {
  readonly key: Uint8Array;
  readonly kv: KeyValue | undefined;
  /** The store revision at which it was read. */
  readonly revision: number;
}

interface Write {
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly operation: Op;
}

/** By the key in hexadecimal. */
export type Reads = ReadonlyMap<string, Read>;

/** Reads the keys in one transaction, so at one revision. */
export async function readAll(scope: Scope, keys: readonly Uint8Array[]): Promise<Reads> {
  if (keys.length === 0) return new Map();
  const gets = keys.map((key) => op.get(key));
  return readsOf(keys, (await scope.commit([], gets)).responses);
}

function readsOf(keys: readonly Uint8Array[], responses: TxnResponse['responses']): Reads {
  const reads = keys.map((key, at): Read => {
    const [kv] = kvsOf(responses[at]);
    return { key, kv, revision: responses[at]?.header.revision ?? 0 };
  });
  return new Map(reads.map((read) => [read.key.toHex(), read]));
}

const AWAIT_ALL = 'let the function await all its work, for example with Promise.all instead of forEach';

/** The promise of a read. It counts who waits for it, because a read that nobody awaits can lead to no write. */
class Reading<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  waiters = 0;

  override then<A = T, B = never>(
    onRead?: ((value: T) => A | PromiseLike<A>) | null,
    onFailure?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.waiters++;
    const served = (): void => {
      this.waiters--;
    };
    super.then(served, served);
    return super.then(onRead, onFailure);
  }
}

export class Run {
  readonly #reads = new Map<string, Read>();
  readonly #writes = new Map<string, Write>();
  readonly #readings: Reading<unknown>[] = [];
  readonly #atOneRevision: boolean;
  /** With `#atOneRevision`: the revision of the `known` keys, or else of the first read. 0 reads the latest. */
  #revision: number;
  #hasFailedRead = false;
  #isCommitSent = false;

  /** `known` holds the keys that were read before this run. */
  constructor(
    private readonly scope: Scope,
    private readonly isolation: Isolation,
    private readonly known: Reads,
    private readonly guard: Comparison | undefined,
  ) {
    const [firstKnown] = known.values();
    this.#atOneRevision = isolation === 'serializableSnapshot' || isolation === 'serializable';
    this.#revision = this.#atOneRevision ? (firstKnown?.revision ?? 0) : 0;
  }

  get hasFailedRead(): boolean {
    return this.#hasFailedRead;
  }

  /** [safety] Rejects if the function has left work behind, whose writes would miss the commit. */
  async perform<T>(apply: (stm: Stm) => T | Promise<T>): Promise<T> {
    const stm: Stm = {
      get: withoutOptions('stm.get', (key) => this.#track(this.#get(key))),
      revision: withoutOptions('stm.revision', (key) => this.#track(this.#modRevision(key))),
      put: (key, value, options) => {
        checkOptions('stm.put', options, PUT);
        this.#write(key, toBytes('the value', value), op.put(key, value, options));
      },
      delete: withoutOptions('stm.delete', (key) => this.#write(key, undefined, op.delete(key))),
    };
    const hidden: HiddenStm = { scope: this.scope, isolation: this.isolation };
    const result = await apply(Object.assign(stm, { [HIDDEN]: hidden }));
    this.#requireNoWaiters();
    // Work that waits only for settled promises ends within this turn of the event loop.
    await new Promise<void>((resolve) => this.scope.clock.soon(resolve));
    this.#requireNoWaiters();
    return result;
  }

  /** Rejects if the guard is false, which no further run would change. */
  async commit(): Promise<TxnResponse> {
    this.#isCommitSent = true;
    const writes = [...this.#writes.values()].map(({ operation }) => operation);
    const gets = [...this.#reads.values()].map(({ key }) => op.get(key));
    const guards = this.guard === undefined ? [] : [this.guard];
    const checks = guards.map((guard) => op.txn([guard], []));
    const once = this.scope.with({ isOnce: true });
    const response = await once.commit([...guards, ...this.#conditions()], writes, [...gets, ...checks]);
    const check = response.succeeded ? undefined : response.responses[gets.length];
    if (check?.type !== 'txn' || check.succeeded) return response;
    throw new QuorateError('FailedPrecondition', 'quorate: the guard of transact is false, so nothing was written');
  }

  /** The values that the failed commit read. The next run begins with them, which saves a round trip. */
  readsAfterConflict({ responses }: TxnResponse): Reads {
    const keys = [...this.#reads.values()].map(({ key }) => key);
    return readsOf(keys, responses);
  }

  firstContestedIn(latest: Reads): string | undefined {
    return this.#reads
      .keys()
      .filter((name) => this.#writes.has(name))
      .find((name) => this.#reads.get(name)?.kv?.modRevision !== latest.get(name)?.kv?.modRevision);
  }

  #requireNoWaiters(): void {
    if (this.#readings.every(({ waiters }) => waiters === 0)) return;
    const what = 'the function of transact returned while a part of it still waited for a read';
    throw badRequest(`client: ${what}, so nothing was written; ${AWAIT_ALL}`);
  }

  #track<T>(read: Promise<T>): Promise<T> {
    const reading = new Reading<T>((resolve, reject) => void read.then(resolve, reject));
    // A function that fails at one read never awaits its other reads, which must not become unhandled rejections.
    void Promise.prototype.then.call(reading, undefined, () => (this.#hasFailedRead = true));
    this.#readings.push(reading);
    return reading;
  }

  async #get(given: Bytes): Promise<Uint8Array | undefined> {
    const key = toBytes('the key', given);
    const found = this.#writes.get(key.toHex()) ?? (await this.#read(key)).kv;
    return found?.value?.slice();
  }

  async #modRevision(key: Bytes): Promise<number> {
    return (await this.#read(toBytes('the key', key))).kv?.modRevision ?? 0;
  }

  async #read(key: Uint8Array): Promise<Read> {
    const name = key.toHex();
    const isRepeatable = this.isolation !== 'readCommitted';
    const before = this.#reads.get(name);
    if (before !== undefined && isRepeatable) return before;
    // With `readCommitted`, a second read of a key goes to the cluster again.
    const prefetched = before === undefined ? this.known.get(name) : undefined;
    const found = prefetched ?? (await this.#fetch(key));
    // A read that has arrived after the commit is no part of it.
    if (this.#isCommitSent) return found;
    // [safety] Of two concurrent reads of a key, the commit checks only one.
    const first = this.#reads.getOrInsert(name, found);
    return isRepeatable ? first : found;
  }

  async #fetch(key: Uint8Array): Promise<Read> {
    const wanted = this.#revision;
    const { kvs, header } = await this.scope.get(key, { revision: wanted });
    const found = { key, kv: kvs[0], revision: wanted || header.revision };
    if (!this.#atOneRevision) return found;
    this.#revision ||= found.revision;
    // Reads that began together may have met different revisions.
    return found.revision === this.#revision ? found : this.#fetch(key);
  }

  #write(given: Bytes, value: Uint8Array | undefined, operation: Op): void {
    if (this.#isCommitSent) {
      throw badRequest(`client: a write came after transact had sent its commit, and is not stored; ${AWAIT_ALL}`);
    }
    const key = toBytes('the key', given);
    this.#writes.set(key.toHex(), { key, value, operation });
  }

  #conditions(): readonly Comparison[] {
    if (this.isolation === 'readCommitted') return [];
    const reads = [...this.#reads.values()];
    const unchanged = reads.map(({ key, kv }) => compare.modRevision(key).equals(kv?.modRevision ?? 0));
    if (this.isolation !== 'serializableSnapshot' || reads.length === 0) return unchanged;
    const notOverwritten = this.#writes.values().map(({ key }) => compare.modRevision(key).less(this.#revision + 1));
    return [...unchanged, ...notOverwritten];
  }
}
