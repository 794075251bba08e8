/**
 * Builds one B+ tree of a bbolt database, the format of etcd's snapshots, bottom-up from entries in key order. The
 * entries fill *leaf* pages. Each finished page becomes a child of a *branch* page on the level above, so only one
 * unfinished page of each level is in memory. A *bucket* is a named tree, as a table is in other databases.
 */
import { invariant } from '../../common/base/invariant.js';
import { BUCKET_HEAD, ENTRY_BYTES, KEY_BYTES_MAX, PAGE_HEAD, pageKinds, writeUint64 } from './format.js';
import { PAGE_BYTES, type PageOutput, wholePages, withCapacity } from './page-output.js';

/** [safety] bbolt panics when it rebalances the only child of a branch. */
const CHILDREN_MIN = 2;
/** A leaf grows by another page rather than leave more than this share of its size unused. */
const PADDING_SHARE_MAX = 1 / 8;
const INLINE_BYTES_MAX = PAGE_BYTES / 4;

interface Child {
  /** As latin-1. [safety] Exactly the child's first key: bbolt finds a changed child in its parent by that key. */
  readonly key: string;
  readonly page: number;
}

/** The children that have no branch page yet, and the size of a page with all of them. */
interface Level {
  readonly children: Child[];
  size: number;
}

const sizeOf = (children: readonly Child[]): number =>
  children.reduce((size, { key }) => size + ENTRY_BYTES + key.length, PAGE_HEAD);

export class TreeWriter {
  /** The keys and values of the unfinished leaf. */
  #bytes: Buffer = Buffer.allocUnsafeSlow(2 * PAGE_BYTES);
  #used = 0;
  #entries = 0;
  readonly #keyLengths: number[] = [];
  readonly #valueLengths: number[] = [];
  readonly #levels: Level[] = [];

  constructor(
    private readonly output: PageOutput,
    private readonly entryFlags = 0,
  ) {}

  put(key: Uint8Array, value: Uint8Array): void {
    this.#checkKey(key);
    const length = key.length + value.length;
    const size = this.#leafSize();
    const padding = wholePages(size) - size;
    if (ENTRY_BYTES + length > padding && padding <= size * PADDING_SHARE_MAX) this.#endLeaf();
    this.#bytes = withCapacity(this.#bytes, this.#used, this.#used + length);
    this.#bytes.set(key, this.#used);
    this.#bytes.set(value, this.#used + key.length);
    this.#keyLengths[this.#entries] = key.length;
    this.#valueLengths[this.#entries] = value.length;
    this.#entries++;
    this.#used += length;
  }

  /** Writes the remaining pages and returns the number of the root. */
  finish(): number {
    this.#endLeaf();
    for (let height = 0; ; height++) {
      const { children } = this.#levels[height] as Level;
      if (children.length === 1) return (children[0] as Child).page;
      this.#writeBranch(height, children);
    }
  }

  /** Like `finish`, but returns the bucket's value. A small tree is stored inline in that value. */
  finishBucket(): Buffer {
    const isInline = this.#levels.length === 0 && this.#leafSize() <= INLINE_BYTES_MAX;
    const value = Buffer.alloc(BUCKET_HEAD + (isInline ? this.#leafSize() : 0));
    if (isInline) {
      value.writeUInt16LE(pageKinds.leaf, BUCKET_HEAD + 8);
      value.writeUInt16LE(this.#entries, BUCKET_HEAD + 10);
      this.#fillLeaf(value, BUCKET_HEAD);
    } else writeUint64(value, 0, this.finish());
    return value;
  }

  #checkKey(key: Uint8Array): void {
    const { length } = key;
    if (length === 0 || length > KEY_BYTES_MAX) invariant(false, 'a bbolt key has 1 to 32,768 bytes', { length });
    if (this.#entries === 0) return;
    const previousEnd = this.#used - (this.#valueLengths[this.#entries - 1] as number);
    const previous = previousEnd - (this.#keyLengths[this.#entries - 1] as number);
    if (this.#bytes.compare(key, 0, length, previous, previousEnd) < 0) return;
    invariant(false, 'bbolt keys are written in ascending order', { key: key.toHex() });
  }

  #leafSize(): number {
    return PAGE_HEAD + this.#entries * ENTRY_BYTES + this.#used;
  }

  #endLeaf(): void {
    const page = this.output.pages;
    const at = this.output.allocate(pageKinds.leaf, this.#entries, this.#leafSize());
    this.#fillLeaf(this.output.bytes, at);
    this.#addChild(0, { key: this.#bytes.toString('latin1', 0, this.#keyLengths[0] ?? 0), page });
    this.#entries = 0;
    this.#used = 0;
  }

  #fillLeaf(target: Buffer, at: number): void {
    const table = at + PAGE_HEAD;
    let data = table + this.#entries * ENTRY_BYTES;
    this.#bytes.copy(target, data, 0, this.#used);
    for (let n = 0; n < this.#entries; n++) {
      const entry = table + n * ENTRY_BYTES;
      const key_length = this.#keyLengths[n] as number;
      const value_length = this.#valueLengths[n] as number;
      target.writeUInt32LE(this.entryFlags, entry);
      target.writeUInt32LE(data - entry, entry + 4);
      target.writeUInt32LE(key_length, entry + 8);
      target.writeUInt32LE(value_length, entry + 12);
      data += key_length + value_length;
    }
  }

  #addChild(height: number, child: Child): void {
    const level = this.#levels[height] ?? { children: [], size: PAGE_HEAD };
    this.#levels[height] = level;
    const { children } = level;
    children.push(child);
    level.size += ENTRY_BYTES + child.key.length;
    if (level.size <= PAGE_BYTES || children.length < 2 * CHILDREN_MIN) return;
    // Keep some children back, so that the last branch of the level also has enough.
    this.#writeBranch(height, children.splice(0, children.length - CHILDREN_MIN));
    level.size = sizeOf(children);
  }

  #writeBranch(height: number, children: readonly Child[]): void {
    const page = this.output.pages;
    let entry = this.output.allocate(pageKinds.branch, children.length, sizeOf(children)) + PAGE_HEAD;
    let data = entry + children.length * ENTRY_BYTES;
    const target = this.output.bytes;
    for (const child of children) {
      target.writeUInt32LE(data - entry, entry);
      target.writeUInt32LE(child.key.length, entry + 4);
      writeUint64(target, entry + 8, child.page);
      data += target.write(child.key, data, 'latin1');
      entry += ENTRY_BYTES;
    }
    this.#addChild(height + 1, { key: (children[0] as Child).key, page });
  }
}
