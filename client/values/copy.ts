/** The decoded copy that mirror.ts keeps: how it is read, how a watcher's response changes it, and how two differ. */
import { errorOf } from '../../common/api/errors.js';
import { pairBytes } from '../../common/api/sizes.js';
import { compareBytes, EMPTY, fromText } from '../../common/base/bytes.js';
import type { Eventually } from '../../common/base/eventually.js';
import { canceledError } from '../connection/wait.js';
import type { Bytes, Client, GetResponse, KeyValue } from '../types.js';
import { orPolling } from '../watch/watcher.js';
import type { EventCause, Watcher, WatchResponse } from '../watch-types.js';
import { all, type Decode, type Decoded, decodeEntry, isInvalid, keyText } from './codec.js';
import type { Changes, CopyEnds, Page, PageRequest } from './paged-copy.js';
import { getAfter } from './values.js';
import { hiddenOf } from '../hidden.js';
import type { Scope } from '../scope/scope.js';

export interface CopyOptions<T> {
  readonly key: Bytes;
  /** Include all keys that begin with `key`. */
  readonly prefix: boolean;
  /** With `prefix`: also include the keys that begin with this. They must sort after all the others. */
  readonly secondPrefix?: string;
  readonly decode: Decode<T>;
  /** Whether the copy keeps a value. A value that it does not keep counts as missing. */
  readonly keeps?: (value: T) => boolean;
  /** Throws if a copy with this many keys, or bytes of keys and values, is too large. */
  readonly checkSize?: (keys: number, bytes: number) => void;
}

export interface Change<T> {
  readonly key: string;
  /** For a deletion that a read has found, the revision of that read. */
  readonly revision: number;
  readonly before: Decoded<T> | undefined;
  /** Undefined if the key was deleted. */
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
  /** May be empty. The first step of each history has a change for each key. */
  readonly changes: readonly Change<T>[];
}

interface CopiedValue<T> {
  readonly decoded: Decoded<T>;
  /** The size of the key and the value, as stored. */
  readonly bytes: number;
}

interface Copy<T> {
  readonly values: Map<string, CopiedValue<T>>;
  bytes: number;
  /** The cluster that the copy was read from. NO_CLUSTER once that cluster has lost the copy's history. */
  clusterId: bigint;
  /** The generation of the client's history when the first page had been read. */
  history: number;
}

/** The pause before a member that is behind is asked for its progress again. */
const BEHIND_MS = 5;

/** No cluster has this id, so the next copy begins a new history. */
export const NO_CLUSTER = 0n;

export const emptyCopy = <T>(): Copy<T> => ({ values: new Map(), bytes: 0, clusterId: NO_CLUSTER, history: 0 });

export const isSameHistory = <T>(a: Copy<T>, b: Copy<T>): boolean =>
  a.clusterId === b.clusterId && a.history === b.history;

/** Awaits the values that a validator decodes. */
export type AwaitValues = <Values>(values: Eventually<Values>) => Eventually<Values>;

export function watchAfter<T>(client: Client, options: CopyOptions<T>, revision: number, signal: AbortSignal): Watcher {
  const { key, prefix, secondPrefix } = options;
  const ranges = secondPrefix === undefined ? undefined : [{ key: secondPrefix, prefix }];
  return client.watch(key, orPolling({ prefix, ranges, startRevision: revision + 1, signal }));
}

const revisionOf = <T>(decoded: Decoded<T>): number => (isInvalid(decoded) ? decoded.revision : decoded.modRevision);

/** Reads and stores the pages of a new copy, as paged-copy.ts asks for them. */
export class CopyBuilder<T> implements CopyEnds<GetResponse & Page> {
  #copy = emptyCopy<T>();
  /** The number of keys in the pages so far. */
  #pagedKeys = 0;

  constructor(
    private readonly scope: Scope,
    private readonly options: CopyOptions<T>,
    /** The previous copy. Its values are not decoded again. */
    private readonly known: Copy<T>,
    private readonly awaitValues: AwaitValues,
  ) {}

  get copy(): Copy<T> {
    return this.#copy;
  }

  /** The page that ends the first prefix goes on with the second. */
  async readPage(request: PageRequest): Promise<GetResponse & Page> {
    const { key, secondPrefix } = this.options;
    if (secondPrefix === undefined) return this.#readBelow(key, request);
    const isPastFirst = compareBytes(request.after ?? EMPTY, fromText(secondPrefix)) >= 0;
    if (isPastFirst) return this.#readBelow(secondPrefix, request);
    const first = await this.#readBelow(key, request);
    if (first.more) return first;
    const revision = request.revision || first.revision;
    const { kvs, more } = await this.#readBelow(secondPrefix, { ...request, revision, after: EMPTY });
    return { ...first, kvs: [...first.kvs, ...kvs], more };
  }

  async #readBelow(key: Bytes, { after, ...request }: PageRequest): Promise<GetResponse & Page> {
    const page = await this.scope.send(({ kv }, call) =>
      this.options.prefix ? getAfter(kv, key, after, { ...request, ...call }) : kv.get(key, call),
    );
    const history = hiddenOf(this.scope.client).history();
    // All pages must be of one history. The error makes the reader start over.
    const isFirstPage = after === undefined;
    if (isFirstPage) this.#copy.history = history;
    else if (this.#copy.history !== history) throw errorOf('ClusterIDMismatch');
    return { ...page, clusterId: page.header.clusterId, revision: page.header.revision };
  }

