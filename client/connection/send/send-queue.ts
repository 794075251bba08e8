/** The queues of calls, one for each destination: when a queue's next message may be sent, and how it backs off. */
import type { Clock, Random } from '../../../common/base/clock.js';
import { RoundTrip } from '../../../common/network/round-trip.js';
import type { Operation } from '../../../transport/ports/client-api.js';
import type { Attempt, Call, SendQueue } from '../call.js';
import { type Destination, sendQueueName, unbatchedDestination } from '../destination.js';

/** The first and the longest pause of a queue's backoff. */
const WAIT_FIRST_MS = 10;
const WAIT_MAX_MS = 200;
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
/** The longest pause after "no responders". That costs a node nothing, and frequent retries find a new leader fast. */
const UNSERVED_WAIT_MAX_MS = 30;
/** The first retries after "no responders" are quicker still, to cover the election after a leader exits. */
const QUICK_RETRIES = 30;
const QUICK_WAIT_MS = 4;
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
    return [...this.values()].some(({ unserved }) => unserved);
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
  waiting: [],
  sorted: true,
  awaited: [],
  inChunks: undefined,
  ahead: undefined,
  roundTrip: new RoundTrip(clock),
  isThrottled: false,
  hasGapTimer: false,
  not_before_ms: 0,
  failures: 0,
  unserved: false,
  primer: undefined,
  awaitsNearIndex: false,
});

export function enqueue(queue: SendQueue, call: Call): void {
  const last = queue.waiting.at(-1);
  if (last !== undefined && last.number > call.number) queue.sorted = false;
  queue.waiting.push(call);
}

/** Empties the queue, and returns its open calls in the order issued. */
export function takeWaiting(queue: SendQueue): readonly Call[] {
  const calls = queue.waiting.filter((call) => !call.settled);
  if (!queue.sorted) calls.sort((a, b) => a.number - b.number);
  queue.waiting = [];
  queue.sorted = true;
  return calls;
}

/** Calls wait, and the queue is not backing off. */
export const isDue = (queue: SendQueue, now_ms: number): boolean =>
  queue.waiting.length > 0 && queue.not_before_ms <= now_ms;

/** Later calls must not overtake a request in chunks, so they wait until its last chunk is sent, or it has failed. */
export const isSendingChunks = ({ inChunks }: SendQueue): boolean => inChunks?.upload?.isEnded === false;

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
  return queue.waiting.length >= LARGE_CALLS || first.calls.length + queue.waiting.length <= SMALL_CALLS;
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

/** Exponential backoff with jitter: between half and all of a pause that doubles with each failure, up to `max_ms`. */
export function backoffPause(failures: number, max_ms: number, random: Random): number {
  const half_ms = Math.min(max_ms, WAIT_FIRST_MS * 2 ** failures) / 2;
  return half_ms + random.below(0, Math.ceil(half_ms) + 1);
}

export function backOff(queue: SendQueue, now_ms: number, random: Random): void {
  const unserved_ms = queue.failures < QUICK_RETRIES ? QUICK_WAIT_MS : UNSERVED_WAIT_MAX_MS;
  queue.not_before_ms = now_ms + backoffPause(queue.failures, queue.unserved ? unserved_ms : WAIT_MAX_MS, random);
  queue.failures++;
  queue.ahead = undefined;
}

/** Holds the queue back while its first calls probe whether the destination is available again. */
export function awaitProbe(queue: SendQueue, now_ms: number): void {
  queue.not_before_ms = now_ms + UNSERVED_WAIT_MAX_MS;
}

/** Called on a successful response. */
export function resetBackoff(queue: SendQueue): void {
  queue.failures = 0;
  queue.not_before_ms = 0;
  queue.unserved = false;
}
