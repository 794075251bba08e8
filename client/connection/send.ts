/** Sends the calls of one turn of the event loop in as few messages as possible, in the order issued. */
import { ANONYMOUS } from '../../common/api/principal.js';
import { limits } from '../../common/limits.js';
import { declarationOf } from '../../common/operations/registry.js';
import { type BatchRequest, encodeBatch } from '../../transport/wire/batch.js';
import { encodeRequest, MESSAGE_BYTES_MAX } from '../../transport/wire/codec.js';
import type { Attempt, Call, SendQueue } from './call.js';
import { type Destination, subjectPrefixOf, subjectOf } from './destination.js';
import { wholeBytes } from './large-request.js';
import { refreshMembers, seeksNearest } from './members/discovery.js';
import { nextMember } from './members/known.js';
import { endAttempt } from './receive.js';
import { awaitProbe, enqueue, isSendingPieces, maySend, noteSent, overlapTime, pruneUnanswered } from './send-queue.js';
import { bounds, type ConnectionState, markInFlight, setTimer } from './state.js';
import { refreshIndex } from './primer.js';
import { tokenToSend } from './login.js';
import { transmit } from './transmit.js';
import { Upload } from './uplink.js';
import { CHUNK_BYTES_MIN } from '../../common/network/flow-window.js';
import { BULK_BYTES_MIN } from '../../transport/wire/piece-headers.js';

const ATTEMPT_MS = 1_000;
/** Added for each full message of a large request, which is slow to replicate and expensive to resend. */
const ATTEMPT_MS_PER_MESSAGE = 250;
const ANY_MEMBER_ATTEMPT_MS = 300;
/**
 * A frozen NATS server swallows a share of the requests to the members' queue group, until the other servers drop
 * it. These operations are cheap, so their first retries come quickly.
 */
const CHEAP_OPERATIONS: ReadonlySet<string> = new Set(['cluster.list', 'maintenance.status', 'auth.renew']);
/** Blocking operations. They are not retried, because a second attempt at a lock would queue with a second lease. */
const WAITING_OPERATIONS: ReadonlySet<string> = new Set(['lock.lock', 'election.campaign']);
const QUICK_ATTEMPTS = 10;
const QUICK_ATTEMPT_MS = 200;
/** After "no responders", only this many bytes of calls are sent, as a probe. The other calls wait. */
const PROBE_BYTES = 64 * 1024;

/** Sends the waiting calls of every queue that may send now. */
export function sendWaiting(state: ConnectionState): void {
  state.full = false;
  const now = state.clock.now_ms();
  for (const queue of state.queues.values()) {
    if (queue.waiting.length === 0 || queue.not_before_ms > now) continue;
    pruneUnanswered(queue, now);
    const resumes = queue.isThrottled && !isBlocked(state, queue);
    if (resumes || maySend(queue, state.sendsAtOnce)) flushQueue(state, queue, now);
    else if (!queue.isThrottled) sendAfterGap(state, queue, now);
  }
}

function sendAfterGap(state: ConnectionState, queue: SendQueue, now_ms: number): void {
  const left_ms = overlapTime(queue) - now_ms;
  if (left_ms <= 0) return flushQueue(state, queue, now_ms);
  if (left_ms === Infinity || queue.hasGapTimer) return;
  queue.hasGapTimer = true;
  const ended = (): void => {
    queue.hasGapTimer = false;
    state.wake();
  };
  setTimer(state, ended, Math.ceil(left_ms));
}

const isBlocked = ({ uplink }: ConnectionState, queue: SendQueue): boolean =>
  isSendingPieces(queue) || !uplink.window.isOpen;

const getsOneResponse = (state: ConnectionState, now_ms: number): boolean => now_ms < state.oneResponseUntil.calls_ms;

function needsMembers(state: ConnectionState, destination: Destination): boolean {
  if (destination.type === 'anyMember') return true;
  const mayGain = destination.type === 'single' ? destination.op === 'kv.range' : destination.type !== 'member';
  return mayGain && seeksNearest(state);
}

