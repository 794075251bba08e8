/**
 * Reads a bbolt database without nested buckets, and trusts nothing in it. A walk visits a page at most once, and holds
 * one page for each level and one bit for each page of the file.
 *
 * bbolt is etcd's storage engine, and an etcd snapshot is such a database. It consists of *buckets*, each a B+ tree of
 * pages, whose *leaves* hold the keys and values. Two *meta pages* at its start name the tree that lists the buckets.
 */
import { BUCKET_FLAG, BUCKET_HEAD, decodeMeta, hasMagic, META_BYTES, META_PAGES, readUint64 } from './format.js';
import type { Meta, Refuse } from './format.js';
import { childOf, decodeTreePage, keyOf, type TreePage, valueOf } from './tree-page.js';

/** Even with only two children per branch, no file is large enough for a deeper tree. */
const DEPTH_MAX = 48;
/** The largest size of a page together with its overflow pages. */
const LOADED_BYTES_MAX = 1024 * 1024 * 1024;

/** Reads are synchronous, because pages are read in random order and an asynchronous read costs ten times as much. */
export interface BoltSource {
  readonly size: number;
  /** Returns exactly these bytes. The range must lie within `size`. */
  read(at: number, length: number): Buffer;
  readonly refuse: Refuse;
}

export interface Bucket {
  /** As latin-1. */
  readonly name: string;
  /** The leaves in key order. Only one of `leaves` and `lastLeaf` may be iterated, and only once. */
  readonly leaves: Iterable<TreePage>;
  readonly lastLeaf: Iterable<TreePage>;
}

interface Walk {
  /** One bit for each page. */
  readonly reached: Uint8Array;
  /** Follows only the last child of each branch. */
  readonly lastOnly?: true;
}

export class BoltReader {
  readonly meta: Meta;

  /** Reads only the meta pages. */
  constructor(private readonly source: BoltSource) {
    this.meta = readMeta(source);
  }

  /** One walk over the database, in the order of the names. */
  *buckets(): Generator<Bucket, void> {
    const reached = new Uint8Array(Math.ceil(this.meta.pages / 8));
    for (const leaf of this.#leaves(this.meta.root, BUCKET_FLAG, { reached })) {
      for (let n = 0; n < leaf.entries; n++) {
        const name = keyOf(leaf, n).toString('latin1');
        const leaves = (walk: Walk): Iterable<TreePage> => this.#bucketLeaves(name, valueOf(leaf, n), walk);
        yield { name, leaves: leaves({ reached }), lastLeaf: leaves({ reached, lastOnly: true }) };
      }
    }
  }

  bucket(name: string): Bucket | undefined {
    return this.buckets().find((bucket) => bucket.name === name);
  }

  /** Yields nothing if the bucket is missing. */
  *entries(name: string): Generator<readonly [key: Buffer, value: Buffer], void> {
    for (const leaf of this.bucket(name)?.leaves ?? []) {
      for (let n = 0; n < leaf.entries; n++) yield [keyOf(leaf, n), valueOf(leaf, n)];
    }
  }

  /** Scans the whole bucket, so use it only for small buckets. */
  get(name: string, key: string): Buffer | undefined {
    return this.entries(name).find(([found]) => found.toString('latin1') === key)?.[1];
  }

