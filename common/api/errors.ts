/**
 * Every error that a client can get, with its gRPC code and its exact text, on which clients match. Texts that etcd
 * does not have begin with `quorate: `.
 */
// The declarations name ErrorOptions, which a project with an older target lacks.
/// <reference lib="es2022.error" preserve="true" />
import { messageOf } from '../base/realms.js';
import { brandClass } from '../base/copies.js';
import { type Gist, gistText } from './gist.js';

/** gRPC's codes that are in use, each with the HTTP number grpc-gateway gives it. */
export const httpStatus = {
  Aborted: 409,
  Canceled: 499,
  DataLoss: 500,
  DeadlineExceeded: 504,
  FailedPrecondition: 400,
  Internal: 500,
  InvalidArgument: 400,
  NotFound: 404,
  OutOfRange: 400,
  PermissionDenied: 403,
  ResourceExhausted: 429,
  Unauthenticated: 401,
  Unavailable: 503,
  Unimplemented: 501,
  Unknown: 500,
} as const;
/** gRPC's name for a kind of failure, such as `Unavailable` or `InvalidArgument`. */
export type ErrorCode = keyof typeof httpStatus;

export const errors = {
  EmptyKey: { code: 'InvalidArgument', message: 'etcdserver: key is not provided' },
  KeyNotFound: { code: 'InvalidArgument', message: 'etcdserver: key not found' },
  ValueProvided: { code: 'InvalidArgument', message: 'etcdserver: value is provided' },
  LeaseProvided: { code: 'InvalidArgument', message: 'etcdserver: lease is provided' },
  TooManyOps: { code: 'InvalidArgument', message: 'etcdserver: too many operations in txn request' },
  DuplicateKey: { code: 'InvalidArgument', message: 'etcdserver: duplicate key given in txn request' },
  InvalidClientAPIVersion: { code: 'InvalidArgument', message: 'etcdserver: invalid client api version' },
  InvalidSortOption: { code: 'InvalidArgument', message: 'etcdserver: invalid sort option' },
  Compacted: { code: 'OutOfRange', message: 'etcdserver: mvcc: required revision has been compacted' },
  FutureRev: { code: 'OutOfRange', message: 'etcdserver: mvcc: required revision is a future revision' },
  NoSpace: { code: 'ResourceExhausted', message: 'etcdserver: mvcc: database space exceeded' },
  LeaseNotFound: { code: 'NotFound', message: 'etcdserver: requested lease not found' },
  LeaseExist: { code: 'FailedPrecondition', message: 'etcdserver: lease already exists' },
  LeaseTTLTooLarge: { code: 'OutOfRange', message: 'etcdserver: too large lease TTL' },
  WatchCanceled: { code: 'Canceled', message: 'etcdserver: watch canceled' },
  MemberExist: { code: 'FailedPrecondition', message: 'etcdserver: member ID already exist' },
  PeerURLExist: { code: 'FailedPrecondition', message: 'etcdserver: Peer URLs already exists' },
  MemberNotEnoughStarted: {
    code: 'FailedPrecondition',
    message: 'etcdserver: re-configuration failed due to not enough started members',
  },
  MemberBadURLs: { code: 'InvalidArgument', message: 'etcdserver: given member URLs are invalid' },
  MemberNotFound: { code: 'NotFound', message: 'etcdserver: member not found' },
  MemberNotLearner: { code: 'FailedPrecondition', message: 'etcdserver: can only promote a learner member' },
  LearnerNotReady: {
    code: 'FailedPrecondition',
    message: 'etcdserver: can only promote a learner member which is in sync with leader',
  },
  TooManyLearners: { code: 'FailedPrecondition', message: 'etcdserver: too many learner members in cluster' },
  ClusterIDMismatch: { code: 'FailedPrecondition', message: 'etcdserver: cluster ID mismatch' },
  RequestTooLarge: { code: 'InvalidArgument', message: 'etcdserver: request is too large' },
  RequestTooManyRequests: { code: 'ResourceExhausted', message: 'etcdserver: too many requests' },
  RootUserNotExist: { code: 'FailedPrecondition', message: 'etcdserver: root user does not exist' },
  RootRoleNotExist: { code: 'FailedPrecondition', message: 'etcdserver: root user does not have root role' },
  UserAlreadyExist: { code: 'FailedPrecondition', message: 'etcdserver: user name already exists' },
  UserEmpty: { code: 'InvalidArgument', message: 'etcdserver: user name is empty' },
  UserNotFound: { code: 'FailedPrecondition', message: 'etcdserver: user name not found' },
  RoleAlreadyExist: { code: 'FailedPrecondition', message: 'etcdserver: role name already exists' },
  RoleNotFound: { code: 'FailedPrecondition', message: 'etcdserver: role name not found' },
  RoleEmpty: { code: 'InvalidArgument', message: 'etcdserver: role name is empty' },
  AuthFailed: { code: 'InvalidArgument', message: 'etcdserver: authentication failed, invalid user ID or password' },
  PermissionNotGiven: { code: 'InvalidArgument', message: 'etcdserver: permission not given' },
  PermissionDenied: { code: 'PermissionDenied', message: 'etcdserver: permission denied' },
  RoleNotGranted: { code: 'FailedPrecondition', message: 'etcdserver: role is not granted to the user' },
  PermissionNotGranted: { code: 'FailedPrecondition', message: 'etcdserver: permission is not granted to the role' },
  AuthNotEnabled: { code: 'FailedPrecondition', message: 'etcdserver: authentication is not enabled' },
  InvalidAuthToken: { code: 'Unauthenticated', message: 'etcdserver: invalid auth token' },
  InvalidAuthMgmt: { code: 'InvalidArgument', message: 'etcdserver: invalid auth management' },
  NoLeader: { code: 'Unavailable', message: 'etcdserver: no leader' },
  NotLeader: { code: 'FailedPrecondition', message: 'etcdserver: not leader' },
  LeaderChanged: { code: 'Unavailable', message: 'etcdserver: leader changed' },
  NotCapable: { code: 'FailedPrecondition', message: 'etcdserver: not capable' },
  Stopped: { code: 'Unavailable', message: 'etcdserver: server stopped' },
  Timeout: { code: 'Unavailable', message: 'etcdserver: request timed out' },
  TimeoutDueToConnectionLost: {
    code: 'Unavailable',
    message: 'etcdserver: request timed out, possibly due to connection lost',
  },
  Unhealthy: { code: 'Unavailable', message: 'etcdserver: unhealthy cluster' },
  Corrupt: { code: 'DataLoss', message: 'etcdserver: corrupt cluster' },
  NotSupportedForLearner: { code: 'FailedPrecondition', message: 'etcdserver: rpc not supported for learner' },
  TimeoutLeaderTransfer: {
    code: 'Unknown',
    message: 'etcdserver: request timed out, leader transfer took too long',
  },
  BadLeaderTransferee: { code: 'FailedPrecondition', message: 'etcdserver: bad leader transferee' },
  Canceled: { code: 'Canceled', message: 'etcdserver: request canceled' },
  DeadlineExceeded: { code: 'DeadlineExceeded', message: 'etcdserver: context deadline exceeded' },
  /* Of locks and elections. */
  SessionExpired: { code: 'Unknown', message: 'mutex: session is expired' },
  LockHeld: { code: 'Unknown', message: 'mutex: Locked by another session' },
  LockReleased: { code: 'Unknown', message: 'mutex: lock has already been released' },
  ElectionNotLeader: { code: 'Unknown', message: 'election: not leader' },
  ElectionNoLeader: { code: 'Unknown', message: 'election: no leader' },
  /* Quorate's own. */
  RequestExpired: { code: 'Aborted', message: 'quorate: request expired: its outcome is no longer remembered' },
  CatchingUp: { code: 'Unavailable', message: 'quorate: this member is still joining the cluster' },
  MemberBehind: { code: 'Unavailable', message: 'quorate: this member is behind the others; try another member' },
  NameContested: { code: 'Aborted', message: 'quorate: two clusters serve under this name; stop one of them' },
  RequestIdReused: { code: 'InvalidArgument', message: 'quorate: request id was used for another request' },
  AnswerTooLarge: { code: 'ResourceExhausted', message: 'quorate: the answer is too large for one message; use limit' },
} as const satisfies Record<string, { code: ErrorCode; message: string }>;

