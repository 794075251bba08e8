/**
 * Handles the responses to an *attempt*: one message that carried one or more of the application's *calls*. A result
 * *settles* its call, which ends it. An error goes to resend.ts, which decides whether to try again.
 */
import { asQuorateError, errorOf, isError, isOverRate, type QuorateError } from '../../common/api/errors.js';
import type { Header } from '../../common/api/store-types.js';
import { orTimeout } from '../../common/base/clock.js';
import type { Route } from '../../common/operations/operation.js';
import { routeOf } from '../../common/operations/registry.js';
import type { Answer } from '../../transport/ports/client-api.js';
import type { LinkMessage } from '../../transport/ports/link.js';
import { decodeBatchAnswers } from '../../transport/wire/batch.js';
import { decodeAnswer, headerNames } from '../../transport/wire/codec.js';
import type { Attempt } from './attempt.js';
import type { Call, Succeeded } from './call.js';
import { isViaReplica } from './destination.js';
import { isForeign, noOutcomeError } from './errors.js';
import { followReplacement, mismatchError } from './lost-history.js';
import type { OpenCalls } from './open-calls.js';
import { handleFailure } from './resend.js';
import type { ConnectionState } from './state.js';

/** A call that a member holds back for a rate limit is not resent for this long: over twice the longest hold. */
const HELD_MS = 2_000;

/**
 * A result from a new timeline waits this long for the check of the history, which takes one round trip. Without a
 * bound, a check that is shed or queued behind a backlog would fail every call after an ordinary election.
 */
const CHECK_WAIT_MS = 500;

const LINEARIZABLE_ROUTES: ReadonlySet<Route> = new Set(['propose', 'readIndex', 'leaderRead']);

/** Handles one response. An attempt may get several, and late responses still count. */
export function receive(state: ConnectionState, attempt: Attempt, message: LinkMessage): 'more' | 'done' {
  attempt.noteResponse(state.clock.now_ms(), 'whole');
  if (attempt.queue.waiting.size > 0) state.wake();
  try {
    if (message.headers.has(headerNames.error)) return receiveRejection(state, attempt, message);
    if (attempt.queue.destination.type !== 'single') return receiveBatch(state, attempt, message.body);
    for (const call of attempt.calls) handleAnswer(state, attempt, call, decodeAnswer(call.request.op, message.body));
    return 'done';
  } catch (error) {
    // An undecodable response may be another program's, and settles nothing. Calls that time out report this error.
    for (const call of attempt.calls) call.noteError(asQuorateError(error, 'Internal'));
    return 'more';
  }
}

/** Postpones resending while the chunks of a large response arrive: a second request would only delay them. */
export function receiveChunk({ clock, attempts }: Pick<ConnectionState, 'clock' | 'attempts'>, attempt: Attempt): void {
  attempt.noteResponse(clock.now_ms(), 'chunk');
  attempt.progressed(clock.now_ms());
  if (attempt.queue.destination.type !== 'single') return;
  // Later responses may be queued behind these chunks. A batch gets notices of that, but single calls do not.
  for (const other of attempts.values()) {
    if (other.queue === attempt.queue && other.sent_ms >= attempt.sent_ms) other.progressed(clock.now_ms());
  }
}

/** The message as a whole was rejected. */
function receiveRejection(state: ConnectionState, attempt: Attempt, { body, headers }: LinkMessage): 'more' | 'done' {
  // An error is decoded in the same way for every operation.
  const answer = decodeAnswer('kv.compact', body);
  if (!answer.ok && isForeign(answer.error)) {
    // Another cluster of the same name received the request too. Ours may still respond, unless it was replaced.
    const isReplaced = followReplacement(state, headers);
    for (const call of attempt.calls) call.noteError(mismatchError(state.identity.objection));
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
  const inAttempt = (numbers: readonly number[]): Call[] =>
    numbers.flatMap((number) => calls.get(number) ?? []).filter((call) => call.isIn(attempt));
  if (held) for (const call of inAttempt(held)) call.held(state.clock.now_ms() + HELD_MS);
  // With `open`, the calls wait for a slow network, and not for a limit.
  if (held && !open) noteLimit(state, attempt, 'held');
  if (open) attempt.reportedOpen(state.clock.now_ms(), inAttempt(open));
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
  // The replica has responded, so the subject is served. The lack of a leader is the replica's own report.
  if (isViaReplica(state, attempt.queue.destination) && isError(error, 'NoLeader')) attempt.queue.reach.note('served');
  if (isOverRate(error)) noteLimit(state, attempt, 'rejected');
  handleFailure(state, attempt, call, { type: 'rejected', error });
}

function noteLimit({ members, clock }: ConnectionState, { queue, member }: Attempt, effect: 'held' | 'rejected'): void {
  if (queue.destination.type === 'anyMember' && member !== undefined) members.noteLimit(member, effect, clock.now_ms());
}

/* ---- results ---------------------------------------------------------------------------------------------------- */

function accept(state: ConnectionState, attempt: Attempt, call: Call, answer: Succeeded): void {
  const { identity, history, members } = state;
  const { header } = answer;
  // A replica that has never reached a member names no cluster.
  if (header.cluster_id !== 0n && !identity.pin(header.cluster_id)) {
    // [safety] A result from another cluster of the same name does not settle the call.
    call.noteError(errorOf('ClusterIDMismatch'));
    followReplacement(state);
    return;
  }
  const isFromLeader = attempt.queue.destination.type === 'leader';
  // The leader's log is shorter than the client has seen, so the history may have gone back. At a replica that is
  // normal.
  if (isFromLeader && header.raft_index < call.since && state.replica === undefined) history.verify();
  const isKnownHistory = history.accepts(header);
  noteHeader(state, header, isFromLeader || call === attempt.queue.indexRead);
  if (isFromLeader) members.noteLeader(header.member_id);
  if (attempt.member !== undefined) {
    members.noteProgress(attempt.member, header.raft_index, state.log.index, state.clock.now_ms());
  }
  attempt.queue.reach.note('served');
  const needsCheck = !isKnownHistory && !call.isInternal;
  const isBehind = header.revision < history.furthest.revision;
  // [safety] This almost proves that the history went back. So the call is resent until the check has a verdict.
  if (needsCheck && isBehind && LINEARIZABLE_ROUTES.has(routeOf(call.request))) return;
  attempt.queue.backoff.reset();
  // A member that answers by itself may have no leader to make the check, so it needs a sign of a loss.
  const isWorthWaiting = isFromLeader || attempt.queue.destination.type === 'near' || isBehind;
  const check = needsCheck && isWorthWaiting ? history.check : null;
  if (check === null) return call.succeed(answer);
  call.succeedUnless(objectionAfter(state, check, call), answer);
}

/** [safety] The call's error, if the check finds in time that the history went back. */
async function objectionAfter(
  { clock, history }: ConnectionState,
  check: Promise<void>,
  call: Call,
): Promise<QuorateError | undefined> {
  await orTimeout(clock, CHECK_WAIT_MS, check);
  return history.objection && noOutcomeError(call, mismatchError(history.objection));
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

/** Records a Raft term. A higher term may mean a new leader, so flow control starts over. */
export function noteTerm({ log, attempts, uplink }: TermParts, term: number): void {
  if (term <= log.term) return;
  for (const attempt of attempts.values()) attempt.noteTerm(term);
  if (log.term > 0) uplink.forgetPath();
  log.noteTerm(term);
}
