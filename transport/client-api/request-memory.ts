/** Bounds the memory held by messages whose requests are not answered yet. */
import { errorOf } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { txnSize } from '../../common/api/sizes.js';
import type { Request } from '../ports/client-api.js';
import type { HeldMessages } from '../wire/held-messages.js';

/** Such messages are exempt, so that large values cannot keep renewals out. The request queue limits their number. */
const SMALL_BYTES = 256;

export interface RequestMemory {
  /** Throws if `bytes` more would exceed the bound. The message was not processed, so it is safe to retry. */
  check(bytes: number): void;
  /**
   * Reserves `bytes`, and what the decoded requests take, until the returned function has been called once for each.
   * Its last call returns true. Throws as `check` does. Null stands for a request that could not be read.
   */
  hold(bytes: number, requests: readonly (Request | null)[]): () => boolean;
}

export function createRequestMemory(transactions: HeldMessages): RequestMemory {
  let held = 0;
  return {
    check: (bytes) => {
      if (held > 0 && bytes > SMALL_BYTES && held + bytes > limits.requests_waiting_bytes_max)
        throw errorOf('RequestTooManyRequests');
    },
    hold: (bytes, requests) => {
      const size = {
        pairs: requests.reduce((sum, each) => sum + (each?.op === 'kv.txn' ? txnSize(each.body) : 0), 0),
        bytes: 0,
      };
      if (!transactions.fits(size)) throw errorOf('RequestTooManyRequests');
      const release = transactions.hold(size);
      let left = requests.length;
      if (left > 0) held += bytes;
      return () => {
        left--;
        if (left > 0) return false;
        held -= bytes;
        release();
        return true;
      };
    },
  };
}