function flushQueue(state: ConnectionState, queue: SendQueue, now_ms: number): void {
  if (needsMembers(state, queue.destination)) refreshMembers(state, now_ms, queue.waiting[0]?.principal);
  const unprimed = refreshIndex(state, queue, now_ms) === 'awaited';
  const bytes_max = Math.min(wholeBytes(state.link), state.uplink.batch_bytes);
  const most = queue.destination.type === 'single' || getsOneResponse(state, now_ms) ? 1 : limits.batch_requests_max;
  let batch: Call[] = [];
  let bytes = 0;
  let probed = false;
  const loggingIn = state.login?.pending ? state.login.principal : undefined;
  let passes = isBlocked(state, queue) ? passingLane(state, queue) : undefined;
  queue.isThrottled = false;
  for (const call of takeWaiting(queue)) {
    state.full ||= isFull(state, call, batch.length, bytes);
    // Once a call is held back, so are all later ones.
    probed ||= queue.unserved && batch.length > 0 && bytes + call.bytes > PROBE_BYTES;
    const awaitsPrimer = unprimed && call.since < 0 && call !== queue.primer;
    if (state.full || probed || awaitsPrimer || call.principal === loggingIn) {
      queue.waiting.push(call);
      continue;
    }
    const isBatchFull = batch.length === most || (batch.length > 0 && bytes + call.bytes > bytes_max);
    if (isBatchFull || !mayFollow(batch.at(-1), call)) {
      sendBatch(state, queue, batch, now_ms);
      batch = [];
      bytes = 0;
      if (isBlocked(state, queue)) passes ??= passingLane(state, queue);
    }
    if (passes?.(call) === false) {
      queue.isThrottled = true;
      enqueue(queue, call);
      continue;
    }
    batch.push(call);
    bytes += call.bytes;
  }
  if (probed) awaitProbe(queue, now_ms);
  if (batch.length > 0) sendBatch(state, queue, batch, now_ms);
}

/**
 * Chooses the few small calls that leave while bulk data waits. It is given the calls in the order issued. Those of one
 * program keep that order, except that a renewal only stays behind its lease's grant or revocation.
 */
function passingLane(state: ConnectionState, queue: SendQueue): (call: Call) => boolean {
  let left_bytes = CHUNK_BYTES_MIN;
  let isBehindCall = isSendingPieces(queue);
  const heldLeases = new Set<bigint>();
  return (call) => {
    const { op, body } = call.request;
    if (call === queue.primer || (op === 'lease.keepalive' && !body.ids.some((id) => heldLeases.has(id)))) return true;
    const keepsOrder = !isBehindCall || (state.unordered === true && call.passedId === undefined);
    const passes = keepsOrder && call.bytes < Math.min(BULK_BYTES_MIN, left_bytes);
    if (passes) left_bytes -= call.bytes;
    isBehindCall ||= !passes;
    if (!passes && (op === 'lease.grant' || op === 'lease.revoke')) heldLeases.add(body.id);
    return passes;
  };
}

/** A batch belongs to one client id, and holds each request number once. */
function mayFollow(last: Call | undefined, { passedId }: Call): boolean {
  if (last === undefined) return true;
  if (last.passedId === undefined || passedId === undefined) return last.passedId === passedId;
  return last.passedId.client === passedId.client && last.passedId.number < passedId.number;
}

function takeWaiting(queue: SendQueue): readonly Call[] {
  const calls = queue.waiting.filter((call) => !call.settled);
  if (!queue.sorted) calls.sort((a, b) => a.number - b.number);
  queue.waiting = [];
  queue.sorted = true;
  return calls;
}

function isFull(state: ConnectionState, call: Call, batched: number, batched_bytes: number): boolean {
  const inFlight = state.inFlight + batched;
  const over = state.in_flight_bytes + batched_bytes + call.bytes > bounds.in_flight_bytes_max;
  return inFlight > 0 && (over || inFlight >= bounds.in_flight_max);
}

/* ---- one message ----------------------------------------------------------------------------------------------- */