export type ErrorName = keyof typeof errors;

/**
 * Why a request was refused with `ResourceExhausted`, where the caller's next step depends on it.
 *
 * - `limit`: a rule of the limits file allows no more for now.
 * - `zero-limit`: such a rule allows none at all, so waiting does not help.
 * - `overload`: the member sheds load.
 * - `watcher-memory`: the member has no memory for another watcher.
 * - `busy`: the member has too many watch streams or downloads.
 */
export type ErrorReason = 'limit' | 'zero-limit' | 'overload' | 'watcher-memory' | 'busy';

export const ERROR_REASONS: readonly ErrorReason[] = ['limit', 'zero-limit', 'overload', 'watcher-memory', 'busy'];

/**
 * The class of every error that the client and its recipes make. `code` is gRPC's name for the kind of failure. The
 * message is etcd's where etcd has one, and begins with `quorate: ` otherwise.
 */
export class QuorateError extends Error {
  static {
    brandClass(this, 'QuorateError');
  }

  override readonly name = 'QuorateError';
  /** Which kind of limit has refused the request: the field `reason` on the wire, if the member has sent it. */
  declare readonly refusal?: ErrorReason;
  constructor(
    readonly code: ErrorCode,
    message: string,
    /** The request may have been applied: it was appended, and its outcome is unknown. */
    readonly maybe_applied = false,
    options?: ErrorOptions & { readonly refusal?: ErrorReason | undefined },
  ) {
    super(message, options);
    if (options?.refusal !== undefined) this.refusal = options.refusal;
  }
}

