/**
 * The work of a mirror: copies the state at one revision, then applies each later revision as a transaction. It also
 * finds the "surplus": keys that exist only at the destination.
 */
import { op } from '../../../../client/txn.js';
import type { Client, KeyValue } from '../../../../client/types.js';
import type { Watcher, WatchEvent } from '../../../../client/watch-types.js';
import type { CompactedWatchError } from '../../../../client/watch/watcher.js';
import { isError } from '../../../../common/api/errors.js';
import { PAGE_SIZES, pagesFrom } from '../../../../common/api/pages.js';
import { concatBytes, NUL, prefixEnd } from '../../../../common/base/bytes.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { quote } from '../../go-format/quote.js';
import { paced } from '../../../../client/connection/send/repeat.js';

export interface MirrorSettings {
  /** The source prefix, and its replacement at the destination. */
  readonly from: Uint8Array;
  readonly to: Uint8Array;
  /** The first revision to copy; 0 or 1: the whole state first. */
  readonly revision: number;
  readonly operationsMax: number;
  /** Also deletes the destination's own keys, except those with a lease. */
  readonly prune: boolean;
  /** The first revision whose changes an earlier run of this mirror was to copy. Undefined: this is the first run. */
  readonly since: number | undefined;
  /** How long the source may take to answer. */
  readonly timeout_ms: number;
}

export interface MirrorReports {
  /** This many more keys were written. */
  readonly copied: (count: number) => void;
  /** These keys, named as at the destination, exist only there, and stay. */
  readonly left: (keys: readonly Uint8Array[]) => void;
}

/** Resolves only if the watch ends, which is unexpected. */
export async function mirror(
  source: Client,
  destination: Client,
  settings: MirrorSettings,
  reports: MirrorReports,
): Promise<void> {
  const write = writerTo(destination, settings, reports);
  const watcher =
    settings.revision > 1
      ? watchFrom(source, settings.from, settings.revision)
      : await copyState(source, destination, settings, reports, write);
  for await (const { events } of watcher) {
    for (const changes of byRevision(events)) await write(changes.map(operationOf));
  }
}

const watchFrom = (source: Client, prefix: Uint8Array, startRevision: number): Watcher =>
  source.watch(firstKey(prefix), { rangeEnd: prefixEnd(prefix), startRevision });

/* ---- the state ------------------------------------------------------------------------------------------------- */

/** Copies the state, and returns a watcher of the changes after it. */
async function copyState(
  source: Client,
  destination: Client,
  settings: MirrorSettings,
  reports: MirrorReports,
  write: Write,
): Promise<Watcher> {
  const { from, timeout_ms } = settings;
  const surplus = createSurplus(source, destination, settings);
  const options = { rangeEnd: prefixEnd(from), timeoutMs: timeout_ms };
  const readAt = (revision: number, key: Uint8Array, limit: number) =>
    source.kv.get(key, { ...options, limit, revision, ...paced() });
  let revision = 0;
  const read = (key: Uint8Array, limit: number) =>
    readAt(revision, key, limit).catch((error: unknown) => {
      if (!isError(error, 'Compacted')) throw error;
      // Copy the rest at the current revision: the watch replays the changes since, and reaches the same state.
      return readAt(0, key, limit);
    });
  let began = 0;
  let watcher: Watcher | undefined;
  let first = firstKey(from);
  for await (const { header, kvs, more } of pagesFrom(first, read, MIRROR_PAGES)) {
    began ||= header.revision;
    revision = Math.max(revision, header.revision);
    // Watch from the first page on, so that a compaction cannot remove changes that are still to be copied.
    watcher ??= watchFrom(source, from, began + 1);
    await Promise.all(kvs.map((kv) => write([kv])));
    const last = more ? kvs.at(-1)?.key : undefined;
    await surplus.compare(first, last, kvs);
    if (last !== undefined) first = concatBytes([last, NUL]);
  }
  const { gone, unknown } = await surplus.judge(began);
  if (!settings.prune && unknown.length > 0) reports.left(unknown.map((key) => movedKey(key, settings)));
  const doomed = settings.prune ? [...gone, ...unknown] : gone;
  await write(doomed.map((each) => ({ key: each, value: null })));
  return watcher as Watcher;
}

/* ---- writing --------------------------------------------------------------------------------------------------- */

/** A value of null deletes the key. */
type Operation = { readonly key: Uint8Array; readonly value: Uint8Array | null };

/** Writes source keys, in one transaction if the destination allows that many operations. */
type Write = (operations: readonly Operation[]) => Promise<void>;

