/**
 * Finds keys that exist only at a mirror's destination: those deleted while no mirror ran, and those of other writers.
 * The source's history distinguishes them, unless it is compacted.
 */
import { PAGE_SIZES, pagesFrom } from '../../../../common/api/pages.js';
import { concatBytes, NUL, prefixEnd } from '../../../../common/base/bytes.js';
import type { CompactedError } from '../../../../client/watch-types.js';
import type { Client, KeyValue } from '../../../../client/types.js';
import { withinLimits } from '../../../../client/connection/wait.js';

interface Prefixes {
  readonly from: Uint8Array;
  readonly to: Uint8Array;
}

export interface Surplus {
  /** Looks at the destination from the source's key `first` on, up to `last`, or to the end. */
  compare(first: Uint8Array, last: Uint8Array | undefined, there: readonly KeyValue[]): Promise<void>;
  /** Splits the surplus, as source keys, into those that the source deleted up to this revision and unknown ones. */
  judge(revision: number): Promise<{ readonly gone: readonly Uint8Array[]; readonly unknown: readonly Uint8Array[] }>;
}

/** The keys of a page are written at the same time. */
export const MIRROR_PAGES = { ...PAGE_SIZES, first_keys: 1_000, keys_max: 1_000 };

/** Where a range over all keys with this prefix begins. */
export const firstKey = (prefix: Uint8Array): Uint8Array => (prefix.length === 0 ? NUL : prefix);

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');

export function createSurplus(source: Client, destination: Client, { from, to }: Prefixes): Surplus {
  const found = new Map<string, Uint8Array>();
  const moved = (key: Uint8Array): Uint8Array => concatBytes([to, key.subarray(from.length)]);
  return {
    async compare(first, last, there) {
      const known = new Set(there.map(({ key }) => textOf(key)));
      const rangeEnd = last === undefined ? prefixEnd(to) : concatBytes([moved(last), NUL]);
      const read = (key: Uint8Array, limit: number) =>
        withinLimits(destination, () => destination.kv.get(key, { rangeEnd, limit, keysOnly: true }));
      for await (const { kvs } of pagesFrom(firstKey(moved(first)), read, MIRROR_PAGES)) {
        for (const kv of kvs) {
          const original = concatBytes([from, kv.key.subarray(to.length)]);
          if (!known.has(textOf(original))) found.set(textOf(original), original);
        }
      }
    },
    async judge(revision) {
      const gone = found.size === 0 ? [] : await deletedAmong(source, from, found, revision);
      for (const key of gone) found.delete(textOf(key));
      return { gone, unknown: [...found.values()] };
    },
  };
}

/** Reads the deletions of all the history that there is, until each key is found. */
async function deletedAmong(
  source: Client,
  from: Uint8Array,
  wanted: ReadonlyMap<string, Uint8Array>,
  until: number,
): Promise<readonly Uint8Array[]> {
  const gone = new Map<string, Uint8Array>();
  const range = { rangeEnd: prefixEnd(from), filters: ['noput'] as const };
  for (let startRevision = 1; startRevision <= until;) {
    const watcher = source.watch(firstKey(from), { ...range, startRevision });
    try {
      await watcher.created;
      // Answered once the watcher has delivered all history. A watcher that has ended throws when it is read.
      watcher.requestProgress().catch(() => undefined);
      for await (const { header, events } of watcher) {
        for (const { kv } of events) {
          const key = wanted.get(textOf(kv.key));
          if (key !== undefined) gone.set(textOf(key), key);
        }
        if (header.revision >= until || gone.size === wanted.size) break;
      }
      break;
    } catch (error) {
      const { compactRevision } = error as Partial<CompactedError>;
      if (compactRevision === undefined) throw error;
      startRevision = Math.max(compactRevision, startRevision + 1);
    } finally {
      await watcher.cancel();
    }
  }
  return [...gone.values()];
}
