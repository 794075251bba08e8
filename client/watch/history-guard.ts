/** Remembers what a watcher has seen, and compares that with the cluster each time the watcher resumes. */
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { Insist, KnownChange, KnownState } from '../../common/history-check.js';
import type { Principal } from '../../common/api/principal.js';
import { compareBytes } from '../../common/base/bytes.js';
import type { ConnectionState } from '../connection/state.js';
import { isTemporary, retryUntilDone } from '../connection/wait.js';
import { checkHistory } from '../connection/lost-history.js';
import type { KeyValue } from '../types.js';
import type { WatchResponse } from '../watch-types.js';

/** The option of `watch` for a `ReadBefore`. A symbol, so that recipes of either package can pass it. */
export const READ_BEFORE = Symbol.for('quorate.readBefore');

/** The last change in a range of keys, and the last put. They differ if the last change is a deletion. */
export interface LastChanges {
  readonly newest?: KnownChange | undefined;
  readonly newestPut?: KnownChange | undefined;
}

/** What the caller has found in the watched range, at the revision before `startRevision`. */
export interface ReadBefore extends LastChanges {
  readonly count: number;
}

/** How long a watcher's events wait for one read of the check. It goes on afterwards, and may still end the watcher. */
const CHECK_MS = 2_000;

/** One event may go to thousands of watchers, which share its copy. */
const copies = new WeakMap<KeyValue, KnownChange>();

/** [safety] The application gets the original, and may overwrite its bytes or transfer them to a worker. */
function copyOfChange(kv: KeyValue): KnownChange {
  const copy = copies.get(kv) ?? {
    key: new Uint8Array(kv.key),
    value: new Uint8Array(kv.value),
    mod_revision: kv.modRevision,
    version: kv.version,
  };
  copies.set(kv, copy);
  return copy;
}

/** The change with the highest revision. Of equal ones, it is the last. */
function newestOf(known: KnownChange | undefined, changes: readonly KeyValue[]): KnownChange | undefined {
  let newest = changes[0];
  for (const kv of changes) if (kv.modRevision >= (newest?.modRevision ?? 0)) newest = kv;
  return newest !== undefined && newest.modRevision >= (known?.mod_revision ?? 0) ? copyOfChange(newest) : known;
}

/** `changes` are a page of keys, or the events of whole revisions. A deletion has version 0. */
export function withChanges(last: LastChanges, changes: readonly KeyValue[]): LastChanges {
  const puts = changes.filter(({ version }) => version > 0);
  const put = newestOf(last.newestPut, puts);
  // No read finds a put whose key was deleted in the same revision.
  const deletesPut = ({ key, modRevision, version }: KeyValue): boolean =>
    version === 0 && modRevision === put?.mod_revision && compareBytes(key, put.key) === 0;
  return { newest: newestOf(last.newest, changes), newestPut: changes.some(deletesPut) ? last.newestPut : put };
}

const ignore = (): void => undefined;

/** One read at a time is repeated. Otherwise a client's watchers would flood a rate, or a replica that is cut off. */
function repeatInTurn<T>(connection: ConnectionState, signal: AbortSignal, read: () => Promise<T>): Promise<T> {
  const result = connection.pacedChecks.then(() => retryUntilDone(connection.clock, signal, read));
  connection.pacedChecks = result.then(ignore, ignore);
  return result;
}

export class HistoryGuard {
  /** The number of keys in the watched ranges. It is known from the caller's read until the first event. */
  #count: number | undefined;
  #last: LastChanges;
  #firstPosition = 0;
  /** The cluster's revision when the watcher was created. */
  #createdRevision = 0;
  #checking: AbortController | undefined;
  /** What an unfinished check compares. The next check takes it over: later events may be of another history. */
  #unchecked: KnownState | undefined;

  constructor(
    private readonly create: WatchCreate,
    private readonly connection: ConnectionState,
    private readonly principal: Principal,
    before: ReadBefore | undefined,
  ) {
    this.#count = before?.count;
    this.#last = before ?? {};
  }

  noteCreated(position: number, revision: number): void {
    this.#firstPosition = position;
    this.#createdRevision = revision;
  }

  noteResponse({ events }: WatchResponse): void {
    if (events.length === 0) return;
    const changes = events.map(({ kv }) => kv);
    this.#count = undefined;
    this.#last = withChanges(this.#last, changes);
  }

  /** Resolves when the watcher may go on from `position`, or has been ended. */
  check(position: number): Promise<void> {
    const { connection, principal } = this;
    const known = this.#unchecked ?? this.#knownAt(position);
    this.#unchecked = known;
    this.stop();
    this.#checking = new AbortController();
    const { signal } = this.#checking;
    const options = { principal, signal, origin: this.create.origin, timeoutMs: CHECK_MS };
    return new Promise((resolve) => {
      const insist: Insist = (read) =>
        read().catch((error: unknown) => {
          if (!isTemporary(error)) throw error;
          resolve();
          return repeatInTurn(connection, signal, read);
        });
      const noteChecked = (): void => {
        this.#unchecked = undefined;
      };
      // After a final refusal, the watcher goes on unchecked.
      void checkHistory(connection, known, options, insist).then(noteChecked, ignore).finally(resolve);
    });
  }

  stop(): void {
    this.#checking?.abort();
  }

  /** What the cluster must have at `position`, if its history is the one that the watcher has seen. */
  #knownAt(position: number): KnownState {
    const { ranges, filters } = this.create;
    // A watcher may start at a revision that does not exist yet, unless its caller has read there.
    const isAhead = position === this.#firstPosition && position > this.#createdRevision && this.#count === undefined;
    if (isAhead) return { revision: this.#createdRevision };
    const known = { revision: position, ranges, count: this.#count };
    // A filter hides some of the changes.
    if (filters.length > 0) return known;
    const { newest, newestPut } = this.#last;
    // Keys may have been deleted before the watcher's start. Only a count from that time covers them.
    const knownFrom = this.#count === undefined ? this.#firstPosition : 0;
    return {
      ...known,
      newest: newest && [newest],
      earlier_put: newest?.version === 0 ? newestPut : undefined,
      unchanged_after: Math.max(knownFrom, newest?.mod_revision ?? 0),
    };
  }
}
