/** Puts calls back into their queues: after an error that is no outcome, a failed attempt, or too long a silence. */
import { errorOf } from '../../common/api/errors.js';
import { isAnyError } from '../../common/base/realms.js';
import { LinkError } from '../../transport/ports/link.js';
import { clusterSubject } from '../../transport/subjects.js';
import { MESSAGE_BYTES_MAX } from '../../transport/wire/codec.js';
import type { Attempt, Call } from './call.js';
import { namesMember, TO_LEADER, unbatchedDestination } from './destination.js';
import { deniedError, unsentError } from './retry-policy.js';
import { rejectionIn } from './send/large-request.js';
import { backOff, stopAwaiting } from './send/send-queue.js';
import type { ConnectionState } from './state.js';

/** A sign of progress, such as a chunk, postpones a resend by this time plus the round trip. */
const PROGRESS_MS = 1_000;

/** Short reads that NATS gives to any member, which may have been the leader. */
const SHORT_READS: ReadonlySet<string> = new Set(['maintenance.status', 'cluster.list', 'lease.list', 'auth.renew']);

export type ResendParts = Pick<ConnectionState, 'inFlight' | 'queues' | 'members' | 'clock' | 'random' | 'wake'>;

/** Puts a call back into its queue, or into the leader's after an attempt at a near member. */
export function requeue({ inFlight, queues }: Pick<ConnectionState, 'inFlight' | 'queues'>, call: Call): void {
  inFlight.remove(call);
  if (call.queue.destination.type === 'near') call.queue = queues.to(queues.permitted(call.request.op, TO_LEADER));
  call.queue.waiting.add(call);
}

/** Requeues a call after an error that is no outcome. [safety] `possibleDeliveries` still counts this attempt. */
export function retry(parts: ResendParts, attempt: Attempt, call: Call, error: Error): void {
  call.lastError = error;
  if (call.attempt !== attempt) return;
  noteFailure(parts, attempt);
  requeue(parts, call);
}

/** Once per attempt: its queue backs off, or continues at once with another member. */
function noteFailure({ members, clock, random }: ResendParts, attempt: Attempt): void {
  if (attempt.failureNoted) return;
  attempt.failureNoted = true;
  const now_ms = clock.now_ms();
  if (attempt.member !== undefined) members.markSilent(attempt.member, now_ms);
  const hasOtherMember = attempt.member !== undefined && members.next(now_ms) !== undefined;
  if (!hasOtherMember) backOff(attempt.queue, now_ms, random);
}

/* ---- silence ---------------------------------------------------------------------------------------------------- */

/** Resends the calls that got no response in time. A late response to this attempt still counts. */
export function resendOverdue(parts: ResendParts, attempt: Attempt, now_ms: number): void {
  attempt.overdue_ms = Infinity;
  for (const call of attempt.calls) {
    if (call.settled || call.attempt !== attempt) continue;
    if (call.overdue_ms > now_ms) {
      attempt.overdue_ms = Math.min(attempt.overdue_ms, call.overdue_ms);
      continue;
    }
    noteFailure(parts, attempt);
    requeue(parts, call);
  }
  if (attempt.overdue_ms === Infinity) attempt.upload?.end();
  parts.wake();
}

/** The attempt has made progress, so its calls are not overdue yet. */
export function postponeResend(attempt: Attempt, now_ms: number): void {
  for (const call of attempt.calls) postponeCall(call, attempt, now_ms);
}

export function postponeCall(call: Call, { queue }: Attempt, now_ms: number): void {
  call.overdue_ms = Math.max(call.overdue_ms, now_ms + PROGRESS_MS + queue.roundTrip.timeout_ms);
}

/**
 * Resends the open calls of an attempt without a pause. [safety] They keep their request ids, and the attempt still
 * counts as possibly delivered: the sign that it is lost came with another message.
 */
export function resendAttempt(parts: ResendParts, attempt: Attempt): void {
  attempt.failureNoted = true;
  attempt.upload?.end();
  stopAwaiting(attempt);
  for (const call of attempt.calls) if (call.attempt === attempt) requeue(parts, call);
  parts.wake();
}

/** Resends the attempts that left before `sent_ms` and are probed on `subject`: their member may be gone. */
export function resendSentBefore(
  parts: ResendParts & Pick<ConnectionState, 'attempts' | 'cluster'>,
  subject: string,
  sent_ms: number,
): void {
  const { attempts, members, clock } = parts;
  for (const attempt of attempts.values()) {
    if (attempt.sent_ms >= sent_ms || probeSubjectOf(parts, attempt) !== subject) continue;
    if (attempt.member !== undefined) members.markSilent(attempt.member, clock.now_ms());
    resendAttempt(parts, attempt);
  }
}

