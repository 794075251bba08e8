/** Remembers the members' events, which a member loses when it exits. */
import type { Examination, PastEvent } from '../doctor/rules/examination.js';

/** Of the events that no member reports any more. */
const KEPT_MAX = 1_000;
/** The times of an old version's events vary from one report to the next. No member restarts this fast. */
const JITTER_MS = 200;

const ownTimeOf = ({ at_ms, clock_offset_ms = 0 }: PastEvent): number => at_ms + clock_offset_ms;

export class KnownEvents {
  #events: readonly PastEvent[] = [];
  #cluster: Examination['answers'][number]['cluster_id'] | undefined;

  /** Returns the `reported` events, and the earlier ones that are missing among them. Oldest first. */
  update({ answers }: Examination, reported: readonly PastEvent[], wall_ms: number): readonly PastEvent[] {
    const cluster = answers[0]?.cluster_id ?? this.#cluster;
    // The terms of another cluster would be mistaken for this one's.
    if (cluster !== this.#cluster) this.#events = [];
    this.#cluster = cluster;
    const oldest = new Map(reported.toReversed().map((event) => [event.member, ownTimeOf(event)]));
    const kept = this.#events
      .filter((event) => ownTimeOf(event) < (oldest.get(event.member) ?? Infinity) - JITTER_MS)
      .slice(-KEPT_MAX)
      .map((event) => ({ ...event, age_ms: wall_ms - event.at_ms }));
    this.#events = [...kept, ...reported].sort((a, b) => a.at_ms - b.at_ms);
    return this.#events;
  }
}
