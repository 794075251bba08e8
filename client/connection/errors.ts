/**
 * Classifies errors, and builds the errors that callers get. Their `maybe_applied` says whether a write may have taken
 * effect despite the error. An *outcome* is an error that is the cluster's final answer to a call. After other errors
 * the call may be sent again, and each sending is an *attempt*.
 */
import {
  errorLike,
  errorOf,
  errors,
  isError,
  isOverRate,
  needsLogin,
  QuorateError,
  stacklessError,
} from '../../common/api/errors.js';
import { LinkError, WithdrawnError } from '../../transport/ports/link.js';

/** What decides `maybe_applied`. call.ts explains the fields. */
interface Deliveries {
  readonly write: boolean;
  readonly possibleDeliveries: number;
}

/** Errors that are not about the request itself: another member, or the same member later, may serve it. */
const TRANSIENT: ReadonlySet<string> = new Set([
  errors.NotLeader.message,
  errors.LeaderChanged.message,
  errors.RequestTooManyRequests.message,
]);

/**
 * Whether the error settles its call. [safety] An outcome is a decision of the state machine, or a check that looks at
 * the request alone. A member that is not the leader cannot know what became of a request: another may have received it
 * too.
 */
export const isOutcome = (error: QuorateError): boolean =>
  (error.code !== 'Unavailable' && !TRANSIENT.has(error.message)) || isRejectedChange(error);

/** The leader rejected a membership change because members are missing. Its caller needs to see which. */
const isRejectedChange = ({ message }: QuorateError): boolean => message.startsWith(`${errors.Unhealthy.message};`);

/** Codes which show that this attempt was not applied. After any other code, a sent write may have been applied. */
const DECIDED_CODES: ReadonlySet<string> = new Set([
  'InvalidArgument',
  'OutOfRange',
  'NotFound',
  'FailedPrecondition',
  'ResourceExhausted',
  'PermissionDenied',
  'Unauthenticated',
  'Unimplemented',
]);

/** Errors about the member that responded: another member may have accepted this attempt or an earlier one. */
const MEMBER_SPECIFIC: ReadonlySet<string> = new Set([
  errors.ClusterIDMismatch.message,
  errors.NotSupportedForLearner.message,
]);

/** Errors that depend on a member's flags: a member with higher limits may have accepted an earlier attempt. */
const MEMBER_LIMITS: ReadonlySet<string> = new Set([errors.RequestTooLarge.message, errors.TooManyOps.message]);

/** The request reached another cluster with the same name. */
export const isForeign = (error: unknown): boolean => isError(error, 'ClusterIDMismatch');

/** Two clusters serve under the name, and the request named neither. */
export const isContested = (error: Error): error is QuorateError => isError(error, 'NameContested');

/**
 * The error that the caller gets for an outcome, with the right `maybe_applied`. `possibleDeliveries` includes the
 * attempt that got this error, so above 1 it means that another attempt may have reached a node too.
 */
export function outcomeError(call: Deliveries, error: QuorateError): QuorateError {
  if (isRejectedChange(error)) return withMaybeApplied(call, error, call.possibleDeliveries > 1);
  if (isOverRate(error)) {
    // [safety] `too many requests` promises that nothing was applied, but another attempt may still be applied.
    const mayBeApplied = call.write && call.possibleDeliveries > 1;
    return mayBeApplied ? withMaybeApplied(call, errorOf('Timeout'), true, error) : stacklessError(error, false);
  }
  const isUndecided = error.maybe_applied || !DECIDED_CODES.has(error.code) || MEMBER_SPECIFIC.has(error.message);
  // An earlier attempt may have come while its token was valid, or while auth was disabled.
  const hadEarlierChance = (MEMBER_LIMITS.has(error.message) || needsLogin(error)) && call.possibleDeliveries > 1;
  return withMaybeApplied(call, error, hadEarlierChance || (isUndecided && call.possibleDeliveries > 0));
}

/** [safety] The client ends the call itself, without an outcome. Any attempt that was delivered may be applied. */
export const noOutcomeError = (call: Deliveries, error: QuorateError, cause?: unknown): QuorateError =>
  withMaybeApplied(call, error, call.possibleDeliveries > 0, cause);

/** The error with `maybe_applied` set if the call is a write that may have been delivered, and cleared otherwise. */
export function withMaybeApplied(
  call: Deliveries,
  error: QuorateError,
  mayBeDelivered: boolean,
  cause: unknown = error.cause,
): QuorateError {
  const maybe_applied = call.write && mayBeDelivered;
  if (maybe_applied === error.maybe_applied && cause === error.cause) return error;
  return errorLike(error, maybe_applied, cause);
}

/** Programs match the text of an error, so the underlying reason goes into its `cause`. */
export const causedBy = (error: QuorateError, cause: unknown): QuorateError =>
  cause === undefined || cause === error.cause ? error : errorLike(error, error.maybe_applied, cause);

/** NATS permissions forbid this message. An earlier attempt may have been let through. */
export const deniedError = (call: Deliveries, error: LinkError): QuorateError =>
  noOutcomeError(call, new QuorateError('PermissionDenied', error.message), error);

/** The denial by NATS that has caused the error, if any. */
export const denialIn = ({ cause }: QuorateError): LinkError | undefined =>
  cause instanceof LinkError && cause.reason === 'denied' ? cause : undefined;

/** Whether NATS has denied what it recently allowed, or the error was caused by that. */
export const isWithdrawn = (error: unknown): boolean =>
  (error instanceof QuorateError ? error.cause : error) instanceof WithdrawnError;

/** The cause of a login's rejection by a cluster that has just replaced the client's. */
export class OutdatedUsersError extends Error {
  constructor() {
    super('quorate: the cluster was restored with the users and passwords of its backup: set this password again');
  }
}

export const awaitsPassword = (error: unknown): boolean =>
  error instanceof QuorateError && error.cause instanceof OutdatedUsersError;

export const closedClient = (): QuorateError => new QuorateError('Canceled', 'quorate: the client is closed');
