/** Handles answers: an outcome settles its call. After any other answer the call is resent until its deadline. */
import { isAnyError } from '../../common/base/realms.js';
import {
  asQuorateError,
  errorOf,
  isError,
  isOverRate,
  needsLogin,
  type QuorateError,
} from '../../common/api/errors.js';
import type { Header } from '../../common/api/store-types.js';
import { LinkError, type LinkMessage } from '../../transport/ports/link.js';
import type { Answer } from '../../transport/ports/client-api.js';
import { clusterSubject } from '../../transport/subjects.js';
import { decodeBatchAnswers } from '../../transport/wire/batch.js';
import { decodeAnswer, headerNames, MESSAGE_BYTES_MAX } from '../../transport/wire/codec.js';
import type { Attempt, Call, Succeeded } from './call.js';
import { followReplacement } from './lost-history.js';
import { subjectPrefixOf, unbatchedDestination } from './destination.js';
import { refusalIn } from './large-request.js';
import { errorFor, logIn, mayLogInAgain, noteRefusedToken } from './login.js';
import { seeksNearest } from './members/discovery.js';
import { markDenied, markSilent, nextMember, noteProgress } from './members/known.js';
import { awaitsOutcome, deniedError, isForeign, isOutcome, outcomeError, refusedUnsent } from './retry-policy.js';
import { backOff, noteAnswered, resetBackoff, stopAwaiting } from './send-queue.js';
import {
  type ConnectionState,
  fail,
  markHeld,
  noteAnswer,
  pinCluster,
  sendQueueTo,
  sendAgain,
  succeed,
} from './state.js';
import { continuesHistory, doubtHistory } from './timelines.js';

/** The longest pause between two signs of progress, on top of the round trip. */
const NEXT_PART_MS = 1_000;
/** A member holds a request back for less than half of this time. */
const HELD_MS = 2_000;

/** Handles one message of answers. An attempt may get several, and late ones still count. */
export function receive(state: ConnectionState, attempt: Attempt, message: LinkMessage): 'more' | 'done' {
  noteAnswered(attempt, state.clock.now_ms());
  attempt.responses++;
  if (attempt.queue.waiting.length > 0) state.wake();
  try {
    if (message.headers.has(headerNames.error)) {
      // The message as a whole was refused. An error is decoded in the same way for every operation.
      const refused = decodeAnswer('kv.compact', message.body);
      if (!refused.ok && isForeign(refused.error)) return noteForeign(state, attempt);
      for (const call of attempt.calls) handleAnswer(state, attempt, call, refused);
      return 'done';
    }
    if (attempt.queue.destination.type === 'single') {
      for (const call of attempt.calls) handleAnswer(state, attempt, call, decodeAnswer(call.request.op, message.body));
      return 'done';
    }
    const calls = callsByNumber(state, attempt);
    const decoded = decodeBatchAnswers(message.body, (number) => calls.get(number)?.request.op);
    for (const { number, answer } of decoded.answers) handleAnswer(state, attempt, calls.get(number), answer);
    decoded.held?.forEach((number) => noteHeld(state, attempt, calls.get(number)));
    decoded.open?.forEach((number) => noteOpen(state, attempt, calls.get(number)));
    return decoded.done || attempt.calls.every((call) => call.settled) ? 'done' : 'more';
  } catch (error) {
    // An undecodable answer may be another program's, and settles nothing. Calls that time out report this error.
    for (const call of attempt.calls) call.lastError = asQuorateError(error, 'Internal');
    return 'more';
  }
}

/** Finds calls by the numbers in the attempt's answers. A passed-on write has the number of its own client. */
const callsByNumber = (state: ConnectionState, { calls }: Attempt): { get(number: number): Call | undefined } =>
  calls[0]?.passedId === undefined ? state.calls : new Map(calls.map((call) => [call.passedId?.number, call]));

/** A deposed leader may report an earlier attempt as open, which says nothing about the newest. */
function noteOpen(state: ConnectionState, attempt: Attempt, call: Call | undefined): void {
  if (call?.attempt === attempt) postponeCall(state, attempt, call);
}

function noteHeld(state: ConnectionState, attempt: Attempt, call: Call | undefined): void {
  if (call?.attempt !== attempt) return;
  markHeld(state, call);
  call.overdue_ms = Math.max(call.overdue_ms, state.clock.now_ms() + HELD_MS);
}

