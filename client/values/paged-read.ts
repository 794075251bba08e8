/** Where a long read stands: its pages are all at the revision of the first, and their size adapts to the values. */
import { errorOf, isError } from '../../common/api/errors.js';
import { pairBytes } from '../../common/api/sizes.js';
import { isForeign } from '../connection/retry-policy.js';

/** Few, since the size of the values is not known yet. */
const FIRST_PAGE_KEYS = 32;
const PAGE_KEYS_MAX = 16_384;
const PAGE_BYTES = 2 * 1024 * 1024;

interface Page {
  readonly kvs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  readonly more: boolean;
}

export class PagedRead {
  /** 0: the next page is the first. */
  revision = 0;
  limit = FIRST_PAGE_KEYS;
  /** The last key that was read. Undefined at the start of a range. */
  after: Uint8Array | undefined;
  #clusterId = 0n;

  /** Moves past a page. The next has at most `growth` times as many keys. Throws if it is from another cluster. */
  advance(clusterId: bigint, revision: number, { kvs, more }: Page, growth = 4): void {
    if (this.revision > 0 && clusterId !== this.#clusterId) throw errorOf('ClusterIDMismatch');
    this.#clusterId = clusterId;
    this.revision ||= revision;
    this.after = more ? kvs.at(-1)?.key : undefined;
    const fitting = (kvs.length * PAGE_BYTES) / kvs.reduce((sum, kv) => sum + pairBytes(kv), 0);
    this.limit = more ? Math.ceil(Math.min(PAGE_KEYS_MAX, growth * this.limit, fitting)) : FIRST_PAGE_KEYS;
  }

  shrink(): void {
    this.limit = Math.ceil(this.limit / 8);
  }

  /** Starts over if the revision is gone, and asks for less if the page was too large. Throws any other error. */
  recover(error: unknown): void {
    if (isError(error, 'Compacted') || isError(error, 'FutureRev') || isForeign(error))
      [this.revision, this.after] = [0, undefined];
    else if (isError(error, 'AnswerTooLarge') && this.limit > 1) this.shrink();
    else throw error;
  }
}