/** What a copy of an error keeps. */
interface ErrorKind {
  readonly code: ErrorCode;
  readonly message: string;
  readonly refusal?: ErrorReason | undefined;
}

export const errorLike = (
  { code, message, refusal }: ErrorKind,
  maybe_applied: boolean,
  cause?: unknown,
): QuorateError =>
  new QuorateError(code, message, maybe_applied, cause === undefined ? { refusal } : { refusal, cause });

/** For a refusal that is only passed on. Capturing a stack costs too much when a flood of requests is refused. */
export function stacklessError(kind: ErrorKind, maybe_applied: boolean, detail = ''): QuorateError {
  const limit: unknown = Reflect.get(Error, 'stackTraceLimit');
  // Unlike an assignment, this does not throw if `Error` is frozen.
  Reflect.set(Error, 'stackTraceLimit', 0);
  const error = errorLike(kind, maybe_applied, detail === '' ? undefined : detail);
  Reflect.set(Error, 'stackTraceLimit', limit);
  return error;
}

/** The error with the `detail` that NATS clients get beside its text. */
export const withDetail = (error: QuorateError, detail: string): QuorateError =>
  stacklessError(error, error.maybe_applied, detail);

/** What was caught, as a QuorateError. Any other error is wrapped, with the same message. */
export const asQuorateError = (error: unknown, code: ErrorCode): QuorateError =>
  error instanceof QuorateError ? error : new QuorateError(code, messageOf(error), false, { cause: error });

/** The table's error of that name. */
export function errorOf(name: ErrorName, maybe_applied = false): QuorateError {
  return new QuorateError(errors[name].code, errors[name].message, maybe_applied);
}

/** The table's error, followed by particulars such as the members that are missing. */
export const detailedError = (name: ErrorName, detail: string): QuorateError =>
  new QuorateError(errors[name].code, `${errors[name].message}; ${detail}`);

export const isError = (error: unknown, name: ErrorName): boolean =>
  error instanceof QuorateError && error.message === errors[name].message;

/** The error may carry a detail, such as the `max_payload` of NATS. */
export const isTooLarge = (error: unknown): boolean =>
  error instanceof QuorateError && error.message.startsWith(errors.RequestTooLarge.message);

const TOO_MANY = errors.RequestTooManyRequests.message;
const OVERLOAD = `${TOO_MANY}; this member is overloaded, so retry after a pause`;
const WATCHERS_FULL =
  "quorate: this member's memory for watchers is full; cancel watchers, or give the member more memory";

export const NO_MEMORY_FOR_WATCHER = `${TOO_MANY}; ${WATCHERS_FULL}`;