function writerTo(destination: Client, settings: MirrorSettings, reports: MirrorReports) {
  let most = settings.operationsMax;
  const moved = (operation: Operation): Operation => {
    const key = movedKey(operation.key, settings);
    if (key.length > 0) return { ...operation, key };
    throw refusal(operation, 'it would be empty without its prefix: set --dest-prefix');
  };
  const commit = async (operations: readonly Operation[]): Promise<void> => {
    const [first] = operations;
    if (first === undefined) return;
    if (operations.length > most) return inHalves(operations, Math.min(most, operations.length));
    const send = (): Promise<unknown> =>
      operations.length === 1 && first.value !== null
        ? destination.kv.put(first.key, first.value, paced())
        : destination.kv
            .txn()
            .then(...operations.map(opOf))
            .commit(paced());
    try {
      await send();
    } catch (error) {
      const isTooMuch = isError(error, 'TooManyOps') || isError(error, 'RequestTooLarge');
      if (!isTooMuch) throw error;
      if (operations.length === 1) throw refusal(first, (error as Error).message);
      const half = Math.ceil(operations.length / 2);
      if (isError(error, 'TooManyOps')) most = Math.min(most, half);
      return inHalves(operations, half);
    }
    reports.copied(operations.length);
  };
  const inHalves = async (operations: readonly Operation[], at: number): Promise<void> => {
    await commit(operations.slice(0, at));
    await commit(operations.slice(at));
  };
  return (operations: readonly Operation[]): Promise<void> => commit(operations.map(moved));
}

/** The name of a source key at the destination. */
const movedKey = (key: Uint8Array, { from, to }: MirrorSettings): Uint8Array =>
  concatBytes([to, key.subarray(from.length)]);

const opOf = ({ key, value }: Operation) => (value === null ? op.delete(key) : op.put(key, value));

const refusal = ({ key }: Operation, why: string): CommandFailure =>
  new CommandFailure(exitCodes.error, `make-mirror: cannot write the key ${quote(key)} to the destination: ${why}`);

/* ---- changes --------------------------------------------------------------------------------------------------- */

/** Groups changes by revision. Only a key's last change in a revision is kept: a transaction cannot have two. */
function byRevision(events: readonly WatchEvent[]): readonly (readonly WatchEvent[])[] {
  const revisions = new Map<number, Map<string, WatchEvent>>();
  for (const event of events) {
    const { key, modRevision } = event.kv;
    revisions.getOrInsertComputed(modRevision, () => new Map()).set(Buffer.from(key).toString('latin1'), event);
  }
  return [...revisions.values()].map((changes) => [...changes.values()]);
}

const operationOf = ({ type, kv: { key, value } }: WatchEvent): Operation => ({
  key,
  value: type === 'put' ? value : null,
});

interface Surplus {
  /** Collects the destination's keys from `first` to `last` (or the end) that the source's page `there` lacks. */
  compare(first: Uint8Array, last: Uint8Array | undefined, there: readonly KeyValue[]): Promise<void>;
  /** Splits the surplus, as source keys: `gone` were mirrored and are deleted by `revision`; not so `unknown`. */
  judge(revision: number): Promise<{ readonly gone: readonly Uint8Array[]; readonly unknown: readonly Uint8Array[] }>;
}

/** The keys of a page are written at the same time. */
const MIRROR_PAGES = { ...PAGE_SIZES, first_keys: 1_000, keys_max: 1_000 };

/** Where a range over all keys with this prefix begins. */
const firstKey = (prefix: Uint8Array): Uint8Array => (prefix.length === 0 ? NUL : prefix);

const textOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');

/**
 * Finds keys that exist only at a mirror's destination: keys that were deleted while no mirror ran, and keys of other
 * writers. The source's history distinguishes them, unless it is compacted.
 */
function createSurplus(source: Client, destination: Client, settings: MirrorSettings): Surplus {
  const { from, to, since } = settings;
  const found = new Map<string, Uint8Array>();
  const moved = (key: Uint8Array): Uint8Array => movedKey(key, settings);
  return {
    async compare(first, last, there) {
      const known = new Set(there.map(({ key }) => textOf(key)));
      const rangeEnd = last === undefined ? prefixEnd(to) : concatBytes([moved(last), NUL]);
      const read = (key: Uint8Array, limit: number) =>
        destination.kv.get(key, { rangeEnd, limit, keysOnly: true, ...paced() });
      for await (const { kvs } of pagesFrom(firstKey(moved(first)), read, MIRROR_PAGES)) {
        // [safety] A mirror attaches no lease, so a key with one is the destination's own, and may be a lock.
        for (const kv of kvs.filter(({ lease }) => lease === 0n)) {
          const original = concatBytes([from, kv.key.subarray(to.length)]);
          if (!known.has(textOf(original))) found.set(textOf(original), original);
        }
      }
    },
    async judge(revision) {
      const gone =
        found.size === 0 || since === undefined ? [] : await deletedAmong(source, from, found, since, revision);
      for (const key of gone) found.delete(textOf(key));
      return { gone, unknown: [...found.values()] };
    },
  };
}

/** The `wanted` keys that the source has deleted from `since` to `until`, as far as its history remains. */
async function deletedAmong(
  source: Client,
  from: Uint8Array,
  wanted: ReadonlyMap<string, Uint8Array>,
  since: number,
  until: number,
): Promise<readonly Uint8Array[]> {
  const gone = new Map<string, Uint8Array>();
  const range = { rangeEnd: prefixEnd(from), filters: ['noput'] as const };
  for (let startRevision = since; startRevision <= until;) {
    const watcher = source.watch(firstKey(from), { ...range, startRevision });
    try {
      await watcher.created;
      // The progress response follows all history. If the watcher has ended, the loop below throws instead.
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
      const { compactRevision } = error as Partial<CompactedWatchError>;
      if (compactRevision === undefined) throw error;
      startRevision = Math.max(compactRevision, startRevision + 1);
    } finally {
      await watcher.cancel();
    }
  }
  return [...gone.values()];
}
