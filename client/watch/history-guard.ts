/** Remembers what a watcher has seen, and compares that with the cluster each time the watcher resumes. */
import { isOverRate } from '../../common/api/errors.js';
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { KnownChange, KnownState } from '../../common/history-check.js';
import type { Principal } from '../../common/api/principal.js';
import type { ConnectionState } from '../connection/state.js';
import { retryUntilDone } from '../connection/wait.js';
import { checkHistory } from '../connection/went-back.js';
import type { KeyValue } from '../types.js';
import type { WatchResponse } from '../watch-types.js';

/** The option of `watch` for a `ReadBefore`. A symbol, so that recipes of either package can pass it. */
export const READ_BEFORE = Symbol.for('quorate.readBefore');

/** What the caller has found in the watched range, at the revision before `startRevision`. */
export interface ReadBefore {
  readonly count: number;
  /** The key that was changed last. */
  readonly newest?: KnownChange | undefined;
}

/** How long a watcher's events wait for the check. It goes on afterwards, and may still end the watcher. */
const CHECK_MS = 2_000;

/** One event may go to thousands of watchers, which share its copy. */
const copies = new WeakMap<KeyValue, KnownChange>();

/** [safety] The application gets the original, and may overwrite its bytes or transfer them to a worker. */
export function copyOfChange(kv: KeyValue): KnownChange {
  const copy = copies.get(kv) ?? {
    key: new Uint8Array(kv.key),
    value: new Uint8Array(kv.value),
    mod_revision: kv.modRevision,
    version: kv.version,
  };
  copies.set(kv, copy);
  return copy;
}

export class HistoryGuard {
  #count: number | undefined;
  #newest: KnownChange | undefined;
  /** The watcher's first position, and the cluster's revision at that moment. */
  #start = 0;
  #created = 0;
  #checking: AbortController | undefined;
  /** What the unfinished check compares. */
  #unchecked: KnownState | undefined;

  constructor(
    private readonly create: WatchCreate,
    private readonly connection: ConnectionState,
    private readonly principal: Principal,
    before: ReadBefore | undefined,
  ) {
    this.#count = before?.count;
    this.#newest = before?.newest;
  }

  noteCreated(position: number, revision: number): void {
    this.#start = position;
    this.#created = revision;
  }

  noteResponse({ events, initial }: WatchResponse): void {
    const last = events.at(-1);
    if (last === undefined) return;
    this.#count = undefined;
    // The initial state comes in the order of its keys.
    const { kv } = initial ? events.reduce((a, b) => (b.kv.modRevision > a.kv.modRevision ? b : a)) : last;
    if (kv.modRevision >= (this.#newest?.mod_revision ?? 0)) this.#newest = copyOfChange(kv);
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
      const attempt = async (): Promise<void> => {
        await checkHistory(connection, known, options).finally(resolve);
        this.#unchecked = undefined;
      };
      const compare = (): Promise<void> => retryUntilDone(connection.clock, signal, attempt);
      // After any other refusal, the client cannot tell.
      compare().catch((error: unknown) => {
        if (isOverRate(error)) connection.pacedChecks = connection.pacedChecks.then(compare).catch(() => undefined);
      });
    });
  }

  stop(): void {
    this.#checking?.abort();
  }

  #knownAt(position: number): KnownState {
    const { ranges, filters } = this.create;
    // A watcher may start at a revision that does not exist yet, unless its caller has read there.
    const isAhead = position === this.#start && position > this.#created && this.#count === undefined;
    if (isAhead) return { revision: this.#created };
    const known = { revision: position, ranges, count: this.#count };
    // A filter hides some of the changes.
    if (filters.length > 0) return known;
    const newest = this.#newest;
    // Keys may have been deleted before the watcher's start. Only a count from that time covers them.
    const known_from = this.#count === undefined ? this.#start : 0;
    return { ...known, newest: newest && [newest], unchanged_after: Math.max(known_from, newest?.mod_revision ?? 0) };
  }
}