function sendBatch(state: ConnectionState, queue: SendQueue, calls: readonly Call[], now_ms: number): void {
  for (const call of calls) if (call.since < 0) call.since = state.highestIndex;
  const token = sharedToken(queue, calls);
  const body = encode(state, queue, calls, token);
  if (body.length > wholeBytes(state.link) && calls.length > 1) return splitBatch(state, queue, calls, now_ms);
  const member = chosenMember(state, queue.destination, now_ms);
  const attempt: Attempt = {
    queue,
    calls,
    subject: subjectOf(subjectPrefixOf(state, queue.destination), queue.destination, member),
    term: state.term,
    member,
    logins: state.login?.completed ?? 0,
    sent_ms: now_ms,
    upload: body.length < Math.min(BULK_BYTES_MIN, wholeBytes(state.link)) ? undefined : new Upload(state.uplink),
    isMeasured: false,
    overdue_ms: Infinity,
    answered: false,
    responses: 0,
    isAnsweredInPieces: false,
    requestsOneResponse: getsOneResponse(state, now_ms),
    isTested: false,
    over: false,
    failureNoted: false,
  };
  noteSent(attempt);
  let deadline_ms = now_ms;
  for (const call of calls) {
    call.attempts++;
    // [safety] From here on it may have been applied, unless no attempt turns out to have been delivered.
    call.possibleDeliveries++;
    call.overdue_ms = now_ms + attemptTimeout(call) + Math.min(queue.roundTrip.timeout_ms, call.budget_ms / 3);
    attempt.overdue_ms = Math.min(attempt.overdue_ms, call.overdue_ms);
    deadline_ms = Math.max(deadline_ms, call.deadline_ms);
    markInFlight(state, call, attempt);
  }
  state.attempts.set(attempt, attempt);
  transmit(state, attempt, body, token ?? '', Math.max(1, Math.ceil(deadline_ms - now_ms))).then(
    () => endAttempt(state, attempt, undefined),
    (error: unknown) => endAttempt(state, attempt, error),
  );
}

/** The member that the client itself chooses, and skips for a while if it fails. */
function chosenMember({ members }: ConnectionState, destination: Destination, now_ms: number): string | undefined {
  if (destination.type === 'near') return destination.member;
  return destination.type === 'anyMember' ? nextMember(members, now_ms) : undefined;
}

/** The token for the message's header. Null: each call carries its own. */
function sharedToken(queue: SendQueue, calls: readonly Call[]): string | null {
  const principal = calls[0]?.principal ?? ANONYMOUS;
  if (!calls.every((call) => call.principal === principal)) return null;
  const token = tokenToSend(principal);
  return queue.destination.type === 'single' || token.length <= bounds.headers_bytes / 2 ? token : null;
}

function encode(state: ConnectionState, queue: SendQueue, calls: readonly Call[], shared: string | null): Uint8Array {
  const [first] = calls;
  if (queue.destination.type === 'single' && first !== undefined) return encodeRequest(first.request, 'msgpack');
  const passedId = first?.passedId;
  const numbered = passedId === undefined ? calls : calls.map((call) => ({ ...call, ...call.passedId }));
  const requests = shared === null ? numbered.map(withToken) : numbered;
  return encodeBatch({ client: passedId?.client ?? state.client, requests }, 'msgpack');
}

const withToken = ({ number, since, request, principal }: Call): BatchRequest => ({
  number,
  since,
  request,
  token: tokenToSend(principal),
});

/** Halves a batch that exceeds one message. */
function splitBatch(state: ConnectionState, queue: SendQueue, calls: readonly Call[], now_ms: number): void {
  const half = calls.length >> 1;
  sendBatch(state, queue, calls.slice(0, half), now_ms);
  if (isSendingPieces(queue)) for (const call of calls.slice(half)) enqueue(queue, call);
  else sendBatch(state, queue, calls.slice(half), now_ms);
}

/** The silence, beyond the round trip, before a resend: well under the call's timeout, and longer each time. */
function attemptTimeout(call: Call): number {
  if (WAITING_OPERATIONS.has(call.request.op)) return call.budget_ms;
  if ('wait_ms' in call.request.body) return call.request.body.wait_ms + ATTEMPT_MS;
  const { attempt_ms } = declarationOf(call.request.op);
  if (attempt_ms !== undefined) return Math.min(attempt_ms, call.budget_ms / 2);
  const { destination } = call.queue;
  if (destination.type === 'single' && destination.member === undefined && CHEAP_OPERATIONS.has(destination.op)) {
    return Math.min(QUICK_ATTEMPT_MS * 2 ** Math.max(0, call.attempts - QUICK_ATTEMPTS), call.budget_ms / 3);
  }
  const first = destination.type === 'anyMember' || destination.type === 'near' ? ANY_MEMBER_ATTEMPT_MS : ATTEMPT_MS;
  const for_size_ms = Math.floor(call.bytes / MESSAGE_BYTES_MAX) * ATTEMPT_MS_PER_MESSAGE;
  return Math.min((first + for_size_ms) * 2 ** (call.attempts - 1), call.budget_ms / 3);
}
