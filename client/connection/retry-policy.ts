/**
 * Decides what a failure means for a call: it is settled with an error, or resent, perhaps elsewhere or after a login.
 * Everything here is pure. resend.ts gathers the facts, and carries out the decision.
 *
 * An *attempt* is one message that carries the call. A *delivery* is an attempt that may have reached a node, so a
 * write with a delivery may have been applied. A *near* member is one that is asked in place of a more distant leader.
 */
import { errorOf, isError, isOverRate, needsLogin, type QuorateError, silentMember } from '../../common/api/errors.js';
import { LinkError, WithdrawnError } from '../../transport/ports/link.js';
import type { Call } from './call.js';
import { type Destination, TO_LEADER, unbatchedDestination } from './destination.js';
import { deniedError, isForeign, isOutcome, outcomeError, noOutcomeError, withMaybeApplied } from './errors.js';
import { errorFor } from './login.js';
import { isLimitedForNow } from './wait.js';

/** Why an attempt has brought no result for a call. */
export type Failure =
  /** A member or a replica has responded with an error. */
  | { readonly type: 'rejected'; readonly error: QuorateError }
  /** The attempt will get no more responses: all have arrived, or the link's error says why not. */
  | { readonly type: 'ended'; readonly error: Error | undefined }
  /** No response has come in time. */
  | { readonly type: 'overdue' }
  /** Another message has shown that the member is gone, or that the response will not come. */
  | { readonly type: 'lost' };

export interface Facts {
  /** `possibleDeliveries` still counts the failed attempt. */
  readonly call: Pick<Call, 'request' | 'write' | 'principal' | 'untilOutcome' | 'hasNearIndex' | 'possibleDeliveries'>;
  /** Where the failed attempt went. */
  readonly destination: Destination;
  /** The member that the client itself chose for that attempt. */
  readonly member: string | undefined;
  readonly isViaReplica: boolean;
  /** The failed attempt is the call's latest. Otherwise the call has already been queued again. */
  readonly isNewest: boolean;
  /** The call uses the token of the client's login, and has not used up its retries with a new login. */
  readonly mayLogIn: boolean;
  /** Marks an internal call. `optional`: the client can do without it. `indexRead`: it reads a log index for writes. */
  readonly role: 'optional' | 'indexRead' | undefined;
  /** For a serializable read: another member that is worth a try after a rate limit has rejected it. */
  readonly spareMember: string | undefined;
}

/** What precedes a resend. After `reconnect`, the queue backs off, and the next attempt has a short timeout. */
export type Preparation = 'nothing' | 'backoff' | 'reconnect' | 'login' | 'newIndex';

type Step =
  | { readonly type: 'fail'; readonly error: QuorateError }
  /** A later attempt decides. */
  | { readonly type: 'wait' }
  | { readonly type: 'resend'; readonly to: Destination; readonly after: Preparation };

export interface Decision {
  /** [safety] The attempt has certainly had no effect. Nothing else lowers `Call.possibleDeliveries`. */
  readonly isUndelivered: boolean;
  readonly step: Step;
}

export function decide(failure: Failure, facts: Facts): Decision {
  switch (failure.type) {
    case 'rejected':
      return decideRejected(failure.error, facts);
    case 'ended':
      return decideEnded(failure.error, facts);
    case 'overdue':
      return mayBeDelivered(resend(facts, 'backoff'));
    case 'lost':
      return mayBeDelivered(resend(facts, 'nothing'));
  }
}

const mayBeDelivered = (step: Step): Decision => ({ isUndelivered: false, step });

const fail = (error: QuorateError): Step => ({ type: 'fail', error });

/** Only a failure of the newest attempt causes a resend. A call to a near member is resent to the leader. */
function resend({ isNewest, destination }: Facts, after: Preparation, to = destination): Step {
  return isNewest ? { type: 'resend', to: to.type === 'near' ? TO_LEADER : to, after } : { type: 'wait' };
}

/** The call's deliveries once the decision is carried out. */
const deliveriesAfter = ({ call }: Facts, isUndelivered: boolean) => ({
  write: call.write,
  possibleDeliveries: call.possibleDeliveries - (isUndelivered ? 1 : 0),
});

/* ---- an error in a response ------------------------------------------------------------------------------------- */

function decideRejected(error: QuorateError, facts: Facts): Decision {
  if (needsLogin(error)) return decideRejectedToken(error, facts);
  if (hadStaleIndex(error, facts)) return { isUndelivered: true, step: resend(facts, 'newIndex') };
  if (isNearMemberUnfit(error, facts)) return mayBeDelivered(resend(facts, 'backoff'));
  if (isLimitedForNow(error) && facts.spareMember !== undefined) {
    return mayBeDelivered(resend(facts, 'nothing', { type: 'anyMember', preferred: facts.spareMember }));
  }
  if (isOutcome(error)) return mayBeDelivered(fail(outcomeError(facts.call, error)));
  if (facts.isViaReplica && isError(error, 'NoLeader')) return decideCutOffReplica(error, facts);
  return mayBeDelivered(resend(facts, 'backoff'));
}