  *#bucketLeaves(name: string, value: Buffer, walk: Walk): Generator<TreePage, void> {
    const refuse: Refuse = (reason) => this.source.refuse(`is damaged: bucket ${JSON.stringify(name)} ${reason}`);
    if (value.length < BUCKET_HEAD) refuse(`has ${value.length} bytes, not at least ${BUCKET_HEAD}`);
    const root = readUint64(value, 0);
    if (root !== 0) {
      yield* this.#leaves(root, 0, walk);
      return;
    }
    const inline = value.subarray(BUCKET_HEAD);
    const load = (bytes: number): Buffer =>
      bytes <= inline.length ? inline : refuse(`needs ${bytes} bytes and has ${inline.length}`);
    const page = decodeTreePage(load, 0, refuse);
    if (!page.isLeaf) refuse('is inline, but not a leaf');
    if (page.bounds.at(-1) !== inline.length) refuse('has bytes after its last entry');
    yield page;
  }

  *#leaves(root: number, entryFlags: number, { reached, lastOnly }: Walk): Generator<TreePage, void> {
    const waiting: { number: number; depth: number; key: Buffer | null }[] = [{ number: root, depth: 1, key: null }];
    let lastKey: Buffer | null = null;
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      const { number, depth, key } = next;
      const refuse: Refuse = (reason) => this.source.refuse(`is damaged: page ${number} ${reason}`);
      if (depth > DEPTH_MAX) refuse(`is more than ${DEPTH_MAX} levels deep`);
      const page = decodeTreePage(this.#loaderOf(number, reached, refuse), entryFlags, refuse);
      if (key !== null) {
        if (page.entries === 0 || !key.equals(keyOf(page, 0))) refuse('does not begin with the key in its parent');
        if (lastKey !== null && lastKey.compare(key) >= 0) refuse('has key 0 out of order');
      }
      if (page.isLeaf) {
        if (page.entries > 0) lastKey = keyOf(page, page.entries - 1);
        yield page;
        continue;
      }
      for (let n = page.entries - 1; n >= 0; n--) {
        waiting.push({ number: childOf(page, n), depth: depth + 1, key: keyOf(page, n) });
        if (lastOnly) break;
      }
    }
  }

  /** Marks the page and its overflow as reached, and returns a function that loads them. */
  #loaderOf(number: number, reached: Uint8Array, refuse: Refuse): (bytes: number) => Buffer {
    const { pages, page_bytes } = this.meta;
    if (number < META_PAGES || number >= pages) refuse(`is outside the data pages, ${META_PAGES} to ${pages - 1}`);
    let loaded = this.source.read(number * page_bytes, page_bytes);
    if (readUint64(loaded, 0) !== number) refuse(`has the number ${readUint64(loaded, 0)}`);
    const span = loaded.readUInt32LE(12) + 1;
    if (number + span > pages) refuse(`spans ${span} pages, beyond the last one, ${pages - 1}`);
    for (let page = number; page < number + span; page++) {
      const at = Math.floor(page / 8);
      const bit = 1 << (page % 8);
      if (((reached[at] as number) & bit) !== 0) this.source.refuse(`is damaged: page ${page} is used twice`);
      reached[at] = (reached[at] as number) | bit;
    }
    return (bytes) => {
      if (bytes <= loaded.length) return loaded;
      if (bytes > span * page_bytes) refuse(`needs ${bytes} bytes and has ${span * page_bytes}`);
      if (bytes > LOADED_BYTES_MAX) refuse(`needs ${bytes} bytes, above the limit of ${LOADED_BYTES_MAX}`);
      loaded = this.source.read(number * page_bytes, bytes);
      return loaded;
    };
  }
}

/**
 * [safety] Both meta pages must be whole. bbolt falls back to the other page, but in a file that is not in use that may
 * silently drop the last transaction.
 */
function readMeta(source: BoltSource): Meta {
  const { size, refuse } = source;
  const need = (bytes: number): void => {
    if (size < bytes) refuse(`is truncated: its database has ${size} bytes and needs at least ${bytes}`);
  };
  const start = source.read(0, Math.min(size, META_BYTES));
  if (!hasMagic(start)) refuse("is not a bbolt database: it lacks bbolt's magic number");
  need(META_BYTES);
  const first = decodeMeta(0, start, refuse);
  need(META_PAGES * first.page_bytes);
  const second = decodeMeta(1, source.read(first.page_bytes, META_BYTES), refuse);
  if (second.page_bytes !== first.page_bytes) {
    refuse(`is damaged: its meta pages give two page sizes, ${first.page_bytes} and ${second.page_bytes}`);
  }
  const meta = second.transaction > first.transaction ? second : first;
  need(meta.pages * meta.page_bytes);
  return meta;
}
