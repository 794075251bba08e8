/** What the heartbeats of a stream's members have said about having a leader. */

/** How long a watcher that requires a leader waits for one. */
const LEADERLESS_MS = 5_000;
/** After this many consecutive heartbeats without a leader, the stream tries another member. */
const LEADERLESS_MAX = 2;

export class LeaderReports {
  /** How many heartbeats of this member in a row have reported no leader. */
  #leaderless = 0;
  /** When any member last reported having a leader. */
  #seen_ms: number;

  constructor(now_ms: number) {
    this.#seen_ms = now_ms;
  }

  get isMemberLeaderless(): boolean {
    return this.#leaderless >= LEADERLESS_MAX;
  }

  hasWaitedTooLong(now_ms: number): boolean {
    return now_ms - this.#seen_ms > LEADERLESS_MS;
  }

  /** A stream without watchers gets no heartbeats, so the wait begins with its first watcher. */
  restartWait(now_ms: number): void {
    this.#seen_ms = now_ms;
  }

  noteNewMember(): void {
    this.#leaderless = 0;
  }

  noteHeartbeat(hasLeader: boolean, received_ms: number): void {
    this.#leaderless = hasLeader ? 0 : this.#leaderless + 1;
    if (hasLeader) this.#seen_ms = received_ms;
  }

  discountStall(later: (at_ms: number) => number): void {
    this.#seen_ms = later(this.#seen_ms);
  }
}
