/**
 * Handles failed attempts. A *call* is one request of the program, and an *attempt* is one message that carries calls.
 * An attempt fails if it gets an error, ends without a result, or is *overdue*: has no response in time.
 * retry-policy.ts decides what that means for each call, and this file carries it out: it fails the call, or queues it
 * again.
 */
import { isAnyError } from '../../common/base/realms.js';
import { declarationOf } from '../../common/operations/registry.js';
import { LinkError } from '../../transport/ports/link.js';
import { clusterSubject } from '../../transport/subjects.js';
import { MESSAGE_BYTES_MAX } from '../../transport/wire/codec.js';
import type { Attempt } from './attempt.js';
import type { Call } from './call.js';
import type { Silence } from './checks/routes.js';
import { isViaReplica, namesMember } from './destination.js';
import { isWithdrawn } from './errors.js';
import { decide, type Facts, type Failure, type Preparation } from './retry-policy.js';
import type { ConnectionState } from './state.js';

/** Settles or requeues a call for which the attempt has brought no result. */
export function handleFailure(state: ConnectionState, attempt: Attempt, call: Call, failure: Failure): void {
  if (call.settled) return;
  const { isUndelivered, step } = decide(failure, factsOf(state, attempt, call));
  if (isUndelivered) call.notDelivered();
  if (step.type === 'fail') return call.fail(step.error);
  const error = 'error' in failure ? failure.error : undefined;
  if (error !== undefined && reasonOf(error) !== 'noResponders') call.noteError(error);
  if (step.type === 'wait') return;
  prepareResend(state, attempt, call, step.after);
  const { queues } = state;
  const isRerouted = step.to !== attempt.queue.destination;
  if (isRerouted && isDeniedForGood(error) && attempt.member === undefined) queues.noteBatchesDenied();
  call.requeued(isRerouted ? queues.permitted(call.request.op, step.to) : step.to);
  queues.add(call);
  state.wake();
}

function factsOf(state: ConnectionState, attempt: Attempt, call: Call): Facts {
  const { login } = state;
  const { destination } = attempt.queue;
  return {
    call,
    destination,
    member: attempt.member,
    isViaReplica: isViaReplica(state, destination),
    isNewest: call.isIn(attempt),
    mayLogIn: login?.principal === call.principal && login.mayHelp(call.loginsBefore),
    role: roleOf(state, attempt, call),
    spareMember: spareMemberFor(state, attempt, call),
  };
}

/** Another member for a rate-limited read. Otherwise clients would all share the nearest member's limits. */
function spareMemberFor(state: ConnectionState, { queue, member }: Attempt, call: Call): string | undefined {
  const { members, discovery, clock } = state;
  if (queue.destination.type !== 'anyMember' || member === undefined || !discovery.seeksNearest) return undefined;
  if (call.sends >= members.names.length) return undefined;
  const spare = members.nearestUnlimited(clock.now_ms());
  return spare[call.number % spare.length];
}

function roleOf({ login, discovery }: ConnectionState, { queue }: Attempt, call: Call): Facts['role'] {
  // Calls must not wait for a login that no member serves: they may need none.
  if (call === login?.call || discovery.isOptional(call)) return 'optional';
  return call === queue.indexRead ? 'indexRead' : undefined;
}

function prepareResend(state: ConnectionState, attempt: Attempt, call: Call, preparation: Preparation): void {
  const { login, clock, random } = state;
  if (preparation === 'newIndex') return call.forgetIndex();
  if (preparation === 'nothing') return;
  // The member may still be at the frozen server that this client has left, so the next attempt must time out soon.
  if (preparation === 'reconnect') call.resetTimeout(call.bytes < MESSAGE_BYTES_MAX ? 'half' : 'first');
  if (preparation === 'login' && login !== null) {
    call.noteRejectedToken(login.completed);
    // If a login has completed since this attempt, there is a newer token already.
    if (attempt.logins === login.completed) void login.logIn();
  }
  if (attempt.hasFailed) return;
  attempt.noteFailure();
  const hasOtherMember = preparation !== 'login' && skipMember(state, attempt);
  if (!hasOtherMember) attempt.queue.backOff(clock.now_ms(), random);
}

/** Skips for a while the member that the client chose for the attempt. Returns whether there is another. */
function skipMember({ members, clock }: ConnectionState, { member }: Attempt): boolean {
  if (member === undefined) return false;
  members.markSilent(member, clock.now_ms());
  return members.next(clock.now_ms()) !== undefined;
}

/* ---- silence ---------------------------------------------------------------------------------------------------- */

