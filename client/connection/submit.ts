/** Creates a call: gives it a number, a deadline and a size, and queues it. */
import { badRequest } from '../../common/api/errors.js';
import { pairBytes, rangeBytes, txnBytes } from '../../common/api/sizes.js';
import type { Request } from '../../transport/ports/client-api.js';
import { onAbort } from './wait.js';
import { type Call, type Submission, UNTIL_OUTCOME } from './call.js';
import { abortError, closedError } from './retry-policy.js';
import type { ConnectionState } from './state.js';

/** Upper bound on the wire size of the field names and numbers of one request or operation. */
const FRAME_BYTES = 192;

/** The timeout is sent as an integer below 2^53. This is 140,000 years, as good as Infinity. */
const BUDGET_MAX_MS = 2 ** 52;

/** Throws if the call cannot be queued. Later errors go to `fail`. */
export function submit(state: ConnectionState, submission: Submission): Call {
  const { calls, queues, lifecycle } = state;
  const { request, options, attempted } = submission;
  const given_ms = options?.timeoutMs ?? state.timeout_ms;
  if (!(given_ms > 0)) throw badRequest(`client: timeoutMs is ${String(given_ms)}; it must be above 0`);
  const budget_ms = Math.min(given_ms, BUDGET_MAX_MS);
  const passedId = options?.passedId;
  const call: Call = {
    number: attempted?.number ?? calls.takeNumber(),
    passedId,
    request,
    write: submission.write,
    principal: options?.principal ?? state.principal,
    origin: options?.origin,
    loginsBefore: -1,
    queue: queues.to(submission.destination),
    bytes: bytesOf(request),
    budget_ms,
    deadline_ms: state.clock.now_ms() + budget_ms,
    untilOutcome: options?.[UNTIL_OUTCOME] === true,
    overdue_ms: Infinity,
    since: (passedId ?? attempted)?.since ?? -1,
    hasNearIndex: false,
    attempt: null,
    isHeld: false,
    attempts: 0,
    possibleDeliveries: attempted === undefined ? 0 : 1,
    lastError: undefined,
    settled: false,
    succeed: submission.succeed,
    fail: submission.fail,
    unhook: undefined,
  };
  const signal = options?.signal ?? undefined;
  if (signal?.aborted) throw abortError(call, signal.reason);
  if (!submission.isInternal) calls.requireCapacity(call);
  if (lifecycle.isClosed) throw closedError(call, lifecycle.closedBy);
  calls.add(call);
  call.queue.waiting.add(call);
  state.wake();
  state.scheduleSweep();
  if (request.op === 'lease.grant' || request.op === 'lease.keepalive') state.link.markUrgent?.();
  if (signal !== undefined) call.unhook = onAbort(signal, () => calls.fail(call, abortError(call, signal.reason)));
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
