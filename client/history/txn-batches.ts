/** Cuts a long list of pairs into transactions, and learns the members' limits from their refusals. */
import { isError, isTooLarge } from '../../common/api/errors.js';
import { pairBytes } from '../../common/api/sizes.js';

type Pair = Parameters<typeof pairBytes>[0];

export class BatchLimits {
  #keys_max: number;
  #bytes_max: number;

  constructor(keys_max: number, bytes_max: number) {
    this.#keys_max = keys_max;
    this.#bytes_max = bytes_max;
  }

  /** Each batch follows the limits as they are when it is cut. An item that exceeds them gets its own batch. */
  *batchesOf<Item extends Pair>(items: Iterable<Item>): Generator<Item[]> {
    let batch: Item[] = [];
    let bytes = 0;
    for (const item of items) {
      const isFull = batch.length >= this.#keys_max || bytes + pairBytes(item) > this.#bytes_max;
      if (isFull && batch.length > 0) {
        yield batch;
        batch = [];
        bytes = 0;
      }
      batch.push(item);
      bytes += pairBytes(item);
    }
    if (batch.length > 0) yield batch;
  }

  /** Lowers a limit to half of the refused batch. False if the error is not about its size. */
  shrink(batch: readonly Pair[], error: unknown): boolean {
    if (isError(error, 'TooManyOps')) this.#keys_max = Math.min(this.#keys_max, Math.ceil(batch.length / 2));
    else if (isTooLarge(error)) this.#bytes_max = Math.min(this.#bytes_max, batchBytes(batch) / 2);
    else return false;
    return true;
  }
}

export const batchBytes = (batch: readonly Pair[]): number => batch.reduce((sum, pair) => sum + pairBytes(pair), 0);

export function halvesOf<Item>(batch: readonly Item[]): [Item[], Item[]] {
  const middle = Math.ceil(batch.length / 2);
  return [batch.slice(0, middle), batch.slice(middle)];
}
