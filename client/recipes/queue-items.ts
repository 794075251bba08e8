/** Reads a queue's items, and skips the other keys below its prefix, such as a program's data or a nested queue. */
import type { Bytes, GetOptions, GetResponse, KeyValue } from '../types.js';
import { textOf } from './reads.js';
import type { Scope } from '../scope/scope.js';

/** Each further read of a search lists this many times more keys. */
const SEARCH_GROWTH = 16;

export class QueueItems {
  constructor(
    private readonly prefix: string,
    /** Matches what follows `prefix/` in the key of an item. That begins with a digit. */
    private readonly itemName: RegExp,
  ) {}

  /** Up to `limit` items, in the order of the options. None means that the range has none. */
  async first(
    scope: Scope,
    limit: number,
    options: GetOptions = {},
    from: Bytes = `${this.prefix}/0`,
  ): Promise<GetResponse> {
    // The colon follows the digits in ASCII.
    const range = { rangeEnd: `${this.prefix}/:`, ...options };
    const page = await scope.get(from, { ...range, limit });
    if (page.kvs.every(this.#isItem)) return page;
    let listed = SEARCH_GROWTH * limit;
    for (;;) {
      const keys = await scope.get(from, { ...range, limit: listed, keysOnly: true });
      const items = keys.kvs.filter(this.#isItem).slice(0, limit);
      if (items.length > 0) {
        const kvs = options.keysOnly ? items : await withValues(scope, items);
        // Other consumers may have taken them all meanwhile.
        if (kvs.length > 0) return { ...keys, kvs };
      } else if (keys.more) listed *= SEARCH_GROWTH;
      else return { ...keys, kvs: [] };
    }
  }

  readonly #isItem = ({ key }: KeyValue): boolean => this.itemName.test(textOf(key).slice(`${this.prefix}/`.length));
}

async function withValues(scope: Scope, items: readonly KeyValue[]): Promise<KeyValue[]> {
  const responses = await Promise.all(items.map(({ key }) => scope.get(key)));
  return responses.flatMap(({ kvs }) => kvs);
}
