/**
 * Reads what only a write's answer needs: its ranges and previous pairs. The write's changes depend on none of it, so
 * the response was abandoned when it costs too much, and the write is applied all the same.
 */
import type { KeyValue, RangeRequest, RangeResult } from '../../common/api/store-types.js';
import { limits } from '../../common/limits.js';
import type { Revision } from '../../common/raft-types.js';
import { keyBytesOf, type Reading } from '../read/locate.js';
import { type Located, returnsAllRows } from '../read/range.js';
import { UNCOUNTED } from '../state/read-budget.js';
import { rangeAt } from '../read/reads.js';
import { readRecords } from '../read/records.js';
import type { StoreState } from '../state/store-state.js';
import { memoryInUse } from '../state/usage.js';
import { KV_WEIGHT, weightOfKvs } from '../../common/operations/kv-results.js';
import { newTally } from '../../common/api/cost.js';

/** What a pair counts for besides its key and value: about what its other fields take in an answer. */
const ROW_BYTES = 64;

/** What a large answer and the stored data may take together, as a multiple of the limit for data. */
const ANSWER_AND_DATA_SHARE = 1.5;

const GIVEN_UP = new Error('the response was abandoned');

/**
 * [safety] Every member records the same result. What is counted does not depend on caches or flushes, and a member
 * that will not answer stops early only once the result is too large to be recorded.
 */
export class AnswerReader {
  isGivenUp = false;
  read_bytes = 0;
  /** All that the command examines, be it for its answer or for its changes. */
  readonly tally = newTally();
  /** No more than the result's weight. */
  #weight = 0;

  constructor(
    private readonly state: StoreState,
    private readonly isAwaited: boolean,
  ) {}

  async range(request: RangeRequest): Promise<RangeResult> {
    const revision = this.state.overlay.visibleRevision as Revision;
    const isReturned = returnsAllRows(request);
    const result = await this.#read(isReturned, (reading) => rangeAt(reading, request, revision));
    if (result !== null && !isReturned) this.#weight += weightOfKvs(result.kvs);
    return result ?? { revision, kvs: [], more: false, count: 0 };
  }

  async previous(located: readonly Located[]): Promise<readonly KeyValue[]> {
    const rows = await this.#read(true, (reading) => {
      reading.share.takeKeys(located.length, keyBytesOf(located));
      return readRecords(reading, located, true);
    });
    return rows ?? [];
  }

  /** An answer is in memory twice, as pairs and encoded. One that is larger than a read's needs memory to spare. */
  #canAnswer(): boolean {
    if (!this.isAwaited) return false;
    if (this.#weight <= limits.read_bytes_max) return true;
    return this.#weight + memoryInUse(this.state) <= ANSWER_AND_DATA_SHARE * this.state.memory_limit;
  }

  /** `isReturned`: all that `work` reads is part of the result. Null once the response was abandoned. */
  async #read<T>(isReturned: boolean, work: (reading: Reading) => Promise<T>): Promise<T | null> {
    if (this.isGivenUp) return null;
    const take = (rows: number, bytes: number): void => {
      this.read_bytes += rows * ROW_BYTES + bytes;
      if (isReturned) this.#weight += rows * KV_WEIGHT + bytes;
      if (this.read_bytes > limits.write_read_bytes_max) throw GIVEN_UP;
      if (this.#weight > limits.outcome_bytes_max && !this.#canAnswer()) throw GIVEN_UP;
    };
    const { state } = this;
    try {
      return await work({
        state,
        pace: state.pace,
        tally: this.tally,
        share: { ...UNCOUNTED, takeKeys: take, takeValues: (bytes) => take(0, bytes) },
      });
    } catch (error) {
      if (error !== GIVEN_UP) throw error;
      this.isGivenUp = true;
      return null;
    }
  }
}
