/**
 * The queues in which calls wait to be sent. There is one for each *destination*, such as the leader, any member, or a
 * named member. send.ts empties them.
 *
 * A queue also remembers its messages (*attempts*) that have no response yet. The next message may wait for these
 * *awaited* ones, so that more calls share it. The queue's `reach` says whether its destination seems to be served.
 */
import type { Clock, Random } from '../../../common/base/clock.js';
import { RoundTrip } from '../../../common/network/round-trip.js';
import type { Operation } from '../../../transport/ports/client-api.js';
import type { Call } from '../call.js';
import { type Destination, sendQueueName, unbatchedDestination } from '../destination.js';
import { Backoff } from './backoff.js';
import { ChunkedRequests } from './chunked-requests.js';
import { Reach } from './reach.js';
import { WaitingCalls } from './waiting-calls.js';
import type { QueueFacts } from './waits.js';

/** The queue does not wait for a response that takes several times as long as usual, such as a compaction's. */
const SLOW_FACTOR = 3;
const SLOW_MIN_MS = 10;
const SLOW_MAX_MS = 100;
/** A round trip counts as at most twice the mean plus this, so that one stalled response delays resends little. */
const SAMPLE_EXCESS_MS = { first: 250, later: 25 };

export class SendQueues {
  readonly #clock: Clock;
  readonly #byName = new Map<string, SendQueue>();
  /** NATS permissions forbid batches, so reads are sent one by one. */
  #areBatchesDenied = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The allowance for network distance in a timeout. A round trip to the leader rarely takes longer. */
  get round_trip_timeout_ms(): number {
    return Math.ceil(this.#byName.get('leader')?.roundTrip.timeout_ms ?? 0);
  }

  get sendsBatchesToLeader(): boolean {
    return this.#byName.has('leader') && !this.#areBatchesDenied;
  }

  /** Whether the last attempt of some queue got NATS's "no responders". */
  get isAnyUnserved(): boolean {
    return this.#byName.values().some(({ reach }) => reach.isUnserved);
  }

  get isAnySilent(): boolean {
    return this.#byName.values().some(({ reach }) => reach.isSilent);
  }

  isAnyDue(now_ms: number): boolean {
    for (const queue of this.values()) if (queue.isDue(now_ms)) return true;
    return false;
  }

  values(): Iterable<SendQueue> {
    return this.#byName.values();
  }

  /** The queue for a destination. It is created at its first use. */
  to(destination: Destination): SendQueue {
    const name = sendQueueName(destination);
    return this.#byName.getOrInsertComputed(name, () => new SendQueue(destination, this.#clock));
  }

  add(call: Call): void {
    this.to(call.destination).waiting.add(call);
  }

  /** The destination to use for `wanted`, given what NATS has denied so far. */
  permitted(op: Operation, wanted: Destination): Destination {
    return this.#areBatchesDenied ? unbatchedDestination(op, wanted) : wanted;
  }

  noteBatchesDenied(): void {
    this.#areBatchesDenied = true;
  }
}

/** What a queue needs to know of an attempt. */
interface Sent {
  readonly calls: readonly Call[];
  readonly sent_ms: number;
  readonly isAwaited: boolean;
}

export class SendQueue {
  readonly destination: Destination;
  readonly waiting = new WaitingCalls();
  readonly backoff = new Backoff();
  readonly reach = new Reach();
  readonly chunked = new ChunkedRequests();
  /** The time to a message's first response. For a write, that includes its commit. */
  readonly roundTrip: RoundTrip;
  /** Attempts without any response yet. Empty for unbatched calls, which gain nothing from waiting. */
  #awaited: readonly Sent[] = [];

  /* ---- written by send.ts ---- */

  /** Calls wait because bulk data fills the uplink's window. */
  isThrottled = false;
  /** A timer will send the next message to a far destination, without waiting for responses. */
  hasGapTimer = false;

  /* ---- written by log-index.ts ---- */

  /** A read that fetches the cluster's id and log index before a write is sent. */
  indexRead: Call | undefined;
  /** The id and index are being fetched from a nearby member, in place of that read. */
  awaitsNearIndex = false;

  constructor(destination: Destination, clock: Clock) {
    this.destination = destination;
    this.roundTrip = new RoundTrip(clock);
  }

  /** Calls wait, and the queue is not backing off. */
  isDue(now_ms: number): boolean {
    return this.waiting.size > 0 && this.backoff.isOver(now_ms);
  }

  /** The next message need not wait for attempts that have ended, or that take much longer than usual. */
  pruneAwaited(now_ms: number): void {
    if (this.#awaited.length === 0) return;
    const slow_ms = Math.min(SLOW_MAX_MS, Math.max(SLOW_MIN_MS, SLOW_FACTOR * this.roundTrip.mean_ms));
    this.#awaited = this.#awaited.filter(({ isAwaited, sent_ms }) => isAwaited && now_ms - sent_ms < slow_ms);
  }

  /** What `whyQueueWaits` needs to know of the messages in flight. */
  inFlight(now_ms: number): Pick<QueueFacts, 'awaited_messages' | 'awaited_calls' | 'gap_ms'> {
    const awaited = this.#awaited;
    const last = awaited.at(-1);
    const gap_ms = last === undefined ? 0 : last.sent_ms + this.roundTrip.batch_gap_ms - now_ms;
    return { awaited_messages: awaited.length, awaited_calls: awaited[0]?.calls.length ?? 0, gap_ms };
  }

  /**
   * Resent writes may get "no responders", just before a leader subscribes. The next message would pass them. After a
   * leaderless report no call is held back, because a second report would fail calls that were never sent.
   */
  get awaitsResend(): boolean {
    if (this.destination.type !== 'leader' || !this.reach.isInDoubt || this.reach.hasLeaderlessReport) return false;
    return this.#awaited.some(({ calls, isAwaited }) => isAwaited && calls.some((call) => call.sends > 1));
  }

  noteSent(attempt: Sent): void {
    if (this.destination.type !== 'single') this.#awaited = [...this.#awaited, attempt];
  }

  noteRoundTrip(elapsed_ms: number): void {
    this.reach.note('response');
    const { mean_ms } = this.roundTrip;
    const excess_ms = SAMPLE_EXCESS_MS[mean_ms === 0 ? 'first' : 'later'];
    this.roundTrip.add(Math.min(elapsed_ms, 2 * mean_ms + excess_ms));
  }

  backOff(now_ms: number, random: Random): void {
    this.backoff.begin(now_ms, random, this.reach.isUnserved);
    this.chunked.forgetAnnouncement();
  }
}
