/**
 * Tells an overload from a burst, by looking at the queue once a second.
 *
 * A long queue alone proves nothing. After a burst it shrinks, and callers that each wait for their response keep it at
 * one length. Both get every request served. But callers that give up and ask again make it grow without end, or, if
 * they have named their timeouts, make requests expire in it. A second in which either happens is a *bad* one.
 *
 * Callers that name no timeout may also give up at just the rate at which the queue is served. It then keeps its length
 * too, though nobody gets a response in time. So a second is also bad if it ends with a wait that few callers accept.
 */
import type { Backlog } from './lane-queue.js';

/** A queue whose oldest job is younger than this is only a buffer. */
const BUFFER_MS = 250;
/** A queue has grown if it exceeds its previous peak by this share of a second's work. */
const GROWTH_SHARE = 0.2;
/** Losing a smaller share of the jobs is no sign of overload: a few callers may just have short timeouts. */
const LOST_SHARE = 0.1;
/** A queue has shrunk if it has lost this share of a second's work. */
const SHRINK_SHARE = 0.1;
/** Few NATS clients wait much longer unless they are told to. */
const USUAL_TIMEOUT_MS = 2_500;
/** A burst may take a few seconds to arrive. */
const BAD_SECONDS_MAX = 5;
/** A client that has nearly the whole queue delays only itself, so its seconds count for less. */
const ONE_CLIENT = { share: 0.9, weight: 0.5 };
/** Rejected callers take some seconds to come back, so an overload is over only this long after its last bad second. */
const CALM_MS = 5_000;

/** As long as a member remembers the times of its syncs. */
const BUSY_MEMORY_MS = 60_000;

/** One second of a queue, with the backlog at its end. */
interface Sample extends Backlog {
  readonly started: number;
  /** Jobs that were shed, or found no space. */
  readonly lost: number;
}

export class OverloadDetector {
  #peak = 0;
  #waiting = 0;
  #badSeconds = 0;
  #busy_ms = -Infinity;
  #overloaded_until_ms = -Infinity;

  isOverloaded(now_ms: number): boolean {
    return now_ms < this.#overloaded_until_ms;
  }

  wasBusy(now_ms: number): boolean {
    return now_ms < this.#busy_ms + BUSY_MEMORY_MS;
  }

  add({ waiting, delay_ms, untimed_delay_ms, busiest, started, lost }: Sample, now_ms: number): void {
    const hasShrunk = waiting < this.#waiting - SHRINK_SHARE * started;
    this.#waiting = waiting;
    // A queue that stands still waits for a disk or a leader.
    if (started === 0) return;
    const isLosing = lost >= LOST_SHARE * started;
    if (!isLosing && delay_ms < BUFFER_MS) return this.forgetBacklog();
    this.#busy_ms = now_ms;
    const hasGrown = waiting > this.#peak + GROWTH_SHARE * started;
    if (hasGrown) this.#peak = waiting;
    const isTooLate = untimed_delay_ms >= USUAL_TIMEOUT_MS && !hasShrunk;
    if (!hasGrown && !isLosing && !isTooLate) return;
    const isOneClient = !isLosing && (busiest?.jobs ?? 0) >= ONE_CLIENT.share * waiting;
    this.#badSeconds += isOneClient ? ONE_CLIENT.weight : 1;
    if (this.#badSeconds >= BAD_SECONDS_MAX || this.isOverloaded(now_ms)) this.#overloaded_until_ms = now_ms + CALM_MS;
  }

  /** The queue has been worked off. */
  forgetBacklog(): void {
    this.#peak = 0;
    this.#badSeconds = 0;
  }
}