/** Postpones resending while the parts of a large answer arrive: a second request would only delay them. */
export function receivePart(state: ConnectionState, attempt: Attempt): void {
  noteAnswered(attempt, state.clock.now_ms());
  attempt.responses++;
  attempt.isAnsweredInPieces = true;
  postponeResend(state, attempt);
  if (attempt.queue.destination.type !== 'single') return;
  // Later answers may wait behind this one, and only a batch gets notices of that.
  for (const other of state.attempts.values())
    if (other.queue === attempt.queue && other.sent_ms >= attempt.sent_ms) postponeResend(state, other);
}

export function postponeResend(state: ConnectionState, attempt: Attempt): void {
  for (const call of attempt.calls) postponeCall(state, attempt, call);
}

function postponeCall(state: ConnectionState, { queue }: Attempt, call: Call): void {
  call.overdue_ms = Math.max(call.overdue_ms, state.clock.now_ms() + NEXT_PART_MS + queue.roundTrip.timeout_ms);
}

/** Another cluster of the same name received the request too. Ours may still answer, unless it was replaced. */
function noteForeign(state: ConnectionState, attempt: Attempt): 'more' | 'done' {
  for (const call of attempt.calls) call.lastError = errorOf('ClusterIDMismatch');
  const isReplaced = followReplacement(state);
  return isReplaced ? 'done' : 'more';
}

function handleAnswer(state: ConnectionState, attempt: Attempt, call: Call | undefined, answer: Answer): void {
  if (call === undefined || call.settled) return;
  if (answer.ok) accept(state, attempt, call, answer);
  else if (needsLogin(answer.error)) handleRefusedToken(state, attempt, call, answer.error);
  else if (hadStaleIndex(attempt, call, answer.error)) resendAsNew(state, call);
  else if (isUnfit(attempt, answer.error)) retry(state, attempt, call, answer.error);
  else if (isOutcome(answer.error)) fail(state, call, outcomeError(call, answer.error));
  else if (isCutOff(state, attempt, answer.error)) handleCutOff(state, attempt, call, answer.error);
  else retry(state, attempt, call, answer.error);
}

/** The leader has refused the only copy of a write, whose `since` came from a member that lags far behind. */
const hadStaleIndex = (attempt: Attempt, call: Call, error: QuorateError): boolean =>
  isError(error, 'RequestExpired') && call.hasNearIndex && call.attempt === attempt && call.possibleDeliveries === 1;

/** The near member is short of memory, or has become a learner. A rate limit is not evaded. */
const isUnfit = ({ queue }: Attempt, error: QuorateError): boolean =>
  queue.destination.type === 'near' &&
  ((error.code === 'ResourceExhausted' && !isOverRate(error)) || isError(error, 'NotSupportedForLearner'));

/** [safety] Only a write that was certainly not applied may get a later `since`. */
function resendAsNew(state: ConnectionState, call: Call): void {
  call.since = -1;
  call.hasNearIndex = false;
  call.possibleDeliveries = 0;
  sendAgain(state, call);
  state.wake();
}

const isCutOff = (state: ConnectionState, { queue }: Attempt, error: QuorateError): boolean =>
  subjectPrefixOf(state, queue.destination) !== state.cluster && isError(error, 'NoLeader');

/** A replica has already waited through an election, and says whether it passed this attempt on. */
function handleCutOff(state: ConnectionState, attempt: Attempt, call: Call, error: QuorateError): void {
  if (!error.maybe_applied) call.possibleDeliveries--;
  attempt.queue.unserved = false;
  if (awaitsOutcome(call) || call.attempt !== attempt) retry(state, attempt, call, error);
  else fail(state, call, outcomeError(call, error));
}

