/**
 * One client's jobs in one lane, and which of them are shed. They always start in their order.
 *
 * Normally only a job whose timeout has passed is shed. Under overload, the queue is also kept short, so that it serves
 * callers that still wait: it takes no job that would wait too long, and sheds those that have. Serving the newest job
 * first would do that too, but could apply an old write after a newer one.
 */
import type { QuorateError } from '../api/errors.js';
import { Chain, type ChainLink } from '../base/chain.js';
import { limits } from '../limits.js';
import { type Caller, EXPIRED, type Job, OVERLOADED, patienceOf } from './job.js';

/** A client whose queue is empty this often gets its share, and loses nothing to an overload. */
const STANDING_MS = 1_000;
/** A client that has had this many jobs waiting, and has added none for this long, has sent a burst and now waits. */
const BURST = { jobs: 32, quiet_ms: 500 };
/** Under overload, a job should wait for at most this share of its timeout, or for SHORT_WAIT_MS if that is longer. */
const SHARE_OF_TIMEOUT = 1 / 8;
const SHORT_WAIT_MS = 100;
/** A job that was taken may wait for this many times as long. */
const TOLERANCE = 3;

const wantedWaitOf = (caller: Caller, queued_ms: number): number =>
  Math.max(SHORT_WAIT_MS, SHARE_OF_TIMEOUT * (patienceOf(caller, queued_ms) ?? 0));

/** The moment of a decision. */
export interface Situation {
  readonly now_ms: number;
  /** The queue has been long for some seconds, or is overloaded. */
  readonly isCrowded: boolean;
  readonly isOverloaded: boolean;
  /** When the last overload began. */
  readonly overloaded_ms: number;
  /** The lane has started nothing for as long as a request's default timeout. That timeout then holds. */
  readonly isStuck?: boolean;
}

/** A position in a lane. */
export interface Entry {
  readonly caller: Caller;
  /** Null while it is an open place. */
  job: Job | null;
  readonly queued_ms: number;
  /** Rises with the order of arrival. */
  readonly number: number;
  readonly queue: ClientQueue;
  /** Both are null once it has left the lane. */
  inClient: ChainLink<Entry> | null;
  inLane: ChainLink<Entry> | null;
}

/** It exists only while it has entries. */
export class ClientQueue {
  readonly #entries = new Chain<Entry>();
  #served = 0;
  /** When the last job was added, if the queue was long then. */
  #long_ms = Infinity;
  /** Its position among the clients that take turns. */
  turn: ChainLink<ClientQueue> | null = null;

  constructor(
    readonly name: string,
    private readonly since_ms: number,
  ) {}

  get size(): number {
    return this.#entries.size;
  }

  get oldest(): Entry | undefined {
    return this.#entries.first;
  }

  /** Whether a new job would wait too long, at the rate at which this queue has been served. */
  isTooLongFor(caller: Caller, situation: Situation): boolean {
    if (caller.isPublisher === true || !this.#isStanding(situation)) return false;
    const ms_per_job = (situation.now_ms - this.since_ms) / (this.#served + 1);
    return (this.size - 1) * ms_per_job > wantedWaitOf(caller, situation.now_ms);
  }

  add(entry: Entry): void {
    entry.inClient = this.#entries.push(entry);
    this.#long_ms = this.size >= BURST.jobs ? entry.queued_ms : Infinity;
  }

  remove(entry: Entry, why: 'served' | 'shed'): void {
    if (entry.inClient !== null) this.#entries.remove(entry.inClient);
    entry.inClient = null;
    if (why === 'served') this.#served++;
  }

  reasonToShed({ job, caller, queued_ms }: Entry, situation: Situation): QuorateError | null {
    if (job === null || caller.isPublisher === true) return null;
    const waited_ms = situation.now_ms - queued_ms;
    const default_ms = situation.isStuck === true ? limits.request_timeout_ms : Infinity;
    if (situation.now_ms >= (caller.deadline_ms ?? queued_ms + default_ms)) return EXPIRED;
    return this.#isStanding(situation) && waited_ms > TOLERANCE * wantedWaitOf(caller, queued_ms) ? OVERLOADED : null;
  }

  /**
   * A queue whose burst has ended only shrinks, so an overload sheds nothing of it. Before the overload, a short queue
   * may only have waited in line behind others, so that time does not count against it.
   */
  #isStanding({ now_ms, isOverloaded, overloaded_ms }: Situation): boolean {
    const since_ms = this.size < BURST.jobs ? Math.max(this.since_ms, overloaded_ms) : this.since_ms;
    return isOverloaded && now_ms - since_ms >= STANDING_MS && now_ms - this.#long_ms < BURST.quiet_ms;
  }
}
