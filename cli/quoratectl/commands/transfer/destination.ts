/** The requests of an import: it compares entries with the cluster, tries out the writes, and makes them. */
import { compare, op } from '../../../../client/txn.js';
import type { Kv, OpResponse } from '../../../../client/types.js';
import { EMPTY } from '../../../../common/base/bytes.js';
import { counted, grouped } from '../../../../common/text/amounts.js';
import { type Paced, pacer } from '../../cluster/pacer.js';
import { Batches } from './batches.js';
import type { Pair, Spool } from './spool.js';

/** A pair that the cluster does not have. */
export interface Change extends Pair {
  /** The key's mod revision when it was compared; 0 for a missing key. */
  readonly seen: number;
}

/** No key has this revision, so a write that expects it is checked by the members, but not made. */
const NEVER = Number.MAX_SAFE_INTEGER;

export class Destination {
  readonly #batches = new Batches();
  readonly #kv: Kv;
  readonly #paced: Paced;
  #written = 0;

  constructor(
    client: { readonly kv: Kv },
    private readonly report: (progress: string) => void,
  ) {
    this.#kv = client.kv;
    this.#paced = pacer(client, report);
  }

  get written(): number {
    return this.#written;
  }

  /** Yields the pairs that differ. The members compare the values, so large old values take no memory here. */
  differences(pairs: Spool<Pair>): AsyncIterable<readonly Change[]> {
    return this.#sendAll('compared', pairs, async (batch) => {
      const reads = batch.map(({ key, value }) =>
        op.txn([compare.value(key).equals(value)], [], [op.get(key, { keysOnly: true })]),
      );
      const { responses } = await this.#paced(() =>
        this.#kv
          .txn()
          .then(...reads)
          .commit(),
      );
      return batch.flatMap(({ key, value }, at) => {
        const seen = revisionIfDifferent(responses[at]);
        return seen === undefined ? [] : [{ key, value, seen }];
      });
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
    if (largest !== undefined) await this.#batches.sendOne([largest], (batch) => this.#tryOut(batch));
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

  async #tryOut(batch: readonly Change[]): Promise<readonly Change[]> {
    await this.#transact(batch.map((change) => ({ ...change, seen: NEVER })));
    return [];
  }

  async #transact(batch: readonly Change[]): Promise<boolean> {
    const { succeeded } = await this.#paced(() =>
      this.#kv
        .txn()
        .if(...batch.map(({ key, seen }) => compare.modRevision(key).equals(seen)))
        .then(...batch.map(({ key, value }) => op.put(key, value)))
        .commit(),
    );
    return succeeded;
  }
}

/** Undefined if the key has the value already. */
function revisionIfDifferent(response: OpResponse | undefined): number | undefined {
  if (response?.type !== 'txn') throw new Error('the cluster did not answer a comparison');
  if (response.succeeded) return undefined;
  const [read] = response.responses;
  return read?.type === 'get' ? (read.kvs[0]?.modRevision ?? 0) : 0;
}