/** Members and clients of 0.11.0 send and read no `reason`, and a canceled watcher has only a text. */
function reasonInText({ code, message }: QuorateError): ErrorReason | undefined {
  if (message === OVERLOAD) return 'overload';
  if (message === NO_MEMORY_FOR_WATCHER) return 'watcher-memory';
  if (message.startsWith(`${TOO_MANY}; `)) return message.includes('" allows 0 ') ? 'zero-limit' : 'limit';
  const isBusy = code === 'ResourceExhausted' && /^quorate: [^"]*; (retry|try another member)/.test(message);
  return isBusy ? 'busy' : undefined;
}

export const errorReason = (error: unknown): ErrorReason | undefined =>
  error instanceof QuorateError ? (error.refusal ?? reasonInText(error)) : undefined;

const refusalFor = (refusal: ErrorReason, message: string): QuorateError =>
  errorLike({ code: 'ResourceExhausted', message, refusal }, false);

/** `rule` says what the limits file allows, which is `limit`. */
export const limitError = (limit: number, rule: string): QuorateError =>
  refusalFor(limit === 0 ? 'zero-limit' : 'limit', `${TOO_MANY}; ${rule}`);

export const overloadError = (): QuorateError =>
  stacklessError({ code: 'ResourceExhausted', message: OVERLOAD, refusal: 'overload' }, false);

export const noMemoryForWatcher = (): QuorateError => refusalFor('watcher-memory', NO_MEMORY_FOR_WATCHER);

/** A member is at a limit that frees itself. For 0.11.0, `text` must advise to "retry" or to "try another member". */
export const busyError = (text: string): QuorateError => refusalFor('busy', `quorate: ${text}`);

/** A limit or an overload has refused the request. No client retries such a call after its later calls. */
export function isOverRate(error: unknown): boolean {
  const reason = errorReason(error);
  return reason !== undefined && reason !== 'busy';
}

export const isOverload = (error: unknown): boolean => errorReason(error) === 'overload';

export const isNoMemoryForWatcher = (cancel_reason: string): boolean => cancel_reason === NO_MEMORY_FOR_WATCHER;

/** These errors go away without a change of the request, and without an operator. */
const PASSING: readonly ErrorName[] = [
  'NotLeader',
  'RequestTooManyRequests',
  'DeadlineExceeded',
  'ElectionNoLeader',
  'LearnerNotReady',
  'TimeoutLeaderTransfer',
];

/** An error whose text would be retryable, but which this request will get each time. */
export class PermanentError extends QuorateError {}

/** Whether the same request may succeed after a pause. */
export function isRetryable(error: QuorateError): boolean {
  const { code, message } = error;
  const reason = errorReason(error);
  if (error instanceof PermanentError || reason === 'zero-limit') return false;
  if (code === 'Unavailable' || reason !== undefined) return true;
  return PASSING.some((name) => message === errors[name].message || message.startsWith(`${errors[name].message}; `));
}

const REFUSALS = ['PermissionDenied', 'UserEmpty', 'InvalidAuthToken'] as const;

/** Which of the errors that refuse a caller has this text. */
export const refusalByText = (message: string): ErrorName | undefined =>
  REFUSALS.find((name) => errors[name].message === message);

export const isRefusal = (error: unknown): boolean => REFUSALS.some((name) => isError(error, name));

export const needsLogin = (error: unknown): boolean => isRefusal(error) && !isError(error, 'PermissionDenied');

export const isAboutRights = (error: unknown): boolean => isRefusal(error) || isError(error, 'AuthFailed');

export const silentMember = (name: string): QuorateError =>
  new QuorateError('Unavailable', `quorate: no member named "${name}" answers`);

export const noArchive = (): QuorateError =>
  new QuorateError(
    'FailedPrecondition',
    'quorate: times are unknown, because no archive runs; give a revision, ' +
      'or start a member with --backup-dir DIR --archive 7d to record times from now on',
  );

export const tooManyValues = (values_max: number): QuorateError =>
  detailedError('RequestTooLarge', `it has more than ${values_max} fields and list items`);

export const futureRevision = (given: number, latest: number): QuorateError =>
  detailedError('FutureRev', `revision ${given} was given, and the latest is ${latest}`);

export const revisionTooLarge = (revision: number, bytes_max: number, advice: string): QuorateError =>
  new QuorateError(
    'ResourceExhausted',
    `quorate: the events of revision ${revision} have more than ${bytes_max / 2 ** 20} MiB; ${advice}`,
  );

export const eventsNotEncoded = (cause: unknown): QuorateError =>
  new QuorateError('Internal', `quorate: the events for this watcher cannot be encoded: ${String(cause)}`);

/** Drops the particulars of a `detailedError`: etcd's clients recognise an error only by its exact text. */
export const withoutDetail = ({ code, message, maybe_applied }: QuorateError): QuorateError =>
  stacklessError({ code, message: message.replace(/^(etcdserver: [^;]*); .*/, '$1') }, maybe_applied);

/** The command was applied, but its answer is too long to be kept or sent. */
export const truncatedError = (revision: number, gist: Gist = {}): QuorateError =>
  new QuorateError(
    'ResourceExhausted',
    `quorate: the request was applied at or before revision ${revision}, but its answer is no longer kept${gistText(gist)}`,
    true,
  );

/** Bad input that etcd has no text for. */
export const badRequest = (what: string): QuorateError => new QuorateError('InvalidArgument', `quorate: ${what}`);
