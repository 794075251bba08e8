/** Creates a call: gives it a number, a deadline and a size, and queues it. */
import { badRequest, errorOf, type QuorateError } from '../../common/api/errors.js';
import { txnBytes } from '../../common/api/sizes.js';
import { sizes } from '../../common/operations/registry.js';
import type { Request } from '../../transport/ports/client-api.js';
import { onAbort } from './wait.js';
import { Call, type Submission } from './call.js';
import { closedClient, noOutcomeError } from './errors.js';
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
  const terms = {
    number: attempted?.number ?? calls.takeNumber(),
    principal: options?.principal ?? state.principal,
    bytes: wireBytes(request),
    budget_ms: Math.min(given_ms, BUDGET_MAX_MS),
    now_ms: state.clock.now_ms(),
  };
  const call = new Call(submission, terms, calls);
  const signal = options?.signal ?? undefined;
  if (signal?.aborted) throw abortError(call, signal.reason);
  if (!submission.isInternal) calls.requireCapacity(call);
  if (lifecycle.isClosed) throw noOutcomeError(call, lifecycle.closedBy ?? closedClient());
  calls.add(call);
  queues.add(call);
  state.wake();
  state.scheduleSweep();
  if (request.op === 'lease.grant' || request.op === 'lease.keepalive') state.link.markUrgent?.();
  if (signal !== undefined) call.onSettled(onAbort(signal, () => call.fail(abortError(call, signal.reason))));
  return call;
}

const abortError = (call: Call, reason: unknown): QuorateError => noOutcomeError(call, errorOf('Canceled'), reason);

/* ---- size estimates, rounded up -------------------------------------------------------------------------------- */

const LEASE_BYTES = 24;

function wireBytes({ op, body }: Request): number {
  if (op === 'kv.txn') return FRAME_BYTES + txnBytes(body, FRAME_BYTES);
  if (op === 'lease.keepalive') return FRAME_BYTES + LEASE_BYTES * body.ids.length;
  return FRAME_BYTES + sizes[op].requestBytes(body);
}