/**
 * Where to probe for the open calls of an attempt: on a subject that the client has used, so that it needs no further
 * NATS permission. Undefined if there are none, or if they may block, as a lock does.
 */
export function probeSubjectOf(
  { queues, cluster }: Pick<ConnectionState, 'queues' | 'cluster'>,
  attempt: Attempt,
): string | undefined {
  if (!attempt.calls.some((call) => call.attempt === attempt)) return undefined;
  const { destination } = attempt.queue;
  if (destination.type !== 'single' || destination.op === 'kv.range') return attempt.subject;
  const isShortRead = destination.member === undefined && SHORT_READS.has(destination.op);
  return isShortRead && queues.sendsBatchesToLeader ? clusterSubject(cluster, 'batch') : undefined;
}

/* ---- the end of an attempt -------------------------------------------------------------------------------------- */

/** Called when an attempt will get no more responses: all have arrived, or `error` says why not. */
export function endAttempt(state: ConnectionState, attempt: Attempt, error: unknown): void {
  const { queue, subject } = attempt;
  attempt.isEnded = true;
  attempt.upload?.end();
  state.attempts.delete(attempt);
  const reason = reasonOf(error);
  // An attempt that the deadline ended before it was overdue does not show whether the subject is served.
  const isCutShort = reason === 'timeout' && attempt.responses === 0 && !attempt.failureNoted;
  if (reason === 'noResponders') queue.backoff.noteUnserved();
  else if (!isCutShort) queue.backoff.clearUnserved();
  // A list of members that only serves to find the nearest is optional: a NATS import may not pass it on.
  const isOptional = state.discovery.seeksNearest && attempt.calls[0] === state.discovery.call;
  for (const call of attempt.calls) if (!call.settled) handleOpenCall(state, attempt, call, error, isOptional);
  if (reason === 'noResponders') {
    resendSentBefore(state, subject, attempt.sent_ms);
    const isForOneMember = attempt.member !== undefined || namesMember(queue.destination);
    if (!isForOneMember && !isOptional) state.link.unserved?.(subject, state.identity.header);
  }
  if (state.calls.size > 0) state.wake();
}

const reasonOf = (error: unknown): LinkError['reason'] | undefined =>
  error instanceof LinkError ? error.reason : undefined;

/** Fails or resends a call whose attempt has ended without an outcome for it. */
function handleOpenCall(
  state: ConnectionState,
  attempt: Attempt,
  call: Call,
  error: unknown,
  isOptional: boolean,
): void {
  const { calls, queues } = state;
  const reason = reasonOf(error);
  const isUnserved = reason === 'noResponders';
  // [safety] The message has reached no subscriber: NATS has said so, or it was too large to be sent.
  if (isUnserved || reason === 'tooLarge') call.possibleDeliveries--;
  if (isAnyError(error) && !isUnserved) call.lastError = error;
  if (reason === 'denied') handleDenial(state, attempt, call, error as LinkError);
  const rejection = rejectionIn(error);
  if (rejection !== undefined) calls.fail(call, unsentError(call, rejection));
  // Members of a version without users never respond to a login, so calls must not wait for it.
  if (isUnserved && (isOptional || call === state.login?.call)) calls.fail(call, errorOf('NoLeader'));
  if (call.settled || call.attempt !== attempt) return;
  // The member may still be at the frozen server that this client has left, so the next attempt must time out soon.
  // Its timeout doubles with `attempts`: 0 gives it the first timeout again, and -1 half of that.
  if (reason === 'disconnected') call.attempts = call.bytes < MESSAGE_BYTES_MAX ? -1 : 0;
  // A leaf node or an import may pass on only reads. Watchers wait for a timeline's check, so it is resent as a read.
  if (isUnserved && call.request.op === 'kv.timeline') {
    call.queue = queues.to(unbatchedDestination(call.request.op, attempt.queue.destination));
  }
  noteFailure(state, attempt);
  requeue(state, call);
}

/** A read-only NATS user may not send batches, since they can carry writes. Its reads are then sent one by one. */
function handleDenial(
  { members, queues, calls, clock }: Pick<ConnectionState, 'members' | 'queues' | 'calls' | 'clock'>,
  { queue, member }: Attempt,
  call: Call,
  error: LinkError,
): void {
  // The client chose this member itself, and goes on without it.
  if (member !== undefined) return members.markDenied(member, clock.now_ms());
  const { destination } = queue;
  const unbatched = queue.primer === call ? destination : unbatchedDestination(call.request.op, destination);
  if (unbatched === destination) return calls.fail(call, deniedError(call, error));
  queues.noteBatchesDenied();
  call.queue = queues.to(unbatched);
}
