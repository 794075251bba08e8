/** Follows a key or a prefix: a read, then a watch, and another read after a compaction or a restore. */
import { pairBytes } from '../../common/api/sizes.js';
import { clockOf } from '../clock.js';
import { isForeign } from '../connection/retry-policy.js';
import { READ_BEFORE } from '../watch/history-guard.js';
import { isCompacted } from '../watch/watcher.js';
import { retryUntilDone } from '../connection/wait.js';
import type { Bytes, Client, GetResponse, KeyValue } from '../types.js';
import type { EventCause, Watcher, WatchResponse } from '../watch-types.js';
import { all, type Decode, type Decoded, decodeEntry, isInvalid, keyText } from './codec.js';
import { PagedRead } from './paged-read.js';
import { getAfter } from './values.js';

export interface Mirrored<T> {
  readonly key: Bytes;
  /** Include all keys that begin with `key`. */
  readonly prefix: boolean;
  readonly decode: Decode<T>;
  /** Ends the iteration, without an error. */
  readonly signal?: AbortSignal | undefined;
  /** Throws if so many keys, or bytes of keys and values, are too many. */
  readonly checkSize?: (keys: number, bytes: number) => void;
  /** Fail if the first read does. Otherwise it is retried while the cluster is unavailable, as later ones are. */
  readonly failsFast?: boolean;
  /** Called with each new watcher, and with undefined when that has ended. */
  readonly onWatcher?: (watcher: Watcher | undefined) => void;
}

export interface Change<T> {
  readonly key: string;
  /** For a deletion that a read has found, the revision of that read. */
  readonly revision: number;
  readonly before: Decoded<T> | undefined;
  /** Undefined: deleted. */
  readonly now: Decoded<T> | undefined;
  /** Unknown for a change that a read has found. */
  readonly cause?: EventCause;
}

/** The changes of whole revisions, in order, that lead to the state at `revision`. */
export interface Step<T> {
  readonly revision: number;
  /** Revisions of different clusters cannot be compared. */
  readonly clusterId: bigint;
  /** The cluster was replaced or its history went back: earlier steps' revisions mean nothing from here on. */
  readonly isNewHistory: boolean;
  /** May be empty. The first step of each history has one for each key. */
  readonly changes: readonly Change<T>[];
}

interface Held<T> {
  readonly decoded: Decoded<T>;
  readonly bytes: number;
}

interface Copy<T> {
  readonly held: Map<string, Held<T>>;
  bytes: number;
  /** 0 if its history is abandoned. */
  clusterId: bigint;
  /** Of the read: the number of its keys, and the one that was changed last. */
  count: number;
  newest?: KeyValue;
}

const emptyCopy = <T>(): Copy<T> => ({ held: new Map(), bytes: 0, clusterId: 0n, count: 0 });

