/** The requests of an import, sent in batches: compares entries with the cluster, tests the writes, and makes them. */
import { PLAUSIBLE_TTL_MS } from '../../../../client/convert/requests.js';
import { batchBytes, BatchLimits, halvesOf } from '../../../../client/history/txn-batches.js';
import { compare, op } from '../../../../client/txn.js';
import { paced } from '../../../../client/connection/send/repeat.js';
import type { CallOptions, Kv, Op, OpResponse } from '../../../../client/types.js';
import { isError } from '../../../../common/api/errors.js';
import { EMPTY } from '../../../../common/base/bytes.js';
import { limits } from '../../../../common/limits.js';
import { counted, grouped, sizeText } from '../../../../common/text/amounts.js';
import { shownBytes } from '../../../../common/text/escaping.js';
import { realClock } from '../../../../server/system/clock.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import type { Pair, Spool } from './spool.js';

/** A pair that the cluster does not have. */
export interface Change extends Pair {
  /** The key's mod revision when it was compared; 0 for a missing key. */
  readonly seen: number;
}

/** No key has this revision, so the members validate a write that expects it, but do not apply it. */
const NEVER = Number.MAX_SAFE_INTEGER;
/** Within the default of --max-txn-ops. */
const BATCH_KEYS = 120;

export class Destination {
  readonly #batches = new Batches(BATCH_KEYS);
  readonly #singles = new Batches(1);
  readonly #kv: Kv;
  readonly #call: CallOptions;
  #written = 0;

  constructor(
    client: { readonly kv: Kv },
    private readonly report: (progress: string) => void,
    /** A pair with a TTL then differs even from an equal value, which would expire at another time. */
    private readonly renewsTtls = false,
  ) {
    this.#kv = client.kv;
    this.#call = paced(report);
  }

  get written(): number {
    return this.#written;
  }

  /**
   * Yields the pairs that differ. The members compare the values, so large old values take no memory here. A nested
   * transaction could compare each key of a batch, but would go through the Raft log with all its values.
   */
  differences(pairs: Spool<Pair>): AsyncIterable<readonly Change[]> {
    return this.#sendAll('compared', pairs, async (batch) => {
      const suspects = await this.#unlessAllEqual(batch);
      return batch.length === 1 ? suspects : this.#compareEach(suspects);
    });
  }

  /** Throws if the largest change does not fit into a request. */
  async checkSize(changes: Spool<Change>): Promise<void> {
    // A write names its key twice.
    const sizeOf = ({ key, value }: Change): number => 2 * key.length + value.length;
    let largest: Change | undefined;
    for (const change of changes) {
      if (largest === undefined || sizeOf(change) > sizeOf(largest)) largest = change;
    }
    if (largest === undefined) return;
    // The value is zeroed, because the trial write stays in the members' logs and the value may be a secret.
    const blank = { ...largest, value: new Uint8Array(largest.value.length) };
    await this.#batches.sendOne([blank], (batch) => this.#tryOut(batch));
  }

  /** Throws if the user may not write one of the keys. */
  async checkPermissions(changes: Spool<Change>): Promise<void> {
    const request = (batch: readonly Change[]) => this.#tryOut(batch.map((change) => ({ ...change, value: EMPTY })));
    for await (const { done } of this.#batches.send(changes, request)) {
      this.report(`checked the permissions for ${grouped(done)} of ${counted(changes.length, 'key')}`);
    }
  }

  /** [safety] Yields the changes that were not written, because their keys have changed since the comparison. */
  write(changes: Spool<Change>): AsyncIterable<readonly Change[]> {
    const request = async (batch: readonly Change[]): Promise<readonly Change[]> => {
      const succeeded = await this.#transact(batch);
      if (!succeeded) return batch.length === 1 ? batch : this.#batches.sendHalves(batch, request);
      this.#written += batch.length;
      return [];
    };
    return this.#sendAll('wrote', changes, request);
  }

  async *#sendAll<Item extends Pair>(
    verb: string,
    items: Spool<Item>,
    request: (batch: readonly Item[]) => Promise<readonly Change[]>,
  ): AsyncGenerator<readonly Change[]> {
    for await (const { done, results } of this.#batches.send(items, request)) {
      this.report(`${verb} ${grouped(done)} of ${counted(items.length, 'key')}`);
      yield results;
    }
  }

  /** Returns nothing if the cluster has all the pairs. Otherwise it returns them all, each with its key's revision. */
  async #unlessAllEqual(batch: readonly Pair[]): Promise<readonly Change[]> {
    const isEqual = ({ key, value, expires_ms }: Pair) =>
      this.renewsTtls && expires_ms !== undefined
        ? compare.modRevision(key).equals(NEVER)
        : compare.value(key).equals(value);
    const { succeeded, responses } = await this.#kv
      .txn()
      .if(...batch.map(isEqual))
      .else(...batch.map(({ key }) => op.get(key, { keysOnly: true })))
      .commit(this.#call);
    if (succeeded) return [];
    return batch.map((pair, at) => ({ ...pair, seen: modRevisionIn(responses[at]) }));
  }

  async #compareEach(suspects: readonly Change[]): Promise<readonly Change[]> {
    const request = async (single: readonly Change[]): Promise<readonly Change[]> => {
      const isMissing = single[0]?.seen === 0;
      return isMissing ? single : this.#unlessAllEqual(single);
    };
    const changes: Change[] = [];
    for await (const { results } of this.#singles.send(suspects, request)) changes.push(...results);
    return changes;
  }

  async #tryOut(batch: readonly Change[]): Promise<readonly Change[]> {
    await this.#transact(batch.map((change) => ({ ...change, seen: NEVER })));
    return [];
  }

  async #transact(batch: readonly Change[]): Promise<boolean> {
    const { succeeded } = await this.#kv
      .txn()
      .if(...batch.map(({ key, seen }) => compare.modRevision(key).equals(seen)))
      .then(...batch.map(putOf))
      .commit(this.#call);
    return succeeded;
  }
}