function accept(state: ConnectionState, attempt: Attempt, call: Call, answer: Succeeded): void {
  const { cluster_id } = answer.header;
  // A replica that has never reached a member names no cluster.
  if (cluster_id !== 0n && cluster_id !== pinCluster(state, cluster_id)) {
    // [safety] An answer from another cluster of the same name does not settle the call.
    call.lastError = errorOf('ClusterIDMismatch');
    followReplacement(state);
    return;
  }
  const isFromLeader = attempt.queue.destination.type === 'leader';
  // A replica often has an older log index.
  if (isFromLeader && answer.header.raft_index < call.since && state.replica === undefined) doubtHistory(state);
  // The answer does not wait for a check: only watchers and leases depend on earlier history.
  continuesHistory(state, answer.header);
  noteAnswer(state, answer.header, isFromLeader || call === call.queue.primer);
  noteSender(state, attempt, answer.header);
  resetBackoff(attempt.queue);
  succeed(state, call, answer);
}

function noteSender({ members, highestIndex, clock }: ConnectionState, attempt: Attempt, header: Header): void {
  if (attempt.queue.destination.type === 'leader') members.leader = header.member_id;
  if (attempt.member !== undefined)
    noteProgress(members, attempt.member, header.raft_index, highestIndex, clock.now_ms());
}

/** [safety] The call keeps its request id, because an earlier attempt may have been applied. */
function handleRefusedToken(state: ConnectionState, attempt: Attempt, call: Call, error: QuorateError): void {
  const { login } = state;
  const giveUp = (): void => fail(state, call, outcomeError(call, errorFor(call.principal, error)));
  if (login?.principal !== call.principal) return giveUp();
  noteRefusedToken(login, call);
  if (!mayLogInAgain(login, call) || hasEmptyName(call)) return giveUp();
  if (call.attempt !== attempt) return;
  if (!error.maybe_applied) call.possibleDeliveries--;
  call.lastError = error;
  if (attempt.logins === login.completed) void logIn(state, login);
  if (!attempt.failureNoted) backOff(attempt.queue, state.clock.now_ms(), state.random);
  attempt.failureNoted = true;
  sendAgain(state, call);
}

/** Adding a user without a name has the same error as calling without one. */
const hasEmptyName = ({ request }: Call): boolean => request.op === 'auth.useradd' && request.body.name === '';

/** [safety] The call stays in doubt: `possibleDeliveries` still counts an attempt whose answer was not an outcome. */
function retry(state: ConnectionState, attempt: Attempt, call: Call, error: Error): void {
  call.lastError = error;
  if (call.attempt !== attempt) return;
  noteFailure(state, attempt);
  sendAgain(state, call);
}

/* ---- the end of an attempt ------------------------------------------------------------------------------------- */

/** Called when an attempt will get no more answers: all have arrived, or `error` says why not. */
export function endAttempt(state: ConnectionState, attempt: Attempt, error: unknown): void {
  attempt.over = true;
  attempt.upload?.end();
  state.attempts.delete(attempt);
  if (attempt.queue.inPieces === attempt) attempt.queue.inPieces = undefined;
  const reason = error instanceof LinkError ? error.reason : undefined;
  const undelivered = reason === 'noResponders' || reason === 'tooLarge';
  const refusal = refusalIn(error);
  // Clients that only write list the members too, and an import may not pass that on.
  const isOptional = seeksNearest(state) && attempt.calls[0] === state.members.refresh;
  // An attempt that the deadline ended before it was overdue does not show whether the subject is served.
  const isCutShort = reason === 'timeout' && !attempt.answered && !attempt.failureNoted;
  if (!isCutShort) attempt.queue.unserved = reason === 'noResponders';
  for (const call of attempt.calls) {
    if (call.settled) continue;
    // [safety] Only here is a delivery ruled out: NATS itself reported that the message reached no subscriber.
    if (undelivered) call.possibleDeliveries--;
    if (isAnyError(error) && reason !== 'noResponders') call.lastError = error;
    if (reason === 'denied') deny(state, attempt, call, error as LinkError);
    if (refusal !== undefined) fail(state, call, refusedUnsent(call, refusal));
    // Members of a version without users never answer a login, so calls must not wait for it.
    if (reason === 'noResponders' && (isOptional || call === state.login?.call)) fail(state, call, errorOf('NoLeader'));
    if (call.settled || call.attempt !== attempt) continue;
    // The member may still be at the frozen server that this client has left, so the next attempt gets half the time.
    if (reason === 'disconnected') call.attempts = call.bytes < MESSAGE_BYTES_MAX ? -1 : 0;
    // Watchers wait for this check, also where a leaf node or an import passes only reads on.
    if (reason === 'noResponders' && call.request.op === 'kv.timeline')
      call.queue = sendQueueTo(state, unbatchedDestination(call.request.op, attempt.queue.destination));
    noteFailure(state, attempt);
    sendAgain(state, call);
  }
  if (reason === 'noResponders') repeatSentTo(state, attempt.subject, attempt.sent_ms);
  if (reason === 'noResponders' && !isForOneMember(attempt) && !isOptional)
    state.link.unserved?.(attempt.subject, state.clusterHeader);
  if (state.calls.size > 0) state.wake();
}

