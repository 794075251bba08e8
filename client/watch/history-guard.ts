/** Remembers what a watcher has seen, and compares that with the cluster each time the watcher resumes. */
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { KnownState } from '../../common/history-check.js';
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
  readonly newest?: Pick<KeyValue, 'key' | 'modRevision' | 'version' | 'value'> | undefined;
}

/** How long a watcher's events wait for the check. It goes on afterwards, and may still end the watcher. */
const CHECK_MS = 2_000;

export class HistoryGuard {
  #count: number | undefined;
  #newest: ReadBefore['newest'];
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
    if (events.length > 0) this.#count = undefined;
    if (!initial) this.#newest = events.at(-1)?.kv ?? this.#newest;
    else for (const { kv } of events) if (kv.modRevision > (this.#newest?.modRevision ?? 0)) this.#newest = kv;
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
      // Without the right to read, the client cannot tell.
      retryUntilDone(connection.clock, signal, attempt).catch(() => undefined);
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
    const kv = this.#newest;
    const newest = kv && [{ ...kv, mod_revision: kv.modRevision }];
    // Keys may have been deleted before the watcher's start. Only a count from that time covers them.
    const known_from = this.#count === undefined ? this.#start : 0;
    return { ...known, newest, unchanged_after: Math.max(known_from, kv?.modRevision ?? 0) };
  }
}
