/**
 * The watchers that their clients have paused. Quorate's client cancels a watcher whose events the program does not
 * read, and creates it again later. Without this list, the inspector could not name such a program.
 *
 * A pause ends with a second, plain cancel of the same id, or with its stream.
 */
import { SUMMARY_ROWS_MAX, type WatcherSummary } from '../../common/api/actor-summaries.js';
import type { Clock } from '../../common/base/clock.js';
import type { Session, WatcherRecord } from './session.js';
import { clientText, rangesText } from './watcher-text.js';

interface Paused extends Pick<WatcherSummary, 'client' | 'keys'> {
  readonly revision: number;
  readonly at_ms: number;
}

export class PausedWatchers {
  /** The first few of each stream, by id. */
  readonly #bySession = new WeakMap<Session, Map<number, Paused>>();

  constructor(private readonly clock: Clock) {}

  /** `revision`: the last one that the member has applied. */
  add(watcher: WatcherRecord, revision: number): void {
    const { session, create } = watcher.bundle;
    const paused = this.#bySession.get(session) ?? new Map<number, Paused>();
    if (paused.size === SUMMARY_ROWS_MAX) return;
    const at_ms = this.clock.now_ms();
    paused.set(watcher.id, { client: clientText(watcher), keys: rangesText(create.ranges), revision, at_ms });
    this.#bySession.set(session, paused);
  }

  remove(session: Session, id: number): void {
    this.#bySession.get(session)?.delete(id);
  }

  /** The longest pause of each of the first streams that have one. */
  summaries(sessions: Iterable<Session>, revision: number): readonly WatcherSummary[] {
    const rows: WatcherSummary[] = [];
    for (const session of sessions) {
      const [longest] = this.#bySession.get(session)?.values() ?? [];
      if (longest === undefined) continue;
      rows.push({
        client: longest.client,
        keys: longest.keys,
        phase: 'paused',
        lag: revision - longest.revision,
        unread_bytes: 0,
        paused_ms: Math.round(this.clock.now_ms() - longest.at_ms),
      });
      if (rows.length === SUMMARY_ROWS_MAX) break;
    }
    return rows;
  }
}
