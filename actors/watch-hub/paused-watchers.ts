/**
 * The last watchers that their clients have paused. Quorate's client cancels a watcher whose events the program does
 * not read, and creates it again later. Without this list, the inspector could not name such a program.
 */
import { SUMMARY_ROWS_MAX, type WatcherSummary } from '../../common/api/actor-summaries.js';
import type { Principal } from '../../common/api/principal.js';
import type { WatchCreate } from '../../common/api/watch-types.js';
import type { Clock } from '../../common/base/clock.js';
import type { WatcherRecord } from './session.js';
import { clientText, rangesText } from './watcher-text.js';

/** The client may have exited, or resumed at another member. This member learns of neither. */
const REMEMBERED_MS = 600_000;

interface Paused extends Pick<WatcherSummary, 'client' | 'keys'> {
  readonly revision: number;
  readonly at_ms: number;
}

export class PausedWatchers {
  #all: readonly Paused[] = [];

  constructor(private readonly clock: Clock) {}

  /** `revision`: the last one that the member has applied. */
  add(watcher: WatcherRecord, revision: number): void {
    const paused = { client: clientText(watcher), keys: rangesText(watcher.bundle.create.ranges) };
    this.#all = [...this.#all, { ...paused, revision, at_ms: this.clock.now_ms() }].slice(-SUMMARY_ROWS_MAX);
  }

  /** A new watcher may be one of them that resumes. */
  noteCreated({ origin, ranges, start_revision }: WatchCreate, principal: Principal): void {
    if (this.#all.length === 0 || start_revision === 0) return;
    const client = clientText({ origin, principal });
    this.#all = this.#remembered().filter((each) => each.client !== client || each.keys !== rangesText(ranges));
  }

  summaries(revision: number): readonly WatcherSummary[] {
    return this.#remembered().map((each) => ({
      client: each.client,
      keys: each.keys,
      phase: 'paused',
      lag: revision - each.revision,
      unread_bytes: 0,
      paused_ms: Math.round(this.clock.now_ms() - each.at_ms),
    }));
  }

  #remembered(): readonly Paused[] {
    return this.#all.filter(({ at_ms }) => this.clock.now_ms() - at_ms < REMEMBERED_MS);
  }
}