const isForOneMember = ({ member, queue: { destination } }: Attempt): boolean =>
  member !== undefined || ('member' in destination && destination.member !== undefined);

/** A message that left at `sent_ms` got "no responders", so the member that received earlier ones may be gone. */
export function repeatSentTo(state: ConnectionState, subject: string, sent_ms: number): void {
  for (const attempt of state.attempts.values())
    if (attempt.sent_ms < sent_ms && probeSubjectOf(state, attempt) === subject) {
      if (attempt.member !== undefined) markSilent(state.members, attempt.member, state.clock.now_ms());
      repeatAttempt(state, attempt);
    }
}

/**
 * Resends the open calls of an attempt without a pause. [safety] They keep their request ids, and the attempt still
 * counts as possibly delivered: "no responders" was the reply to another message.
 */
export function repeatAttempt(state: ConnectionState, attempt: Attempt): void {
  attempt.failureNoted = true;
  attempt.upload?.end();
  stopAwaiting(attempt);
  for (const call of attempt.calls) if (call.attempt === attempt) sendAgain(state, call);
  state.wake();
}

/** Short reads that NATS gives to any member, which may have been the leader. */
const SHORT_READS: ReadonlySet<string> = new Set(['maintenance.status', 'cluster.list', 'lease.list', 'auth.renew']);

/**
 * Where to probe for the open calls of an attempt: on a subject that the client has used, so that it needs no further
 * NATS permission. Undefined if there are none, or if they may block, as a lock does.
 */
export function probeSubjectOf(state: ConnectionState, attempt: Attempt): string | undefined {
  if (!attempt.calls.some((call) => call.attempt === attempt)) return undefined;
  const { destination } = attempt.queue;
  if (destination.type !== 'single' || destination.op === 'kv.range') return attempt.subject;
  const usesLeader = state.queues.has('leader') && !state.unbatchedReads;
  const isShort = destination.member === undefined && SHORT_READS.has(destination.op);
  return usesLeader && isShort ? clusterSubject(state.cluster, 'batch') : undefined;
}

/** A read-only NATS user may not send batches, since they can carry writes. Its reads are then sent one by one. */
function deny(state: ConnectionState, { queue, member }: Attempt, call: Call, error: LinkError): void {
  // The client chose this member itself, and goes on without it.
  if (member !== undefined) return markDenied(state.members, member, state.clock.now_ms());
  const unbatched =
    queue.primer === call ? queue.destination : unbatchedDestination(call.request.op, queue.destination);
  if (unbatched === queue.destination) return fail(state, call, deniedError(call, error));
  state.unbatchedReads = true;
  call.queue = sendQueueTo(state, unbatched);
}

/** Resends the calls that got no answer in time. A late answer to this attempt still counts. */
export function resendOverdue(state: ConnectionState, attempt: Attempt, now_ms: number): void {
  attempt.overdue_ms = Infinity;
  for (const call of attempt.calls) {
    if (call.settled || call.attempt !== attempt) continue;
    if (call.overdue_ms > now_ms) {
      attempt.overdue_ms = Math.min(attempt.overdue_ms, call.overdue_ms);
      continue;
    }
    noteFailure(state, attempt);
    sendAgain(state, call);
  }
  if (attempt.overdue_ms === Infinity) attempt.upload?.end();
  state.wake();
}

/** Once per attempt: its queue backs off, or continues at once with another member. */
function noteFailure(state: ConnectionState, attempt: Attempt): void {
  if (attempt.failureNoted) return;
  attempt.failureNoted = true;
  const now = state.clock.now_ms();
  if (attempt.member !== undefined) markSilent(state.members, attempt.member, now);
  if (attempt.member === undefined || nextMember(state.members, now) === undefined)
    backOff(attempt.queue, now, state.random);
}
