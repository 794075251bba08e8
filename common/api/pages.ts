/** Reads a range of keys in pages of a bounded size, whatever the size of its values. */
import { concatBytes, NUL } from '../base/bytes.js';
import { QuorateError } from './errors.js';
import { pairBytes } from './sizes.js';

/** The first page is short, because the size of the values is not known yet. Later pages aim at `bytes`. */
export const PAGE_SIZES = { first_keys: 16, keys_max: 4_096, bytes: 4 * 1024 * 1024 };
/** The factors by which the number of keys grows at most from page to page, and shrinks after too large a page. */
const GROWTH_MAX = 4;
const SHRINKAGE = 16;

interface Page {
  readonly kvs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  readonly more: boolean;
}

/** `read` gets at most `limit` keys, from `key` to the end of the range. */
export async function* pagesFrom<P extends Page>(
  start: Uint8Array,
  read: (key: Uint8Array, limit: number) => Promise<P>,
  sizes = PAGE_SIZES,
): AsyncGenerator<P> {
  let key = start;
  let limit = sizes.first_keys;
  for (;;) {
    let page: P;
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
    const keysWithinBytes = Math.ceil((limit * sizes.bytes) / bytes);
    limit = Math.min(sizes.keys_max, limit * GROWTH_MAX, keysWithinBytes);
  }
}
