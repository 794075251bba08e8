/** The queues of calls, one for each destination, and when a queue's next message may be sent. */
import type { Clock, Random } from '../../../common/base/clock.js';
import { RoundTrip } from '../../../common/network/round-trip.js';
import type { Operation } from '../../../transport/ports/client-api.js';
import type { Attempt, SendQueue } from '../call.js';
import { type Destination, sendQueueName, unbatchedDestination } from '../destination.js';
import { Backoff } from './backoff.js';
import { ChunkedRequests } from './chunked-requests.js';
import { WaitingCalls } from './waiting-calls.js';

/**
 * A queue has one message in flight, and calls made meanwhile share the next, because a message costs every member
 * about as much as dozens of the calls in it. A second message is sent early if both are small, or if it is large.
 */
const SMALL_CALLS = 16;
const LARGE_CALLS = 128;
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

  /** What to add to a timeout for the distance to the cluster: a response from the leader rarely takes longer. */
  get round_trip_timeout_ms(): number {
    return Math.ceil(this.#byName.get('leader')?.roundTrip.timeout_ms ?? 0);
  }

  get sendsBatchesToLeader(): boolean {
    return this.#byName.has('leader') && !this.#areBatchesDenied;
  }

  /** Whether the last attempt of some queue got NATS's "no responders". */
  get isAnyUnserved(): boolean {
    return [...this.values()].some(({ backoff }) => backoff.isUnserved);
  }

  isAnyDue(now_ms: number): boolean {
    for (const queue of this.values()) if (isDue(queue, now_ms)) return true;
    return false;
  }

  values(): Iterable<SendQueue> {
    return this.#byName.values();
  }

  /** The queue for a destination. It is created at its first use. */
  to(destination: Destination): SendQueue {
    const name = sendQueueName(destination);
    const known = this.#byName.get(name);
    if (known !== undefined) return known;
    const queue = newSendQueue(destination, this.#clock);
    this.#byName.set(name, queue);
    return queue;
  }

  /** The destination to use for `wanted`, given what NATS has denied so far. */
  permitted(op: Operation, wanted: Destination): Destination {
    return this.#areBatchesDenied ? unbatchedDestination(op, wanted) : wanted;
  }

  noteBatchesDenied(): void {
    this.#areBatchesDenied = true;
  }
}

const newSendQueue = (destination: Destination, clock: Clock): SendQueue => ({
  destination,
  waiting: new WaitingCalls(),
  backoff: new Backoff(),
  chunked: new ChunkedRequests(),
  roundTrip: new RoundTrip(clock),
  awaited: [],
  isThrottled: false,
  hasGapTimer: false,
  primer: undefined,
  awaitsNearIndex: false,
});

/** Calls wait, and the queue is not backing off. */
export const isDue = (queue: SendQueue, now_ms: number): boolean =>
  queue.waiting.size > 0 && queue.backoff.isOver(now_ms);

/** The next message need not wait for attempts that have ended, or that take much longer than usual. */
export function pruneAwaited(queue: SendQueue, now_ms: number): void {
  if (queue.awaited.length === 0) return;
  const slow_ms = Math.min(SLOW_MAX_MS, Math.max(SLOW_MIN_MS, SLOW_FACTOR * queue.roundTrip.mean_ms));
  queue.awaited = queue.awaited.filter(
    ({ responses, isEnded, sent_ms }) => responses === 0 && !isEnded && now_ms - sent_ms < slow_ms,
  );
}

/** Whether another message may be sent, given those that are still awaited. */
export function maySend(queue: SendQueue, atOnce = false): boolean {
  const [first, second] = queue.awaited;
  if (first === undefined || atOnce) return true;
  if (second !== undefined) return false;
  return queue.waiting.size >= LARGE_CALLS || first.calls.length + queue.waiting.size <= SMALL_CALLS;
}

/** When the next message to a far destination may leave without a response. Infinity for a near or busy one. */
export const overlapTime = ({ awaited, roundTrip }: SendQueue): number =>
  (awaited.at(-1)?.sent_ms ?? 0) + roundTrip.batch_gap_ms;

export function noteSent(attempt: Attempt): void {
  const { queue } = attempt;
  if (queue.destination.type !== 'single') queue.awaited = [...queue.awaited, attempt];
}

export function noteResponded(attempt: Attempt, now_ms: number): void {
  attempt.responses++;
  measureRoundTrip(attempt, now_ms);
}

/** Only the first message that comes back for an attempt shows the round trip. */
export function measureRoundTrip(attempt: Attempt, now_ms: number): void {
  if (attempt.isMeasured) return;
  attempt.isMeasured = true;
  const { roundTrip } = attempt.queue;
  const excess_ms = SAMPLE_EXCESS_MS[roundTrip.mean_ms === 0 ? 'first' : 'later'];
  roundTrip.add(Math.min(now_ms - attempt.sent_ms, 2 * roundTrip.mean_ms + excess_ms));
}

/** The next message need not wait for a response to this attempt. */
export function stopAwaiting(attempt: Attempt): void {
  attempt.queue.awaited = attempt.queue.awaited.filter((each) => each !== attempt);
}

export function backOff({ backoff, chunked }: SendQueue, now_ms: number, random: Random): void {
  backoff.begin(now_ms, random);
  chunked.forgetAnnouncement();
}
