/** The figures of `etcdutl snapshot status`, from a walk that checks every page, change and lease. */
import { crc32c } from '@node-rs/crc32';
import type { TreePage } from '../bolt/tree-page.js';
import type { EtcdContents } from './contents.js';
import { HistoryCursor } from './history-cursor.js';
import { LiveKeys } from './live-keys.js';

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
  while (cursor.next()) keys.set(cursor.bytes, cursor.key_start, cursor.key_end, !cursor.tombstone);
  // etcd counts placeholders as puts of the empty key.
  return { revision: cursor.main, totalKey: keys.count + Math.min(1, cursor.placeholders) };
}

function drain(items: Iterable<unknown>): void {
  const iterator = items[Symbol.iterator]();
  while (iterator.next().done !== true);
}
