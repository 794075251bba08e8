/** The queue of calls for one destination: when its next message may be sent, and how long it backs off. */
import type { Clock, Random } from '../../common/base/clock.js';
import { RoundTrip } from '../../common/network/round-trip.js';
import type { Attempt, Call, SendQueue } from './call.js';
import type { Destination } from './destination.js';

const WAIT_FIRST_MS = 10;
const WAIT_LAST_MS = 200;
/**
 * A queue has one message in flight, and calls made meanwhile share the next, because a message costs every member
 * about as much as dozens of the calls in it. A second message is sent early if both are small, or if it is large.
 */
const SMALL_CALLS = 16;
const LARGE_CALLS = 128;
/**
 * The queue does not wait for an answer that takes several times as long as usual: a compaction's, or a lost one.
 */
const SLOW_FACTOR = 3;
const SLOW_MIN_MS = 10;
const SLOW_MAX_MS = 100;
/** "No responders" comes at once and costs a node nothing, so retries are frequent and find a new leader quickly. */
const UNSERVED_WAIT_LAST_MS = 30;
/** These retries cover the election after a leader exits. Each is sent at the connection's next sweep. */
const QUICK_RETRIES = 30;
const QUICK_WAIT_MS = 4;
/** One stalled answer must not delay later resends by much. So a sample counts up to twice the mean, plus this. */
const SAMPLE_EXCESS_MS = { first: 250, later: 25 };

export const newSendQueue = (destination: Destination, clock: Clock): SendQueue => ({
  destination,
  waiting: [],
  sorted: true,
  unanswered: [],
  inPieces: undefined,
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

/** Later calls must not overtake a request in pieces, so they wait until its last piece is sent, or it has failed. */
export const isSendingPieces = ({ inPieces }: SendQueue): boolean => inPieces?.upload?.isEnded === false;

/** The next message need not wait for attempts that have ended, or that take much longer than usual. */
export function pruneUnanswered(queue: SendQueue, now_ms: number): void {
  if (queue.unanswered.length === 0) return;
  const slow_ms = Math.min(SLOW_MAX_MS, Math.max(SLOW_MIN_MS, SLOW_FACTOR * queue.roundTrip.mean_ms));
  queue.unanswered = queue.unanswered.filter((each) => !each.answered && !each.over && now_ms - each.sent_ms < slow_ms);
}

/** Whether another message may be sent, given those that are still unanswered. */
export function maySend(queue: SendQueue, atOnce = false): boolean {
  const [first, second] = queue.unanswered;
  if (first === undefined || atOnce) return true;
  if (second !== undefined) return false;
  return queue.waiting.length >= LARGE_CALLS || first.calls.length + queue.waiting.length <= SMALL_CALLS;
}

/** When a message may be sent in any case, because its destination is far. Infinity: it is near, or busy. */
export const overlapTime = ({ unanswered, roundTrip }: SendQueue): number =>
  (unanswered.at(-1)?.sent_ms ?? 0) + roundTrip.batch_gap_ms;

export function noteSent(attempt: Attempt): void {
  const { queue } = attempt;
  if (queue.destination.type !== 'single') queue.unanswered = [...queue.unanswered, attempt];
}

export function noteAnswered(attempt: Attempt, now_ms: number): void {
  attempt.answered = true;
  measure(attempt, now_ms);
}

/** Only the first message that comes back for an attempt shows the round trip. */
export function measure(attempt: Attempt, now_ms: number): void {
  if (attempt.isMeasured) return;
  attempt.isMeasured = true;
  const { roundTrip } = attempt.queue;
  const excess_ms = SAMPLE_EXCESS_MS[roundTrip.mean_ms === 0 ? 'first' : 'later'];
  roundTrip.add(Math.min(now_ms - attempt.sent_ms, 2 * roundTrip.mean_ms + excess_ms));
}

/** The next message need not wait for an answer to this attempt. */
export function stopAwaiting(attempt: Attempt): void {
  attempt.queue.unanswered = attempt.queue.unanswered.filter((each) => each !== attempt);
}

/** Exponential backoff with jitter: between half and all of a pause that doubles with each failure, up to `max_ms`. */
export function backoffPause(failures: number, max_ms: number, random: Random): number {
  const half_ms = Math.min(max_ms, WAIT_FIRST_MS * 2 ** failures) / 2;
  return half_ms + random.below(0, Math.ceil(half_ms) + 1);
}

export function backOff(queue: SendQueue, now_ms: number, random: Random): void {
  const unserved_ms = queue.failures < QUICK_RETRIES ? QUICK_WAIT_MS : UNSERVED_WAIT_LAST_MS;
  queue.not_before_ms = now_ms + backoffPause(queue.failures, queue.unserved ? unserved_ms : WAIT_LAST_MS, random);
  queue.failures++;
  queue.ahead = undefined;
}

/** Holds the queue back while its first calls probe whether the destination is available again. */
export function awaitProbe(queue: SendQueue, now_ms: number): void {
  queue.not_before_ms = now_ms + UNSERVED_WAIT_LAST_MS;
}

/** Called on a successful answer. */
export function resetBackoff(queue: SendQueue): void {
  queue.failures = 0;
  queue.not_before_ms = 0;
  queue.unserved = false;
}
