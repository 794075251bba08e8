/** Reads a queue's items, and skips the other keys below its prefix, such as a program's data or a nested queue. */
import type { Bytes, CallOptions, Client, GetOptions, GetResponse, KeyValue } from '../types.js';
import { textOf } from './reads.js';

/** Each further read of a search lists this many times more keys. */
const SEARCH_GROWTH = 16;

export class QueueItems {
  constructor(
    private readonly client: Client,
    private readonly prefix: string,
    /** Matches what follows `prefix/` in the key of an item. That begins with a digit. */
    private readonly itemName: RegExp,
  ) {}

  /** Up to `limit` items, in the order of the options. None means that the range has none. */
  async first(
    limit: number,
    options: GetOptions & CallOptions,
    from: Bytes = `${this.prefix}/0`,
  ): Promise<GetResponse> {
    // The colon follows the digits in ASCII.
    const range = { rangeEnd: `${this.prefix}/:`, ...options };
    const page = await this.client.kv.get(from, { ...range, limit });
    if (page.kvs.every(this.#isItem)) return page;
    let listed = SEARCH_GROWTH * limit;
    for (;;) {
      const keys = await this.client.kv.get(from, { ...range, limit: listed, keysOnly: true });
      const items = keys.kvs.filter(this.#isItem).slice(0, limit);
      if (items.length > 0) {
        const kvs = options.keysOnly ? items : await this.#withValues(items, options.signal);
        // Other consumers may have taken them all meanwhile.
        if (kvs.length > 0) return { ...keys, kvs };
      } else if (keys.more) listed *= SEARCH_GROWTH;
      else return { ...keys, kvs: [] };
    }
  }

  readonly #isItem = ({ key }: KeyValue): boolean => this.itemName.test(textOf(key).slice(`${this.prefix}/`.length));

  async #withValues(items: readonly KeyValue[], signal: AbortSignal | undefined): Promise<KeyValue[]> {
    const responses = await Promise.all(items.map(({ key }) => this.client.kv.get(key, { signal })));
    return responses.flatMap(({ kvs }) => kvs);
  }
}
