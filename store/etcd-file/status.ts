/** The figures of `etcdutl snapshot status`, from a walk that checks every page, change and lease. */
import { crc32c } from '@node-rs/crc32';
import type { TreePage } from '../bolt/tree-page.js';
import type { EtcdContents } from './contents.js';
import { HistoryCursor } from './history-cursor.js';

export interface FileStatus {
  /** CRC-32C of each bucket's name, keys and values. */
  readonly hash: number;
  /** The revision of the last change, or 0. After a compaction it can be below the file's real revision. */
  readonly revision: number;
  /** The keys that exist, as etcd counts them from 3.6 on. */
  readonly totalKey: number;
  /** The size of the database's pages, without the SHA-256. */
  readonly totalSize: number;
  readonly version: string;
  /** The entries of all buckets, which etcd 3.4 and 3.5 report as `totalKey`. */
  readonly entries: number;
}

/** Throws BadFileError. */
export function statusOf(file: EtcdContents): FileStatus {
  let hash = 0;
  let entries = 0;
  let history = { revision: 0, totalKey: 0 };
  function* hashed(leaves: Iterable<TreePage>): Generator<TreePage, void> {
    for (const leaf of leaves) {
      // A leaf's keys and values follow each other without gaps.
      hash = crc32c(leaf.bytes.subarray(leaf.bounds[0], leaf.bounds.at(-1)), hash);
      entries += leaf.entries;
      yield leaf;
    }
  }
  for (const { name, leaves } of file.database.buckets()) {
    hash = crc32c(Buffer.from(name, 'latin1'), hash);
    if (name === 'key') history = summarize(new HistoryCursor(hashed(leaves), file.refuse));
    else drain(hashed(leaves));
  }
  drain(file.leases());
  const { pages, page_bytes } = file.database.meta;
  return { hash, ...history, totalSize: pages * page_bytes, version: file.storage_version, entries };
}

function summarize(cursor: HistoryCursor): Pick<FileStatus, 'revision' | 'totalKey'> {
  const keys = new LiveKeys();
  while (cursor.next()) keys.set(cursor.kv.key, !cursor.tombstone);
  // etcd counts placeholders as puts of the empty key.
  return { revision: cursor.main, totalKey: keys.count + Math.min(1, cursor.placeholders) };
}

function drain(items: Iterable<unknown>): void {
  const iterator = items[Symbol.iterator]();
  while (iterator.next().done !== true);
}

/** The lowest bits of a slot's second word. */
const USED = 2;
const LIVE = 1;
const LOAD_MAX = 0.75;

/**
 * Counts the keys that exist after a series of puts and deletions. It keeps a 62-bit fingerprint of each in a hash
 * table, 11 to 22 bytes a key. With ten million keys, about one count in 100,000 is short by one.
 */
export class LiveKeys {
  count = 0;
  #used = 0;
  /** Two words a slot. */
  #table = new Int32Array(1024);

  set(key: Uint8Array, isLive: boolean): void {
    let first = 0x243f6a88;
    let second = key.length;
    for (let at = 0; at < key.length; at++) {
      first = Math.imul(first ^ (key[at] as number), 0x85ebca6b);
      first ^= first >>> 15;
      second = Math.imul(second + first, 0xc2b2ae35);
      second ^= second >>> 13;
      first = (first + second) | 0;
    }
    second = ((second | USED) & ~LIVE) | (isLive ? LIVE : 0);
    const before = this.#swap(first, second);
    this.count += (second & LIVE) - (before & LIVE);
    if (before !== 0) return;
    this.#used++;
    if (this.#used > (this.#table.length / 2) * LOAD_MAX) this.#grow();
  }

  /** Stores a fingerprint, and returns the second word that its slot had. */
  #swap(first: number, second: number): number {
    const table = this.#table;
    const mask = table.length - 2;
    for (let at = first & mask; ; at = (at + 2) & mask) {
      const before = table[at + 1] as number;
      if (before !== 0 && (table[at] !== first || (before | LIVE) !== (second | LIVE))) continue;
      table[at] = first;
      table[at + 1] = second;
      return before;
    }
  }

  #grow(): void {
    const old = this.#table;
    this.#table = new Int32Array(old.length * 2);
    for (let at = 0; at < old.length; at += 2) {
      if (old[at + 1] !== 0) this.#swap(old[at] as number, old[at + 1] as number);
    }
  }
}
