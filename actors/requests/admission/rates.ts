/** The first step of admission: the rates of `--limits-file`. The steps of a lock and repeated admissions skip it. */
import { defaultRange } from '../../../common/api/default-requests.js';
import { errorOf, type QuorateError, stacklessError } from '../../../common/api/errors.js';
import { MEMBER } from '../../../common/api/principal.js';
import { NUL } from '../../../common/base/bytes.js';
import { isWrite, validate } from '../../../common/operations/registry.js';
import type { Meter } from '../../../machines/limits/meter.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { postIfOpen } from '../../shared/messages/dispatch.js';
import type { Exits } from '../limits/rate-gate.js';
import { admitAll } from './admit.js';
import { addRead } from '../reads/reads.js';
import type { RequestsState } from '../state.js';
import type { Group } from '../writes.js';

/** The requests of one client message, in order. */
export function admitWithinRates(state: RequestsState, requests: readonly PendingRequest[]): void {
  const { rateGate, memberState, ports } = state;
  if (!rateGate.isActive || memberState.draining) return admitAll(state, requests);
  const now_ms = ports.clock.now_ms();
  const group: Group = { last: null };
  const exits: Exits = {
    admit: (passed) => admitAll(state, passed, group),
    refuse: (pending, meter) => refuse(state, pending, meter),
  };
  const passed: PendingRequest[] = [];
  for (const pending of requests) {
    try {
      const charged = isFree(state, pending) ? pending : rateGate.pass(pending, exits, now_ms);
      if (charged !== null) passed.push(charged);
    } catch (error) {
      state.reads.of.failures.fail(pending, error);
    }
  }
  exits.admit(passed);
}

/** Requests that count against no rate: a transaction that admission will refuse, or a retry of an applied write. */
const isFree = ({ ports, settings }: RequestsState, { request, id }: PendingRequest): boolean =>
  (request.op === 'kv.txn' && validate(request, settings) !== null) || (id !== null && ports.kv.hasApplied(id));

/**
 * [safety] The refusal is not logged, so a linearizable read first checks that the write was not applied. Another
 * attempt may still be in flight. Only the client knows whether it made one, so the error says `maybe_applied`.
 */
function refuse(state: RequestsState, pending: PendingRequest, meter: Meter): void {
  const { ports, services, memberState, reads } = state;
  const { id } = pending;
  const fail = (error: QuorateError): void => reads.of.failures.fail(pending, error);
  if (id === null || !isWrite(pending.request)) return fail(services.rates.refuse(meter));
  const term = pending.term ?? memberState.serving;
  const answer = (read: Answer): void => {
    if (!read.ok) return fail(read.error);
    if (term === null || memberState.serving !== term) return fail(errorOf('NotLeader'));
    if (ports.kv.hasApplied(id)) return postIfOpen(state.system, 'requests', { type: 'received', requests: [pending] });
    const { code, message } = services.rates.refuse(meter);
    fail(stacklessError(code, message, true));
  };
  const request = { op: 'kv.range', body: defaultRange(NUL) } as const;
  const read = { ...pending, principal: MEMBER, id: null, request, answer };
  addRead(reads, read, 'readIndex', ports.clock.now_ms(), { last: null });
}