  async storePage({ kvs, count, clusterId }: GetResponse & Page): Promise<void> {
    this.#copy.clusterId = clusterId;
    const page_bytes = kvs.reduce((sum, kv) => sum + pairBytes(kv), 0);
    // `count` is the number of keys from this page on, so too large a prefix fails at its first page.
    const { checkSize } = this.options;
    checkSize?.(this.#pagedKeys + count, this.#copy.bytes + page_bytes);
    this.#pagedKeys += kvs.length;
    const values = await this.awaitValues(all(kvs.map((kv) => this.#decodeIfChanged(kv))));
    for (const [at, decoded] of values.entries()) store(this.#copy, kvs[at] as KeyValue, ifKept(decoded, this.options));
  }

  async latest(): Promise<number> {
    const { key, prefix } = this.options;
    const { header } = await this.scope.get(key, { prefix, countOnly: true });
    return header.revision;
  }

  watchAfter(revision: number): Changes {
    return watchDuringRead(this.scope, this.options, this.#copy, revision, this.awaitValues);
  }

  startOver(): void {
    this.#copy = emptyCopy();
    this.#pagedKeys = 0;
  }

  #decodeIfChanged(kv: KeyValue): Decoded<T> | Promise<Decoded<T>> {
    const { known } = this;
    const earlier = isSameHistory(known, this.#copy) ? known.values.get(keyText(kv.key))?.decoded : undefined;
    const isUnchanged = earlier !== undefined && revisionOf(earlier) === kv.modRevision;
    return isUnchanged ? earlier : decodeEntry(this.options.decode, kv);
  }
}

/** Applies the changes to a copy whose pages are still being read, so that they can move on to a newer revision. */
function watchDuringRead<T>(
  scope: Scope,
  options: CopyOptions<T>,
  copy: Copy<T>,
  after: number,
  awaitValues: AwaitValues,
): Changes {
  const { client, signal } = scope;
  const watcher = watchAfter(client, options, after, signal);
  const responses = watcher[Symbol.asyncIterator]();
  return {
    storeNext: async (wanted) => {
      // If the watcher has ended, the iterator gives the reason.
      await watcher.requestProgress().catch(() => undefined);
      const next = await responses.next();
      if (next.done === true) throw canceledError(signal.reason);
      if (next.value.header.clusterId !== copy.clusterId) throw errorOf('ClusterIDMismatch');
      const { revision, changes } = await applyResponse(copy, next.value, options, awaitValues);
      if (changes.length === 0 && revision < wanted) await scope.pause(BEHIND_MS);
      return revision;
    },
    close: () => void watcher.cancel(),
  };
}

function ifKept<T>(decoded: Decoded<T> | undefined, { keeps }: CopyOptions<T>): Decoded<T> | undefined {
  return decoded === undefined || isInvalid(decoded) || keeps?.(decoded.value) !== false ? decoded : undefined;
}

/** Puts a value into the copy, or deletes the key if there is none. Returns what the copy had for that key. */
function store<T>(copy: Copy<T>, kv: KeyValue, decoded: Decoded<T> | undefined): CopiedValue<T> | undefined {
  return replace(copy, decoded?.key ?? keyText(kv.key), decoded && { decoded, bytes: pairBytes(kv) });
}

function replace<T>(copy: Copy<T>, key: string, value: CopiedValue<T> | undefined): CopiedValue<T> | undefined {
  const before = copy.values.get(key);
  if (value === undefined) copy.values.delete(key);
  else copy.values.set(key, value);
  copy.bytes += (value?.bytes ?? 0) - (before?.bytes ?? 0);
  return before;
}

/** The changes that lead from `old` to `found`. An unchanged value is the same object in both: see `CopyBuilder`. */
export function differences<T>(old: Copy<T>, found: Copy<T>, revision: number): readonly Change<T>[] {
  const changes: Change<T>[] = [];
  for (const [key, { decoded: before }] of old.values) {
    if (!found.values.has(key)) changes.push({ key, revision, before, now: undefined });
  }
  for (const [key, { decoded: now }] of found.values) {
    const before = old.values.get(key)?.decoded;
    if (before !== now) changes.push({ key, revision: revisionOf(now), before, now });
  }
  return changes;
}

/** Stores a watch response's events in the copy, and returns them as a step. If it throws, the copy is unchanged. */
export async function applyResponse<T>(
  copy: Copy<T>,
  { header, events }: WatchResponse,
  options: CopyOptions<T>,
  awaitValues: AwaitValues,
): Promise<Step<T>> {
  const decoding = events.map(({ type, kv }) => (type === 'put' ? decodeEntry(options.decode, kv) : undefined));
  const values = await awaitValues(all(decoding));
  const replaced: (CopiedValue<T> | undefined)[] = [];
  const changes = events.map(({ kv, cause }, at): Change<T> => {
    const now = ifKept(values[at], options);
    const before = store(copy, kv, now);
    replaced.push(before);
    return { key: now?.key ?? keyText(kv.key), revision: kv.modRevision, before: before?.decoded, now, cause };
  });
  try {
    options.checkSize?.(copy.values.size, copy.bytes);
  } catch (error) {
    for (const { key } of changes.toReversed()) replace(copy, key, replaced.pop());
    throw error;
  }
  return { revision: header.revision, clusterId: copy.clusterId, isNewHistory: false, changes };
}
