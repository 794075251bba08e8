/**
 * Decides whether this member is *behind*: alive, but applying nothing while another member is ahead of it. Such a
 * member sends its watchers to the others, and fails `/readyz`.
 *
 * Only the applied index counts, so the cause does not matter: a hung log, a hung flush, a snapshot, or entries that do
 * not arrive. A slow member that still advances is not behind. Nor is a member whose peers are stuck too, because its
 * watchers would gain nothing by moving. Nor is a member whose next entry is still crossing a thin link: the watchers
 * at its site would each fetch their events over that same link.
 *
 * A member that is behind takes watchers again once it has kept up for a while. That time doubles with each relapse, so
 * a disk that works now and then does not move the watchers back and forth.
 */
import type { Logger } from '../shared/ports.js';

/** A member is behind once it has applied nothing for this long, while another member was ahead. */
const STALL_MS = 3_000;
/** An arriving entry excuses a stall for at most this long. Its last piece may be lost on each attempt. */
const ARRIVAL_MS_MAX = 30_000;
/** A member keeps up while it reaches the others' index within this time. */
const KEEP_UP_MS = 2_000;
/** How long a member that was behind must keep up before it takes watchers again. */
const PROBATION_FIRST_MS = 3_000;
const PROBATION_MAX_MS = 60_000;
/** After this long without a relapse, the probation starts over. */
const PROBATION_RESET_MS = 600_000;
/** A member takes watchers again without catching up if no other was usable this long. This outlasts an election. */
const ALONE_MS = 5_000;

/** The other voters that have a leader and are not stuck. */
export interface Others {
  /** The highest index that one of them has applied. */
  readonly applied_index: number;
  /** Whether one of them takes watchers. */
  readonly takeWatchers: boolean;
}

export class Lag {
  #isBehind = false;
  #applied = 0;
  /** When this member last applied an entry, or had no member ahead of it. */
  #advanced_ms = 0;
  /** When a piece of its next entry last arrived. */
  #arrived_ms = 0;
  /** An index that another member has applied and this member has not, and since when. */
  #awaited: { readonly index: number; readonly since_ms: number } | null = null;
  /** Since when this member has reached each awaited index in time. Null while it is late. */
  #keepsUp_ms: number | null = null;
  /** When another voter last had a leader and was not stuck. */
  #othersSeen_ms = 0;
  #probation_ms = 0;
  #changed_ms = -Infinity;

  constructor(
    private readonly logger: Logger,
    private readonly onChange: (isBehind: boolean) => void,
  ) {}

  get isBehind(): boolean {
    return this.#isBehind;
  }

  /** Called periodically. */
  check(now_ms: number, applied: number, others: Others | null): void {
    const isAnyAhead = others !== null && others.applied_index > applied;
    if (applied !== this.#applied || !isAnyAhead) this.#advanced_ms = now_ms;
    this.#applied = applied;
    if (others !== null) this.#othersSeen_ms = now_ms;

    if (this.#isBehind) this.#considerReturn(now_ms, others);
    else if (isAnyAhead && this.#isStalled(now_ms)) this.#fallBehind(now_ms, others.applied_index);
  }

  pieceArrived(now_ms: number): void {
    this.#arrived_ms = now_ms;
  }

  #isStalled(now_ms: number): boolean {
    const isArriving = now_ms - this.#arrived_ms < STALL_MS;
    return now_ms - this.#advanced_ms >= (isArriving ? ARRIVAL_MS_MAX : STALL_MS);
  }

  #fallBehind(now_ms: number, others_index: number): void {
    const isRelapse = now_ms - this.#changed_ms < PROBATION_RESET_MS;
    this.#probation_ms = isRelapse ? Math.min(PROBATION_MAX_MS, 2 * this.#probation_ms) : PROBATION_FIRST_MS;
    this.#awaited = { index: others_index, since_ms: this.#advanced_ms };
    this.#keepsUp_ms = null;
    this.logger.warn('this member is behind and makes no progress: sending its watchers to other members', {
      code: 'member-behind',
      applied_index: this.#applied,
      cluster_index: others_index,
    });
    this.#change(now_ms, true);
  }

  #considerReturn(now_ms: number, others: Others | null): void {
    if (others === null) {
      if (now_ms - this.#othersSeen_ms >= ALONE_MS) this.#return(now_ms, 'no other member is making progress');
      return;
    }
    const awaited = this.#awaited;
    if (awaited !== null && now_ms - awaited.since_ms > KEEP_UP_MS) this.#keepsUp_ms = null;
    if (awaited !== null && this.#applied < awaited.index) return;

    const isLevel = this.#applied >= others.applied_index;
    const wasInTime = awaited !== null && now_ms - awaited.since_ms <= KEEP_UP_MS;
    this.#awaited = isLevel ? null : { index: others.applied_index, since_ms: now_ms };
    if (!isLevel && !wasInTime) return;
    this.#keepsUp_ms ??= now_ms;
    // The probation must not leave the watchers without any member.
    const hasPassed = now_ms - this.#keepsUp_ms >= this.#probation_ms || !others.takeWatchers;
    if (hasPassed) this.#return(now_ms, 'this member has caught up');
  }

  #return(now_ms: number, reason: string): void {
    const fields = { applied_index: this.#applied, lasted_ms: now_ms - this.#changed_ms };
    this.logger.info(`${reason}: accepting watchers again`, { code: 'recovered', ends: 'member-behind', ...fields });
    this.#change(now_ms, false);
  }

  #change(now_ms: number, isBehind: boolean): void {
    this.#isBehind = isBehind;
    this.#changed_ms = now_ms;
    this.onChange(isBehind);
  }
}
