/** Sends a long list of pairs in transactions that fit the members' limits, several at a time. */
import { errors, isError, QuorateError } from '../../../../common/api/errors.js';
import { pairBytes } from '../../../../common/api/sizes.js';
import { sizeText } from '../../../../common/text/amounts.js';
import { shownBytes } from '../../../../common/text/escaping.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import type { Pair } from './spool.js';

const PARALLEL_BATCHES = 8;

/** Returns results for a batch. It may be called again for parts of the batch if it throws. */
type Request<Item, Result> = (batch: readonly Item[]) => Promise<readonly Result[]>;

export class Batches {
  // Both shrink if the members refuse a transaction of this size. Nested transactions share --max-txn-ops.
  #keys_max = 120;
  #bytes_max = 256 * 1024;

  /** Yields results in order, and how many items are done. After a failure, no request is still under way. */
  async *send<Item extends Pair, Result>(items: Iterable<Item>, request: Request<Item, Result>) {
    let done = 0;
    for (const round of groupsOf(items, PARALLEL_BATCHES * this.#keys_max, PARALLEL_BATCHES * this.#bytes_max)) {
      const batches = [...groupsOf(round, this.#keys_max, this.#bytes_max)];
      const outcomes = await Promise.allSettled(batches.map((batch) => this.sendOne(batch, request)));
      const results = outcomes.flatMap((outcome) => {
        if (outcome.status === 'rejected') throw outcome.reason;
        return outcome.value;
      });
      done += round.length;
      yield { done, results };
    }
  }

  /** A refused batch is halved until it fits, or until the key that is at fault stands alone. */
  async sendOne<Item extends Pair, Result>(
    batch: readonly Item[],
    request: Request<Item, Result>,
  ): Promise<readonly Result[]> {
    try {
      return await request(batch);
    } catch (error) {
      const isTooLong = isError(error, 'TooManyOps');
      const isTooLarge = error instanceof QuorateError && error.message.startsWith(errors.RequestTooLarge.message);
      if (!isTooLong && !isTooLarge && !isError(error, 'PermissionDenied')) throw error;
      if (batch.length === 1) throw refusal(batch[0] as Item, error as Error);
      if (isTooLong) this.#keys_max = Math.min(this.#keys_max, Math.ceil(batch.length / 2));
      if (isTooLarge) this.#bytes_max = Math.min(this.#bytes_max, bytesOf(batch) / 2);
      return this.sendHalves(batch, request);
    }
  }

  async sendHalves<Item extends Pair, Result>(
    batch: readonly Item[],
    request: Request<Item, Result>,
  ): Promise<Result[]> {
    const middle = Math.ceil(batch.length / 2);
    const first = await this.sendOne(batch.slice(0, middle), request);
    const second = await this.sendOne(batch.slice(middle), request);
    return [...first, ...second];
  }
}

const bytesOf = (pairs: readonly Pair[]): number => pairs.reduce((sum, pair) => sum + pairBytes(pair), 0);

function refusal({ key, value }: Pair, cause: Error): CommandFailure {
  const pair = `key "${shownBytes(key)}" with a value of ${sizeText(value.length)}`;
  return new CommandFailure(exitCodes.error, `${cause.message} (${pair})`, { cause });
}

/** An item above `bytes_max` is a group of its own. */
function* groupsOf<Item extends Pair>(items: Iterable<Item>, keys_max: number, bytes_max: number): Generator<Item[]> {
  let group: Item[] = [];
  let bytes = 0;
  for (const item of items) {
    if (group.length >= keys_max || (group.length > 0 && bytes + pairBytes(item) > bytes_max)) {
      yield group;
      group = [];
      bytes = 0;
    }
    group.push(item);
    bytes += pairBytes(item);
  }
  if (group.length > 0) yield group;
}
