/** Creates a call: gives it a number, a deadline and a size, and queues it. */
import type { RequestId } from '../../common/api/store-types.js';
import { badRequest, type QuorateError } from '../../common/api/errors.js';
import { pairBytes, rangeBytes, txnBytes } from '../../common/api/sizes.js';
import type { Request } from '../../transport/ports/client-api.js';
import { onAbort } from './wait.js';
import { type Call, type RequestOptions, type Succeeded, UNTIL_OUTCOME } from './call.js';
import type { Destination } from './destination.js';
import { abortError } from './retry-policy.js';
import { type ConnectionState, admit, fail, requireCapacity, sendQueueTo, takeCallNumber } from './state.js';

/** Upper bound on the wire size of the field names and numbers of one request or operation. */
const FRAME_BYTES = 192;

/** The timeout is sent as an integer below 2^53. This is 140,000 years, as good as Infinity. */
const BUDGET_MAX_MS = 2 ** 52;

export interface Submission {
  readonly request: Request;
  readonly write: boolean;
  readonly destination: Destination;
  readonly options: RequestOptions | undefined;
  /** The request id of an earlier attempt that did not use this connection. */
  readonly attempted?: RequestId | undefined;
  /** The client makes this small call for itself. Other work depends on it, so `held_bytes_max` does not refuse it. */
  readonly isInternal?: boolean;
  readonly succeed: (answer: Succeeded) => void;
  readonly fail: (error: QuorateError) => void;
}

/** Throws if the call cannot be queued. Later errors go to `fail`. */
export function submit(state: ConnectionState, submission: Submission): Call {
  const given_ms = submission.options?.timeoutMs ?? state.timeout_ms;
  if (!(given_ms > 0)) throw badRequest(`client: timeoutMs is ${String(given_ms)}; it must be above 0`);
  const budget_ms = Math.min(given_ms, BUDGET_MAX_MS);
  const { attempted } = submission;
  const passedId = submission.options?.passedId;
  const call: Call = {
    number: attempted?.number ?? takeCallNumber(state),
    passedId,
    request: submission.request,
    write: submission.write,
    principal: submission.options?.principal ?? state.principal,
    origin: submission.options?.origin,
    loginsBefore: -1,
    queue: sendQueueTo(state, submission.destination),
    bytes: bytesOf(submission.request),
    budget_ms,
    deadline_ms: state.clock.now_ms() + budget_ms,
    untilOutcome: submission.options?.[UNTIL_OUTCOME] === true,
    overdue_ms: Infinity,
    since: (passedId ?? attempted)?.since ?? -1,
    hasNearIndex: false,
    attempt: null,
    attempts: 0,
    possibleDeliveries: attempted === undefined ? 0 : 1,
    lastError: undefined,
    settled: false,
    succeed: submission.succeed,
    fail: submission.fail,
    unhook: undefined,
  };
  const signal = submission.options?.signal ?? undefined;
  if (signal?.aborted) throw abortError(call, signal.reason);
  if (!submission.isInternal) requireCapacity(state, call);
  admit(state, call);
  if (call.request.op === 'lease.grant' || call.request.op === 'lease.keepalive') state.link.markUrgent?.();
  if (signal !== undefined) call.unhook = onAbort(signal, () => fail(state, call, abortError(call, signal.reason)));
  return call;
}

/* ---- sizes, a little too large rather than too small ----------------------------------------------------------- */

const LEASE_BYTES = 24;

function bytesOf(request: Request): number {
  switch (request.op) {
    case 'kv.put':
    case 'kv.register':
      return FRAME_BYTES + pairBytes(request.body);
    case 'kv.range':
    case 'kv.delete':
      return FRAME_BYTES + rangeBytes(request.body);
    case 'kv.txn':
      return FRAME_BYTES + txnBytes(request.body, FRAME_BYTES);
    case 'kv.history':
      return FRAME_BYTES + request.body.key.length;
    case 'lease.keepalive':
      return FRAME_BYTES + LEASE_BYTES * request.body.ids.length;
    default:
      return FRAME_BYTES;
  }
}
