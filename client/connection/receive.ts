/** Handles responses. An outcome settles its call. After any other response the call is resent until its deadline. */
import {
  asQuorateError,
  errorOf,
  isError,
  isOverRate,
  needsLogin,
  type QuorateError,
} from '../../common/api/errors.js';
import type { Header } from '../../common/api/store-types.js';
import type { Answer } from '../../transport/ports/client-api.js';
import type { LinkMessage } from '../../transport/ports/link.js';
import { decodeBatchAnswers } from '../../transport/wire/batch.js';
import { decodeAnswer, headerNames } from '../../transport/wire/codec.js';
import type { Attempt, Call, Succeeded } from './call.js';
import { subjectPrefixOf } from './destination.js';
import { errorFor } from './login.js';
import { followReplacement } from './lost-history.js';
import type { OpenCalls } from './open-calls.js';
import { postponeCall, postponeResend, requeue, type ResendParts, retry } from './resend.js';
import { awaitsOutcome, isForeign, isOutcome, outcomeError } from './retry-policy.js';
import { backOff, noteResponded } from './send/send-queue.js';
import type { ConnectionState } from './state.js';

/** A call that a member holds back for a rate limit is not resent for this long: over twice the longest hold. */
const HELD_MS = 2_000;

/** Handles one response. An attempt may get several, and late ones still count. */
export function receive(state: ConnectionState, attempt: Attempt, message: LinkMessage): 'more' | 'done' {
  noteResponded(attempt, state.clock.now_ms());
  if (attempt.queue.waiting.size > 0) state.wake();
  try {
    if (message.headers.has(headerNames.error)) return receiveRejection(state, attempt, message.body);
    if (attempt.queue.destination.type !== 'single') return receiveBatch(state, attempt, message.body);
    for (const call of attempt.calls) handleAnswer(state, attempt, call, decodeAnswer(call.request.op, message.body));
    return 'done';
  } catch (error) {
    // An undecodable response may be another program's, and settles nothing. Calls that time out report this error.
    for (const call of attempt.calls) call.lastError = asQuorateError(error, 'Internal');
    return 'more';
  }
}

/** Postpones resending while the chunks of a large response arrive: a second request would only delay them. */
export function receiveChunk({ clock, attempts }: Pick<ConnectionState, 'clock' | 'attempts'>, attempt: Attempt): void {
  noteResponded(attempt, clock.now_ms());
  attempt.hasChunkedResponse = true;
  postponeResend(attempt, clock.now_ms());
  if (attempt.queue.destination.type !== 'single') return;
  // Later responses may wait behind this one, and only a batch gets notices of that.
  for (const other of attempts.values()) {
    if (other.queue === attempt.queue && other.sent_ms >= attempt.sent_ms) postponeResend(other, clock.now_ms());
  }
}

/** The message as a whole was rejected. */
function receiveRejection(state: ConnectionState, attempt: Attempt, body: Uint8Array): 'more' | 'done' {
  // An error is decoded in the same way for every operation.
  const answer = decodeAnswer('kv.compact', body);
  if (!answer.ok && isForeign(answer.error)) {
    // Another cluster of the same name received the request too. Ours may still respond, unless it was replaced.
    for (const call of attempt.calls) call.lastError = errorOf('ClusterIDMismatch');
    const isReplaced = followReplacement(state);
    return isReplaced ? 'done' : 'more';
  }
  for (const call of attempt.calls) handleAnswer(state, attempt, call, answer);
  return 'done';
}

/** A response to a batch has answers for some calls, and may list others as held back or still open. */
function receiveBatch(state: ConnectionState, attempt: Attempt, body: Uint8Array): 'more' | 'done' {
  const calls = callsByNumber(state.calls, attempt);
  const { answers, held, open, done } = decodeBatchAnswers(body, (number) => calls.get(number)?.request.op);
  for (const { number, answer } of answers) handleAnswer(state, attempt, calls.get(number), answer);
  // A deposed leader may report on an earlier attempt, which says nothing about the newest.
  held?.forEach((number) => {
    const call = calls.get(number);
    if (call?.attempt !== attempt) return;
    state.inFlight.markHeld(call);
    call.overdue_ms = Math.max(call.overdue_ms, state.clock.now_ms() + HELD_MS);
  });
  open?.forEach((number) => {
    const call = calls.get(number);
    if (call?.attempt === attempt) postponeCall(call, attempt, state.clock.now_ms());
  });
  return done || attempt.calls.every((call) => call.settled) ? 'done' : 'more';
}

/** Finds calls by the numbers in a response. A write that was passed on has the number that its client gave it. */
function callsByNumber(openCalls: OpenCalls, { calls }: Attempt): Pick<OpenCalls, 'get'> {
  if (calls[0]?.passedId === undefined) return openCalls;
  return new Map(calls.map((call) => [call.passedId?.number, call]));
}

function handleAnswer(state: ConnectionState, attempt: Attempt, call: Call | undefined, answer: Answer): void {
  if (call === undefined || call.settled) return;
  if (answer.ok) return accept(state, attempt, call, answer);
  const { error } = answer;
  if (needsLogin(error)) handleRejectedToken(state, attempt, call, error);
  else if (hadStaleIndex(attempt, call, error)) resendAsNew(state, call);
  else if (isNearMemberUnfit(attempt, error)) retry(state, attempt, call, error);
  else if (isOutcome(error)) state.calls.fail(call, outcomeError(call, error));
  else if (isReplicaCutOff(state, attempt, error)) handleCutOffReplica(state, attempt, call, error);
  else retry(state, attempt, call, error);
}