/** Nothing is read ahead but the watcher's buffer, so a slow consumer costs no memory. */
export async function* mirror<T>(client: Client, mirrored: Mirrored<T>): AsyncGenerator<Step<T>, void> {
  const { key, prefix, signal = new AbortController().signal, onWatcher } = mirrored;
  let copy = emptyCopy<T>();
  try {
    for (let isFirst = true; !signal.aborted; isFirst = false) {
      const { found, revision } = await readAll(client, mirrored, copy, signal, isFirst && mirrored.failsFast === true);
      const changes = differences(copy, found, revision);
      const isNewHistory = found.clusterId !== copy.clusterId;
      copy = found;
      yield { revision, clusterId: copy.clusterId, isNewHistory, changes };
      const before = { [READ_BEFORE]: { count: copy.count, newest: copy.newest } };
      const watcher = client.watch(key, { prefix, startRevision: revision + 1, signal, ...before });
      onWatcher?.(watcher);
      try {
        // The cluster may have been replaced since the read. A failure comes from the iterator.
        const begun = await watcher.created.catch(() => undefined);
        if (begun !== undefined && begun.clusterId !== copy.clusterId) continue;
        for await (const response of watcher) yield await follow(copy, response, mirrored);
      } catch (error) {
        if (isForeign(error)) copy.clusterId = 0n;
        else if (!isCompacted(error)) throw error;
      } finally {
        onWatcher?.(undefined);
        void watcher.cancel();
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

const revisionOf = <T>(decoded: Decoded<T>): number => (isInvalid(decoded) ? decoded.revision : decoded.modRevision);

/** Reads in pages, all at the revision of the first. Values that `known` has are not decoded again. */
async function readAll<T>(
  client: Client,
  { key, prefix, decode, checkSize }: Mirrored<T>,
  known: Copy<T>,
  signal: AbortSignal,
  failsFast: boolean,
): Promise<{ readonly found: Copy<T>; readonly revision: number }> {
  let found = emptyCopy<T>();
  const read = new PagedRead();
  const get = (): Promise<GetResponse> =>
    prefix
      ? getAfter(client.kv, key, read.after, { revision: read.revision, limit: read.limit, signal })
      : client.kv.get(key, { signal });
  const decodeNew = (kv: KeyValue) => {
    const same = known.clusterId === found.clusterId ? known.held.get(keyText(kv.key))?.decoded : undefined;
    return same !== undefined && revisionOf(same) === kv.modRevision ? same : decodeEntry(decode, kv);
  };
  for (;;) {
    let page: GetResponse;
    try {
      page = await (failsFast ? get() : retryUntilDone(clockOf(client), signal, get));
      read.advance(page.header.clusterId, page.header.revision, page);
    } catch (error) {
      read.recover(error);
      if (read.revision === 0) found = emptyCopy();
      continue;
    }
    const { kvs, header, count, more } = page;
    found.clusterId = header.clusterId;
    for (const kv of kvs) if (kv.modRevision > (found.newest?.modRevision ?? 0)) found.newest = kv;
    found.count += kvs.length;
    const sizes = kvs.map(pairBytes);
    found.bytes += sizes.reduce((sum, size) => sum + size, 0);
    checkSize?.(found.held.size + count, found.bytes);
    for (const [at, decoded] of (await all(kvs.map(decodeNew))).entries()) {
      found.held.set(decoded.key, { decoded, bytes: sizes[at] ?? 0 });
    }
    if (!more) return { found, revision: read.revision };
  }
}

function differences<T>(old: Copy<T>, found: Copy<T>, revision: number): readonly Change<T>[] {
  const changes: Change<T>[] = [];
  for (const [key, { decoded: before }] of old.held) {
    if (!found.held.has(key)) changes.push({ key, revision, before, now: undefined });
  }
  for (const [key, { decoded: now }] of found.held) {
    const before = old.held.get(key)?.decoded;
    if (before !== now) changes.push({ key, revision: revisionOf(now), before, now });
  }
  return changes;
}

async function follow<T>(copy: Copy<T>, { header, events }: WatchResponse, mirrored: Mirrored<T>): Promise<Step<T>> {
  const { held } = copy;
  const values = await all(
    events.map(({ type, kv }) => (type === 'put' ? decodeEntry(mirrored.decode, kv) : undefined)),
  );
  const changes = events.map(({ kv, cause }, at): Change<T> => {
    const now = values[at];
    const key = now?.key ?? keyText(kv.key);
    const before = held.get(key);
    const bytes = now === undefined ? 0 : pairBytes(kv);
    if (now === undefined) held.delete(key);
    else held.set(key, { decoded: now, bytes });
    copy.bytes += bytes - (before?.bytes ?? 0);
    return { key, revision: kv.modRevision, before: before?.decoded, now, cause };
  });
  mirrored.checkSize?.(held.size, copy.bytes);
  return { revision: header.revision, clusterId: copy.clusterId, isNewHistory: false, changes };
}
