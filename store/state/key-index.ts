/**
 * The ordered index of all flushed keys, in memory: each key as latin-1 with its history. It is a B+ tree whose nodes
 * know how many of their keys exist, so counting a range reads only the leaves at its two ends. At an earlier revision
 * it also reads, once, the leaves in which a key was created or deleted since.
 *
 * A key's *history* lists the revisions that changed it (key-history.ts). A deleted key stays in the index until the
 * *sweep* after a compaction removes it, and all other keys are *alive*. A long pass over a range runs in *slices* of a
 * limited number of keys, so that its caller can yield to the event loop.
 */
import { newKeyBytes } from '../../common/api/memory.js';
import { isNul } from '../../common/base/bytes.js';
import { workOfBytes } from '../../common/base/time-slices.js';
import { Branch, CHILDREN_MAX, type IndexNode } from './index-branch.js';
import { Leaf, type Update } from './index-leaf.js';
import { append, isDeletedAt, isNewer, type KeyHistory } from './key-history.js';
import { toLatin1 } from '../rows/bytes.js';
import type { Change } from './revision-record.js';

export const FIRST_KEY = '';
/** Sorts after every key. */
export const PAST_LAST_KEY = '\u{ffff}';

/** Keys from ≤ key < to, as latin-1. */
export interface KeyRange {
  readonly from: string;
  readonly to: string;
  /** The range is the one key `from`. */
  readonly single: boolean;
}

/** etcd's range notation: an empty `range_end` means the key alone, a single zero byte all keys from it on. */
export function keyRange(key: Uint8Array, range_end: Uint8Array): KeyRange {
  const from = toLatin1(key);
  if (range_end.length === 0) return { from, to: `${from}\0`, single: true };
  return { from, to: isNul(range_end) ? PAST_LAST_KEY : toLatin1(range_end), single: false };
}

/** Must not change the index. */
type Visitor = (key: string, history: KeyHistory) => void;

/** The range covers the leaf's slots first ≤ slot < end. */
type LeafVisitor = (leaf: Leaf, first: number, end: number) => boolean;

/** `keys` and their `bytes` include the deleted keys that no compaction has removed. */
type Measure = Pick<Branch, 'keys' | 'alive' | 'bytes'>;

/** One slice of a pass over a range. */
interface Slice {
  /** Keys that it may still read. */
  left: number;
  /** Where the next slice begins. Set if this slice stops before the end of the range. */
  next: string | undefined;
  /** As in `get`. */
  readonly since: number;
}

/** `history` is the key's before the change. */
function countChange(lingering: KeyIndex['lingering'], key: string, history: KeyHistory | undefined): void {
  if (history === undefined) lingering.created_bytes += newKeyBytes(key.length);
  if (lingering.bytes > 0 && isDeletedAt(history, lingering.revision)) lingering.bytes -= newKeyBytes(key.length);
}

export class KeyIndex {
  /** The revision of the last change that was added. */
  revision = 0;
  /**
   * The memory of the keys that were deleted at the last sweep's revision and not put again. Only a later sweep removes
   * them. `created_bytes` is the memory of the keys that were created after that revision.
   */
  lingering = { revision: 0, bytes: 0, created_bytes: 0 };
  /** What a running sweep has counted of the keys before `end`. It does not see their later changes. */
  sweeping: { readonly lingering: KeyIndex['lingering']; readonly end: string } | undefined;
  #root: IndexNode;

  constructor(root: IndexNode) {
    this.#root = root;
  }

  /** Keys that exist now. */
  get alive(): number {
    return this.#root.alive;
  }

  /** The size of the whole index, in constant time. */
  get total(): Readonly<Measure> {
    return this.#root;
  }

  /** Changes that were overwritten at or before revision `since` may be left out, which makes it cheaper. */
  get(key: string, since = 0): KeyHistory | undefined {
    return this.#root.get(key, since);
  }

  /** Whether the index has the key, even if it is deleted. */
  has(key: string): boolean {
    return this.get(key, Infinity) !== undefined;
  }

