/**
 * Notices when the cluster's history goes back, as when its data directories are restored from an older copy. Revisions
 * are then used again for other writes, so a watcher that resumed by its revision would miss events without an error.
 *
 * A *timeline* is a random id that each leader logs before its first write. Headers carry it beside the revision, and
 * the two form a *position*, which names one state for good. Within a timeline the history only grows, so a header of
 * the known timeline needs no check. Another timeline usually means an election, but the header cannot show that. So
 * the client makes a *check*: it asks the cluster whether its furthest position is still part of the history.
 *
 * - `furthest` is the latest position that the client has accepted.
 * - `unchecked` is the position with the highest revision among the headers that wait for a check. After a check that
 *   finds no loss it becomes `furthest`, unless it is older or has no timeline.
 * - `earlier` has the timelines that were found to precede `furthest`. Members that lag still show them, and need no
 *   new check up to the furthest revision.
 * - `verify` starts a check. Callers also use it to cast doubt on the history without a new timeline, when a member
 *   seems to be behind. After a check without a response, the first header after a pause starts another.
 * - A check ends with a verdict: `valid`, `lost`, or `compacted` if the position is too old to tell. After `compacted`
 *   the client goes on, but its earlier watchers cannot resume. After `lost` it has an `objection` to every call, and
 *   checks the same position again, until that is `valid` or a successor takes over (lost-history.ts).
 *
 * Invariants:
 * - The revision of `furthest` never falls, until `forget` starts over.
 * - `furthest` leaves its timeline only after a check. Timeline 0 is the exception: it stands for headers without one,
 *   from before the first timeline, and there only a lower revision shows a loss.
 * - One check runs at a time. The verdict of a check that began before `forget` is dropped.
 * - Watch messages wait for the check, except at a replica that is cut off (watch/history-gate.ts). Results of calls
 *   wait only briefly, but a linearizable one with a lower revision is dropped (receive.ts).
 *
 * Example: a watcher has seen revision 90 of timeline A. The cluster is restored to revision 70, its leader begins
 * timeline B, and other clients write up to 95. The watcher resumes at 91, and its first message is at (B, 95).
 * That becomes `unchecked`, and the message waits. The cluster knows that A ended at 70, so its verdict on (A, 90)
 * is `lost`, and all watchers and leases end with an error. After a mere election A would have ended at 90 or later:
 * then (B, 95) becomes `furthest`, A joins `earlier`, and the message is delivered.
 */
import type { QuorateError } from '../../common/api/errors.js';
import { isFinal } from './wait.js';
import type { Header } from '../../common/api/store-types.js';
import type { Clock } from '../../common/base/clock.js';
import type { Position, Verdict } from '../../common/operations/timeline.js';

/** The pause after a check that got no response. */
const RETRY_MS = 500;
/** A timeline that is dropped from `earlier` costs another check. */
const EARLIER_MAX = 16;

/** `shorter`: the position is valid, but the log has lost later entries without a revision, such as grants. */
export type Finding = Verdict | 'shorter';

interface HistoryParts {
  readonly clock: Clock;
  /** A client inside a member stops with that member, so it checks nothing. */
  readonly isInsideMember: boolean;
  /** Asks the cluster whether the position is part of its history. */
  readonly judge: (position: Position) => Promise<Finding>;
  /** Must call `forget` or `awaitReturn`. */
  readonly onLost: (reason: string, keepsRevisions: boolean) => void;
}

/** What the client knows of one history. `forget` replaces it as a whole. */
interface SeenHistory {
  /** Changed in place, because every response moves it. */
  readonly furthest: { timeline: number; revision: number };
  readonly earlier: Set<number>;
  unchecked: Position | null;
  check: Promise<void> | null;
  /** When the last check failed, or -Infinity if it did not. */
  failed_ms: number;
  isWatched: boolean;
  objection: QuorateError | undefined;
}

const newSeenHistory = (): SeenHistory => ({
  furthest: { timeline: 0, revision: 0 },
  earlier: new Set(),
  unchecked: null,
  check: null,
  failed_ms: -Infinity,
  isWatched: false,
  objection: undefined,
});

export class HistoryTracker {
  readonly #parts: HistoryParts;
  #seen = newSeenHistory();
  #losses = 0;
  #expiries = 0;