/** [safety] The call keeps its request id, because an earlier attempt may have been applied. */
function decideRejectedToken(error: QuorateError, facts: Facts): Decision {
  const { call, mayLogIn, isNewest } = facts;
  // Adding a user without a name gets the same error as a missing token, but a login would not help.
  const addsUserWithoutName = call.request.op === 'auth.useradd' && call.request.body.name === '';
  if (!mayLogIn || addsUserWithoutName)
    return mayBeDelivered(fail(outcomeError(call, errorFor(call.principal, error))));
  return { isUndelivered: isNewest && !error.maybe_applied, step: resend(facts, 'login') };
}

/** The leader has rejected a write's only delivery, because its log index `since` came from a lagging member. */
const hadStaleIndex = (error: QuorateError, { call, isNewest }: Facts): boolean =>
  isError(error, 'RequestExpired') && call.hasNearIndex && isNewest && call.possibleDeliveries === 1;

/** The near member is short of memory or has become a learner, so the leader is asked. A rate limit does not count. */
function isNearMemberUnfit(error: QuorateError, { destination }: Facts): boolean {
  const isShortOfMemory = error.code === 'ResourceExhausted' && !isOverRate(error);
  return destination.type === 'near' && (isShortOfMemory || isError(error, 'NotSupportedForLearner'));
}

/** The replica has already waited through an election. `maybe_applied` says whether it forwarded this attempt. */
function decideCutOffReplica(error: QuorateError, facts: Facts): Decision {
  const isUndelivered = !error.maybe_applied;
  const deliveries = deliveriesAfter(facts, isUndelivered);
  const awaitsOutcome = facts.call.untilOutcome && deliveries.possibleDeliveries > 0;
  const goesOn = awaitsOutcome || !facts.isNewest;
  return { isUndelivered, step: goesOn ? resend(facts, 'backoff') : fail(outcomeError(deliveries, error)) };
}

/* ---- an error of the link --------------------------------------------------------------------------------------- */

function decideEnded(error: Error | undefined, facts: Facts): Decision {
  if (!(error instanceof LinkError)) return mayBeDelivered(resend(facts, 'backoff'));
  switch (error.reason) {
    case 'noResponders':
      return { isUndelivered: true, step: afterNoResponders(facts) };
    case 'tooLarge':
      return { isUndelivered: true, step: resend(facts, 'backoff') };
    case 'denied':
      return mayBeDelivered(afterDenial(error, facts));
    case 'disconnected':
      return mayBeDelivered(resend(facts, 'reconnect'));
    default:
      return mayBeDelivered(resend(facts, 'backoff'));
  }
}

function afterNoResponders(facts: Facts): Step {
  const { call, destination, role } = facts;
  if (role === 'optional') return fail(errorOf('NoLeader'));
  // A leaf node or an import may pass on only reads. Watchers wait for the timeline check, so it is resent as a read.
  const isTimelineCheck = call.request.op === 'kv.timeline';
  return resend(facts, 'backoff', isTimelineCheck ? unbatchedDestination('kv.timeline', destination) : destination);
}

/** A read-only NATS user may not send batches, since they can carry writes. Its reads are then sent one by one. */
function afterDenial(error: LinkError, facts: Facts): Step {
  const { call, destination, member, role } = facts;
  // The client chose this member itself, so it can retry at another.
  if (member !== undefined) return resend(facts, 'backoff');
  const unbatched = role === 'indexRead' ? destination : unbatchedDestination(call.request.op, destination);
  if (unbatched !== destination) return resend(facts, 'backoff', unbatched);
  const mayReturn = error instanceof WithdrawnError && role !== 'optional';
  return mayReturn ? resend(facts, 'backoff') : fail(deniedError(call, error));
}

/* ---- the deadline ----------------------------------------------------------------------------------------------- */

interface DeadlineFacts {
  readonly isConnected: boolean;
  /** The last attempt of the call's queue got "no responders". */
  readonly isUnserved: boolean;
  readonly cause: Error | undefined;
}

/** [safety] A write is certainly unapplied only if it was never sent, or no attempt was delivered. */
export function deadlineError(call: Call, { isConnected, isUnserved, cause }: DeadlineFacts): QuorateError {
  const { write, sends, possibleDeliveries, destination } = call;
  if (isForeign(cause)) return noOutcomeError(call, errorOf('ClusterIDMismatch'), cause?.cause);
  // Only one attempt of the read did not get "no responders". Retries are quick, so it is probably just still open.
  const isUnservedRead = !write && isUnserved && sends > 1 && possibleDeliveries === 1;
  if (possibleDeliveries > 0 && !isUnservedRead) return withMaybeApplied(call, errorOf('Timeout'), true, cause);
  if (!isConnected) return withMaybeApplied(call, errorOf('TimeoutDueToConnectionLost'), false, cause);
  if (!isUnserved) return withMaybeApplied(call, errorOf('Timeout'), false, cause);
  const member = destination.type === 'member' || destination.type === 'single' ? destination.member : undefined;
  return member === undefined ? withMaybeApplied(call, errorOf('NoLeader'), false, cause) : silentMember(member);
}
