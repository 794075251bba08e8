/** Keeps track of the clients' open calls, and decides whether they make time move. */
import type { Host } from './host.js';
import type { MemoryCluster } from './memory-cluster.js';

/** Code that retries for ever must not keep the process running: calls move the time this far, and no further. */
const FRUITLESS_MS_MAX = 5 * 60_000;
/** This many calls one after another, in no time, are taken for an endless loop if anything else waits for time. */
const CALLS_PER_INSTANT_MAX = 1_000;
/** What each call then takes. */
const LOOP_CALL_MS = 10;

export interface Wait {
  readonly host: Host;
  readonly what: string;
  readonly since_ms: number;
  readonly sinceTrip: number;
}

export class Callers {
  /** For each client, whether its watchers need time to get what is theirs. */
  readonly watches = new Set<() => boolean>();
  readonly #waits = new Set<Wait>();
  #fruitless_since_ms = 0;
  #hasWarned = false;
  /** Rounds of the scheduler in which calls ended. */
  #trips = 0;
  #lastRound = 0;
  #instant = { at_ms: 0, sinceTrip: 0 };
  /** Whether that which a loop kept from its time still waits. */
  #isStarved = (): boolean => false;

  constructor(private readonly cluster: MemoryCluster) {}

  /** The test has acted, or waiting has paid off. */
  noteProgress(): void {
    this.#fruitless_since_ms = this.cluster.now_ms;
    this.#instant.sinceTrip = this.#trips;
    this.#hasWarned = false;
  }

  begin(host: Host, what: string): Wait {
    if (this.cluster.scheduler.running === null) this.noteProgress();
    const wait = { host, what, since_ms: this.cluster.now_ms, sinceTrip: this.#trips };
    this.#waits.add(wait);
    return wait;
  }

  end(wait: Wait, succeeded: boolean): void {
    this.#waits.delete(wait);
    this.cluster.scheduler.turnBeforeMoving();
    if (succeeded && wait.since_ms < this.cluster.now_ms) this.noteProgress();
  }

  /** Counts a call that has ended, and returns for how long its outcome is held back. */
  latency_ms(): number {
    const { scheduler, now_ms } = this.cluster;
    if (this.#isStarved()) return LOOP_CALL_MS;
    if (this.#lastRound === scheduler.rounds) return 0;
    this.#lastRound = scheduler.rounds;
    if (this.#instant.at_ms !== now_ms) this.#instant = { at_ms: now_ms, sinceTrip: this.#trips };
    this.#trips++;
    const longAgo = this.#trips - CALLS_PER_INSTANT_MAX;
    if (this.#instant.sinceTrip > longAgo) return 0;
    const [oldest] = this.#active();
    const [goal] = scheduler.goals;
    if (goal !== undefined) this.#isStarved = () => scheduler.goals.has(goal);
    else if (oldest !== undefined && oldest.sinceTrip <= longAgo) this.#isStarved = () => this.#waits.has(oldest);
    return 0;
  }

  needsTime(): boolean {
    const [oldest] = this.#active();
    if (oldest === undefined) return [...this.watches].some((needsTime) => needsTime());
    if (this.cluster.now_ms - this.#fruitless_since_ms <= FRUITLESS_MS_MAX) return true;
    if (!this.#hasWarned) {
      process.stderr.write(
        `quorate/testing: simulated time stopped: calls have been stuck for ${FRUITLESS_MS_MAX / 60_000} minutes. ` +
          `Heal or close the cluster, or wait longer with until().\n${this.describe()}\n`,
      );
    }
    this.#hasWarned = true;
    return false;
  }

  describe(): string {
    const open = new Set([...this.#waits].map(({ host, what }) => `${what} of ${host.name}`));
    return `${this.cluster.describe()} Open calls: ${[...open].join(', ') || 'none'}.`;
  }

  /** Time does nothing for a client that is paused or killed. */
  *#active(): Generator<Wait> {
    for (const wait of this.#waits) if (wait.host.incarnation.state === 'running') yield wait;
  }
}