  /** [safety] Counts at earlier revisions are cached, so `update` may alter only compacted past changes. */
  update(key: string, update: Update): void {
    const root = this.#root;
    root.update(key, update);
    if (root.isFull) {
      const { bound, right } = root.split(key);
      this.#root = new Branch([root, right], [bound]);
    }
    while (this.#root instanceof Branch && this.#root.length === 1) this.#root = this.#root.child(0);
  }

  /** Adds a change unless the index has it already, so replaying is idempotent. */
  add(change: Pick<Change, 'key' | 'main' | 'sub' | 'tombstone'>, create: number, version: number): void {
    const { key, main, sub, tombstone } = change;
    this.revision = main;
    this.update(key, (history) => {
      if (!isNewer(history, main, sub)) return history;
      const { lingering, sweeping } = this;
      countChange(lingering, key, history);
      if (sweeping !== undefined && key < sweeping.end) countChange(sweeping.lingering, key, history);
      return append(history, { main, sub, tombstone, create, version });
    });
  }

  /**
   * Visits at most `keys_max` keys from ≤ key < to, in order; fewer if they are long. Returns the next `from`, or
   * undefined at the end.
   */
  visit(from: string, to: string, keys_max: number, visitor: Visitor, since = 0): string | undefined {
    const slice: Slice = { left: keys_max, next: undefined, since };
    if (from < to) visitNode(this.#root, from, to, slice, visitor, false);
    return slice.next;
  }

  /** The same from the last key to the first. Returns the next `to`. */
  visitBackward(from: string, to: string, keys_max: number, visitor: Visitor, since = 0): string | undefined {
    const slice: Slice = { left: keys_max, next: undefined, since };
    if (from < to) visitNode(this.#root, from, to, slice, visitor, true);
    return slice.next === undefined ? undefined : `${slice.next}\0`;
  }

  /** Visits the leaves that the range touches, in order, until the visitor returns false. */
  visitLeaves(from: string, to: string, visitor: LeafVisitor): void {
    if (from < to) visitLeavesOf(this.#root, from, to, visitor);
  }

  /**
   * Counts the keys from ≤ key < to that exist at `revision`, which must not be compacted. After reading about
   * `keys_max` keys it stops: the count then covers only the keys below `next`.
   */
  count(from: string, to: string, revision: number, keys_max: number): Count {
    const slice = { left: keys_max, next: undefined, since: revision, visited: 0 };
    const count = from < to ? countNode(this.#root, from, to, slice, revision) : 0;
    return { count, next: slice.next, visited: slice.visited };
  }

  /** The size of the range, in logarithmic time. At its two ends, `alive` may be too high and `bytes` is an average. */
  measure(from: string, to: string): Measure {
    const sums = { keys: 0, alive: 0, bytes: 0 };
    if (from < to) measureNode(this.#root, from, to, sums);
    return sums;
  }
}

interface Count {
  readonly count: number;
  readonly next: string | undefined;
  /** The keys that were counted one by one, because no node had their sum. */
  readonly visited: number;
}

/** One end of a range, or null if it lies outside the node, so that no search is needed. */
type End = string | null;

/** The node's slots first ≤ slot < end that the range touches. */
function slotsOf(node: IndexNode, from: End, to: End): { readonly first: number; readonly end: number } {
  return node instanceof Leaf
    ? { first: from === null ? 0 : node.slotFrom(from), end: to === null ? node.length : node.slotFrom(to) }
    : { first: from === null ? 0 : node.slotOf(from), end: to === null ? node.length : node.slotOf(to) + 1 };
}

function visitNode(node: IndexNode, from: End, to: End, slice: Slice, visitor: Visitor, backward: boolean): void {
  const { first, end } = slotsOf(node, from, to);
  for (let n = 0; n < end - first && slice.next === undefined; n++) {
    const slot = backward ? end - 1 - n : first + n;
    if (node instanceof Branch) {
      visitNode(node.child(slot), slot === first ? from : null, slot === end - 1 ? to : null, slice, visitor, backward);
    } else if (slice.left > 0) {
      const key = node.keyAt(slot);
      slice.left -= 1 + workOfBytes(key.length);
      visitor(key, node.historyAt(slot, slice.since));
    } else slice.next = node.keyAt(slot);
  }
}

function visitLeavesOf(node: IndexNode, from: End, to: End, visitor: LeafVisitor): boolean {
  const { first, end } = slotsOf(node, from, to);
  if (node instanceof Leaf) return visitor(node, first, end);
  for (let slot = first; slot < end; slot++) {
    if (!visitLeavesOf(node.child(slot), slot === first ? from : null, slot === end - 1 ? to : null, visitor))
      return false;
  }
  return true;
}

function countNode(node: IndexNode, from: End, to: End, slice: Slice & { visited: number }, revision: number): number {
  const isWhole = from === null && to === null;
  if (isWhole && revision >= node.stable_from) return node.alive;
  if (isWhole && revision === node.counted?.revision) return node.counted.alive;
  const { first, end } = slotsOf(node, from, to);
  let alive = 0;
  if (node instanceof Branch) {
    for (let slot = first; slot < end && slice.next === undefined; slot++) {
      alive += countNode(node.child(slot), slot === first ? from : null, slot === end - 1 ? to : null, slice, revision);
    }
  } else if (isWhole && slice.left <= 0) {
    slice.next = node.keyAt(0);
  } else {
    alive = node.countSlots(first, end, revision);
    slice.left -= end - first;
    slice.visited += end - first;
  }
  if (isWhole && slice.next === undefined) node.counted = { revision, alive };
  return alive;
}

function measureNode(node: IndexNode, from: End, to: End, sums: Measure): void {
  const isWhole = from === null && to === null;
  const { first, end } = slotsOf(node, from, to);
  if (node instanceof Branch && !isWhole) {
    for (let slot = first; slot < end; slot++) {
      measureNode(node.child(slot), slot === first ? from : null, slot === end - 1 ? to : null, sums);
    }
  } else if (end > first) {
    const keys = isWhole ? node.keys : end - first;
    sums.keys += keys;
    sums.alive += Math.min(keys, node.alive);
    sums.bytes += (node.bytes * keys) / node.keys;
  }
}

/** How full the nodes of a loaded index are, leaving space for later changes. */
const LOAD_FACTOR = 0.875;

/** Builds an index from keys that are added in order, without searching or splitting. */
export function makeIndexLoader(): { readonly add: Visitor; finish(): KeyIndex } {
  let leaf = new Leaf();
  const leaves = [leaf];
  return {
    add(key, history) {
      if (leaf.fill > LOAD_FACTOR) {
        leaf = new Leaf();
        leaves.push(leaf);
      }
      leaf.insert(leaf.length, key, history);
    },
    finish() {
      const bounds = leaves.slice(1).map((next, n) => (leaves[n] as Leaf).boundTo(next));
      return new KeyIndex(rootOf(leaves, bounds));
    },
  };
}

function rootOf(nodes: readonly IndexNode[], bounds: readonly string[]): IndexNode {
  if (nodes.length === 1) return nodes[0] as IndexNode;
  const width = CHILDREN_MAX * LOAD_FACTOR;
  const branches: Branch[] = [];
  for (let at = 0; at < nodes.length; at += width) {
    branches.push(new Branch(nodes.slice(at, at + width), bounds.slice(at, at + width - 1)));
  }
  const between = bounds.filter((_, n) => (n + 1) % width === 0);
  return rootOf(branches, between);
}