/** A key that has expired during the import gets the shortest TTL. */
function putOf({ key, value, expires_ms }: Pair): Op {
  if (expires_ms === undefined) return op.put(key, value);
  const left_ms = Math.ceil(expires_ms - realClock.now_ms());
  return op.put(key, value, { ttlMs: Math.min(Math.max(left_ms, PLAUSIBLE_TTL_MS), limits.lease_ttl_ms_max) });
}

function modRevisionIn(response: OpResponse | undefined): number {
  if (response?.type !== 'get') throw new Error('the cluster did not answer a comparison');
  return response.kvs[0]?.modRevision ?? 0;
}

const BATCH_BYTES = 256 * 1024;
const PARALLEL_BATCHES = 8;
const PARALLEL_BYTES = 2 * 1024 * 1024;

/** Returns results for a batch. It may be called again for parts of the batch if it throws. */
type Request<Item, Result> = (batch: readonly Item[]) => Promise<readonly Result[]>;

/** Sends a long list of pairs in transactions that fit the members' limits, several at a time. */
class Batches {
  readonly #limits: BatchLimits;

  constructor(keys_max: number) {
    this.#limits = new BatchLimits(keys_max, BATCH_BYTES);
  }

  /** Yields the results in order, with the number of items done. When it throws, no request is still in flight. */
  async *send<Item extends Pair, Result>(items: Iterable<Item>, request: Request<Item, Result>) {
    let done = 0;
    for (const batches of roundsOf(this.#limits.batchesOf(items))) {
      const outcomes = await Promise.allSettled(batches.map((batch) => this.sendOne(batch, request)));
      const results = outcomes.flatMap((outcome) => {
        if (outcome.status === 'rejected') throw outcome.reason;
        return outcome.value;
      });
      done += batches.flat().length;
      yield { done, results };
    }
  }

  /** A rejected batch is halved until it fits, or until only the offending key is left. */
  async sendOne<Item extends Pair, Result>(
    batch: readonly Item[],
    request: Request<Item, Result>,
  ): Promise<readonly Result[]> {
    try {
      return await request(batch);
    } catch (error) {
      const mayPassInParts = this.#limits.shrink(batch, error) || isError(error, 'PermissionDenied');
      if (!mayPassInParts) throw error;
      if (batch.length === 1) throw refusal(batch[0] as Item, error as Error);
      return this.sendHalves(batch, request);
    }
  }

  async sendHalves<Item extends Pair, Result>(
    batch: readonly Item[],
    request: Request<Item, Result>,
  ): Promise<Result[]> {
    const [first, second] = halvesOf(batch);
    return [...(await this.sendOne(first, request)), ...(await this.sendOne(second, request))];
  }
}

function refusal({ key, value }: Pair, cause: Error): CommandFailure {
  const pair = `key "${shownBytes(key)}" with a value of ${sizeText(value.length)}`;
  return new CommandFailure(exitCodes.error, `${cause.message} (${pair})`, { cause });
}

/** Groups batches into rounds. The batches of a round are sent in parallel. */
function* roundsOf<Item extends Pair>(batches: Iterable<Item[]>): Generator<Item[][]> {
  let round: Item[][] = [];
  for (const batch of batches) {
    round.push(batch);
    if (round.length < PARALLEL_BATCHES && batchBytes(round.flat()) < PARALLEL_BYTES) continue;
    yield round;
    round = [];
  }
  if (round.length > 0) yield round;
}