  constructor(parts: HistoryParts) {
    this.#parts = parts;
  }

  get furthest(): Position {
    return this.#seen.furthest;
  }

  /** The check that is under way. */
  get check(): Promise<void> | null {
    return this.#seen.check;
  }

  /** Set while the cluster is known to have lost the furthest position. */
  get objection(): QuorateError | undefined {
    return this.#seen.objection;
  }

  /** A watch stream was opened, so a check may use the watch subjects. */
  get isWatched(): boolean {
    return this.#seen.isWatched;
  }

  /** How often the cluster was replaced, or its history went back. Work that began before must end. */
  get losses(): number {
    return this.#losses;
  }

  /** How often the furthest position was too old to be checked. Watchers from before cannot resume. */
  get expiries(): number {
    return this.#expiries;
  }

  /** Changes whenever the revisions that the client has seen lose their meaning. */
  get generation(): number {
    return this.#losses + this.#expiries;
  }

  /** Records a header. Returns false, and begins a check, unless it is known to continue what the client has seen. */
  accepts({ timeline = 0, revision }: Header): boolean {
    if (this.#parts.isInsideMember) return true;
    const seen = this.#seen;
    const { furthest } = seen;
    if (seen.failed_ms > -Infinity) this.verify();
    if (seen.objection !== undefined) return false;
    if (timeline === furthest.timeline || (furthest.timeline === 0 && revision >= furthest.revision)) {
      furthest.timeline = timeline;
      furthest.revision = Math.max(furthest.revision, revision);
      return true;
    }
    if (seen.earlier.has(timeline) && (timeline === 0 || revision <= furthest.revision)) return true;
    if (revision > (seen.unchecked?.revision ?? -1)) seen.unchecked = { timeline, revision };
    this.verify();
    return false;
  }

  /** Records the first header of a watch stream. */
  noteStreamOpened({ timeline, revision }: Header): void {
    this.#seen.isWatched = true;
    if (timeline === undefined && revision < this.furthest.revision) this.verify();
  }

  /** Begins a check, unless one is under way or has just failed. */
  verify(): void {
    const { clock, isInsideMember } = this.#parts;
    const seen = this.#seen;
    if (isInsideMember || seen.furthest.revision === 0) return;
    if (seen.check !== null || clock.now_ms() < seen.failed_ms + RETRY_MS) return;
    seen.check = this.#runCheck(seen).finally(() => {
      seen.check = null;
    });
  }

  /** Starts over, because the history that the client has seen is lost. */
  forget(): void {
    this.#losses++;
    this.#seen = newSeenHistory();
  }

  /** Keeps what the client has seen, in case the cluster gets that history back. */
  awaitReturn(objection: QuorateError): void {
    this.#losses++;
    Object.assign(this.#seen, { objection, unchecked: null, failed_ms: this.#parts.clock.now_ms() });
  }

  async #runCheck(seen: SeenHistory): Promise<void> {
    const { clock, judge, onLost } = this.#parts;
    const position = { ...seen.furthest };
    // Where no member can ever be asked, the client goes on as if the position were valid.
    let verdict: Finding = 'valid';
    try {
      verdict = await judge(position);
      seen.failed_ms = -Infinity;
    } catch (error) {
      if (!isFinal(error)) {
        seen.failed_ms = clock.now_ms();
        return;
      }
    }
    if (this.#seen !== seen) return;
    const isLost = verdict === 'lost' || (verdict === 'compacted' && seen.objection !== undefined);
    if (isLost || verdict === 'shorter') return onLost(describeLoss(position), !isLost);
    seen.objection = undefined;
    if (verdict === 'compacted') this.#expiries++;
    acceptUnchecked(seen);
  }
}

function acceptUnchecked(seen: SeenHistory): void {
  const { furthest, earlier, unchecked } = seen;
  if (unchecked === null) return;
  seen.unchecked = null;
  if (earlier.size >= EARLIER_MAX) earlier.clear();
  if (unchecked.timeline === 0 || unchecked.revision < furthest.revision) {
    earlier.add(unchecked.timeline);
    return;
  }
  if (furthest.timeline !== 0) earlier.add(furthest.timeline);
  Object.assign(furthest, unchecked);
}

export const describeLoss = ({ revision }: Position): string =>
  `the cluster's history went back: it has lost what was seen at revision ${revision}`;
