/** Reads a range of keys in pages of a few megabytes, whatever the size of its values. */
import { QuorateError } from '../../common/api/errors.js';
import { pairBytes } from '../../common/api/sizes.js';
import { concatBytes, NUL } from '../../common/base/bytes.js';
import type { GetResponse } from '../types.js';

export const PAGE_KEYS_MIN = 16;
const PAGE_KEYS_MAX = 4_096;
const PAGE_BYTES = 4 * 1024 * 1024;
/** The factors by which the number of keys grows at most from page to page, and shrinks after too large a page. */
const GROWTH_MAX = 4;
const SHRINKAGE = 16;

/** `read` gets at most `limit` keys, from `key` to the end of the range. */
export async function* pagesFrom(
  start: Uint8Array,
  read: (key: Uint8Array, limit: number) => Promise<GetResponse>,
): AsyncGenerator<GetResponse> {
  let key = start;
  let limit = PAGE_KEYS_MIN;
  for (;;) {
    let page: GetResponse;
    try {
      page = await read(key, limit);
    } catch (error) {
      const isTooLarge = error instanceof QuorateError && error.code === 'ResourceExhausted';
      if (!isTooLarge || limit === 1) throw error;
      limit = Math.ceil(limit / SHRINKAGE);
      continue;
    }
    yield page;
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    key = concatBytes([last.key, NUL]);
    const bytes = page.kvs.reduce((sum, pair) => sum + pairBytes(pair), 0);
    const keysWithinBytes = Math.ceil((limit * PAGE_BYTES) / bytes);
    limit = Math.min(PAGE_KEYS_MAX, limit * GROWTH_MAX, keysWithinBytes);
  }
}