/** Resends the calls that got no response in time. A late response to this attempt still counts. */
export function resendOverdue(state: ConnectionState, attempt: Attempt, now_ms: number): void {
  const overdue = attempt.takeOverdue(now_ms);
  if (overdue.length > 0 && !attempt.hasResponse) noteSilence(state, attempt);
  for (const call of overdue) handleFailure(state, attempt, call, { type: 'overdue' });
}

function noteSilence(state: ConnectionState, attempt: Attempt): void {
  const { reach } = attempt.queue;
  reach.note('overdue');
  checkRoutes(state, attempt, { since_ms: attempt.sent_ms, lasts: () => reach.isSilent });
}

/** The attempt's subject is silent, so the client's NATS server may have lost its routes. */
export function checkRoutes(state: ConnectionState, attempt: Attempt, silence: Omit<Silence, 'subject'>): void {
  if (!mustBeServed(state, attempt)) return;
  // A member that the client has chosen may be gone, but some member must serve the read.
  const subject = attempt.member === undefined ? attempt.subject : clusterSubject(state.cluster, 'batch.read');
  void state.routeCheck.report({ ...silence, subject });
}

/** Whether some member serves the attempt's calls while the cluster has a leader. */
const mustBeServed = ({ discovery }: ConnectionState, { queue, calls }: Attempt): boolean =>
  !namesMember(queue.destination) && !discovery.isOptional(calls[0]);

/**
 * Resends the open calls of an attempt without a pause. [safety] The calls keep their request ids. The attempt still
 * counts as possibly delivered, because the evidence of its loss came from another message.
 */
export function resendAttempt(state: ConnectionState, attempt: Attempt): void {
  attempt.noteFailure();
  attempt.end();
  for (const call of attempt.calls) handleFailure(state, attempt, call, { type: 'lost' });
}

/** Resends the attempts that left before `sent_ms` and are probed on `subject`: their member may be gone. */
export function resendSentBefore(state: ConnectionState, subject: string, sent_ms: number): void {
  const { attempts, members, clock } = state;
  for (const attempt of attempts.values()) {
    if (attempt.sent_ms >= sent_ms || probeSubjectOf(state, attempt) !== subject) continue;
    if (attempt.member !== undefined) members.markSilent(attempt.member, clock.now_ms());
    resendAttempt(state, attempt);
  }
}

/**
 * The subject on which to probe for an attempt's open calls. The client has used it before, so the probe needs no
 * further NATS permission. Undefined if no call is open, or if the calls may block, as a lock does.
 */
export function probeSubjectOf(
  { queues, cluster }: Pick<ConnectionState, 'queues' | 'cluster'>,
  attempt: Attempt,
): string | undefined {
  if (!attempt.hasOpenCalls) return undefined;
  const { destination } = attempt.queue;
  if (destination.type !== 'single' || destination.op === 'kv.range') return attempt.subject;
  // NATS gives a cheap read to any member. If the read is late, that member may be the leader, so probe the leader.
  const isCheapRead = destination.member === undefined && declarationOf(destination.op).cheap !== undefined;
  return isCheapRead && queues.sendsBatchesToLeader ? clusterSubject(cluster, 'batch') : undefined;
}

/* ---- the end of an attempt -------------------------------------------------------------------------------------- */

/** Called when an attempt will get no more responses: all have arrived, or `error` says why not. */
export function endAttempt(state: ConnectionState, attempt: Attempt, error: unknown): void {
  const { queue, subject, member, calls } = attempt;
  attempt.end();
  state.attempts.delete(attempt);
  const reason = reasonOf(error);
  // An attempt that the deadline ended before it was overdue does not show whether the subject is served.
  const isCutShort = reason === 'timeout' && !attempt.hasResponse && !attempt.hasFailed;
  if (reason === 'noResponders' || reason === 'disconnected') queue.reach.note(reason);
  else if (!isCutShort) queue.reach.note('served');
  if (isDeniedForGood(error) && member !== undefined) state.members.markDenied(member, state.clock.now_ms());
  const isMissed = reason === 'noResponders' && member === undefined && mustBeServed(state, attempt);
  const failure: Failure = { type: 'ended', error: isAnyError(error) ? error : undefined };
  for (const call of calls) handleFailure(state, attempt, call, failure);
  if (reason === 'noResponders') resendSentBefore(state, subject, attempt.sent_ms);
  if (isMissed) state.link.unserved?.(subject, state.identity.header);
  if (state.calls.size > 0) state.wake();
}

const isDeniedForGood = (error: unknown): boolean => reasonOf(error) === 'denied' && !isWithdrawn(error);

const reasonOf = (error: unknown): LinkError['reason'] | undefined =>
  error instanceof LinkError ? error.reason : undefined;