/* ---- results ---------------------------------------------------------------------------------------------------- */

function accept(state: ConnectionState, attempt: Attempt, call: Call, answer: Succeeded): void {
  const { identity, history, members } = state;
  const { header } = answer;
  // A replica that has never reached a member names no cluster.
  if (header.cluster_id !== 0n && !identity.pin(header.cluster_id)) {
    // [safety] A result from another cluster of the same name does not settle the call.
    call.lastError = errorOf('ClusterIDMismatch');
    followReplacement(state);
    return;
  }
  const isFromLeader = attempt.queue.destination.type === 'leader';
  // The leader's log is shorter than the client has seen it. For a replica's log that is normal.
  if (isFromLeader && header.raft_index < call.since && state.replica === undefined) history.verify();
  // This may begin a check of the history. The result does not wait: only watchers and leases depend on that.
  history.accepts(header);
  noteHeader(state, header, isFromLeader || call === call.queue.primer);
  if (isFromLeader) members.noteLeader(header.member_id);
  if (attempt.member !== undefined) {
    members.noteProgress(attempt.member, header.raft_index, state.log.index, state.clock.now_ms());
  }
  attempt.queue.backoff.reset();
  state.calls.succeed(call, answer);
}

type TermParts = Pick<ConnectionState, 'log' | 'attempts' | 'uplink'>;

/** Records a header of the client's cluster. `isCurrent`: it came from the leader, or by a read index. */
export function noteHeader(
  parts: TermParts & Pick<ConnectionState, 'identity'>,
  header: Header,
  isCurrent: boolean,
): void {
  parts.identity.noteResponse();
  parts.log.noteIndex(header, isCurrent);
  noteTerm(parts, header.raft_term);
}

/** Records a Raft term. A higher one may mean a new leader, so flow control starts over. */
export function noteTerm({ log, attempts, uplink }: TermParts, term: number): void {
  if (term <= log.term) return;
  // An attempt that left before any term was known belongs to this one. Otherwise a slow one would be repeated.
  for (const attempt of attempts.values()) if (attempt.term === 0) attempt.term = term;
  if (log.term > 0) uplink.forgetPath();
  log.noteTerm(term);
}

/* ---- errors that need more than a retry ------------------------------------------------------------------------- */

/** [safety] The call keeps its request id, because an earlier attempt may have been applied. */
function handleRejectedToken(state: ConnectionState, attempt: Attempt, call: Call, error: QuorateError): void {
  const { login } = state;
  if (login?.principal !== call.principal || !login.noteRejectedToken(call) || addsUserWithoutName(call)) {
    return state.calls.fail(call, outcomeError(call, errorFor(call.principal, error)));
  }
  if (call.attempt !== attempt) return;
  if (!error.maybe_applied) call.possibleDeliveries--;
  call.lastError = error;
  // After a login since this attempt, there is a newer token already.
  if (attempt.logins === login.completed) void login.logIn();
  if (!attempt.failureNoted) backOff(attempt.queue, state.clock.now_ms(), state.random);
  attempt.failureNoted = true;
  requeue(state, call);
}

/** Adding a user without a name gets the same error as a missing token, and no login mends it. */
const addsUserWithoutName = ({ request }: Call): boolean => request.op === 'auth.useradd' && request.body.name === '';

/** The leader has rejected the only copy of a write, whose `since` came from a member that lags far behind. */
const hadStaleIndex = (attempt: Attempt, call: Call, error: QuorateError): boolean =>
  isError(error, 'RequestExpired') && call.hasNearIndex && call.attempt === attempt && call.possibleDeliveries === 1;

/** [safety] Only a write that was certainly not applied may get a later `since`. */
function resendAsNew(parts: ResendParts, call: Call): void {
  call.since = -1;
  call.hasNearIndex = false;
  call.possibleDeliveries = 0;
  requeue(parts, call);
  parts.wake();
}

/** The near member is short of memory or has become a learner, so the leader is asked. A rate limit does not count. */
function isNearMemberUnfit({ queue }: Attempt, error: QuorateError): boolean {
  if (queue.destination.type !== 'near') return false;
  const isShortOfMemory = error.code === 'ResourceExhausted' && !isOverRate(error);
  return isShortOfMemory || isError(error, 'NotSupportedForLearner');
}

function isReplicaCutOff(
  route: Pick<ConnectionState, 'cluster' | 'replica'>,
  { queue }: Attempt,
  error: QuorateError,
): boolean {
  const isFromReplica = subjectPrefixOf(route, queue.destination) !== route.cluster;
  return isFromReplica && isError(error, 'NoLeader');
}

/** A replica has already waited through an election, and says whether it passed this attempt on. */
function handleCutOffReplica(state: ConnectionState, attempt: Attempt, call: Call, error: QuorateError): void {
  if (!error.maybe_applied) call.possibleDeliveries--;
  attempt.queue.backoff.clearUnserved();
  if (awaitsOutcome(call) || call.attempt !== attempt) retry(state, attempt, call, error);
  else state.calls.fail(call, outcomeError(call, error));
}
