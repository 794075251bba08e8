/** Sends a long list of pairs in transactions that fit the members' limits, several at a time. */
import { batchBytes, BatchLimits, halvesOf } from '../../../../client/history/txn-batches.js';
import { isError } from '../../../../common/api/errors.js';
import { sizeText } from '../../../../common/text/amounts.js';
import { shownBytes } from '../../../../common/text/escaping.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import type { Pair } from './spool.js';

const BATCH_BYTES = 256 * 1024;
const PARALLEL_BATCHES = 8;
const PARALLEL_BYTES = 2 * 1024 * 1024;

/** Returns results for a batch. It may be called again for parts of the batch if it throws. */
type Request<Item, Result> = (batch: readonly Item[]) => Promise<readonly Result[]>;

export class Batches {
  readonly #limits: BatchLimits;

  constructor(keys_max: number) {
    this.#limits = new BatchLimits(keys_max, BATCH_BYTES);
  }

  /** Yields results in order, and how many items are done. After a failure, no request is still under way. */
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

  /** A refused batch is halved until it fits, or until the key that is at fault stands alone. */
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

/** The batches of a round are under way together. */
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
