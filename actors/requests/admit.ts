/** Admits or refuses clients' requests, and sends each along the route that its operation declares. */
import { overQuota, refusal, type AdmissionState } from '../../machines/admission.js';
import { encodeCommand } from '../../machines/common/codec/codec.js';
import { errorOf } from '../../machines/common/errors.js';
import { routeOf, validate } from '../../machines/common/operations/registry.js';
import type { AppliedEntry } from '../../store/ports.js';
import type { PendingRequest } from '../../transport/ports.js';
import { operationOf, toAnswer } from './responses.js';
import { trackRenewal } from '../leases/lease-requests.js';
import { failIn } from '../dispatch.js';
import type { Outcome } from '../messages.js';
import { isBeyondLog, refuseBeyondLog } from './foreign-writes.js';
import { addRead, noteShown } from './reads.js';
import { normalizeCommand } from './normalize-command.js';
import { admissionStateOf } from '../member-state.js';
import { gatherOnce, gatherWrite, type Group } from './writes.js';
import { handleAtLeader } from './leader-handlers.js';
import { type RequestsState, requestsWaiting } from './state.js';

/** The requests of one client message, in order. */
export function admitAll(state: RequestsState, requests: readonly PendingRequest[]): void {
  const now_ms = state.ports.clock.now_ms();
  const group: Group = { last: null };
  const admission = admissionStateOf(state, requestsWaiting(state));
  for (const pending of requests) admit(state, admission, pending, now_ms, group);
}

function admit(
  state: RequestsState,
  admission: AdmissionState,
  pending: PendingRequest,
  now_ms: number,
  group: Group,
): void {
  const route = routeOf(pending.request);
  const refused =
    validate(pending.request, state.settings) ?? refusal(admission, pending.request.op, route, pending.term);
  if (refused) return pending.answer({ ok: false, error: refused });
  switch (route) {
    case 'propose':
      if (isBeyondLog(state, pending)) return refuseBeyondLog(state, pending, now_ms);
      return propose(state, pending, overQuota(admission, pending.request), now_ms, group);
    case 'local':
    case 'readIndex':
      return addRead(state.reads, pending, route, now_ms, group);
    case 'leaderRead':
      return addRead(state.reads, trackRenewal(state.system, pending), 'readIndex', now_ms, group);
    case 'delegate':
    case 'transfer':
      return handleAtLeader(state, pending, now_ms);
  }
}

/** `full`: it is over the quota. With a request id it is logged even so, because it may repeat an applied write. */
function propose(state: RequestsState, pending: PendingRequest, full: boolean, now_ms: number, group: Group): void {
  const { settings, memberState } = state;
  if (full && pending.id === null) return pending.answer({ ok: false, error: errorOf('NoSpace') });
  const operation = normalizeCommand(operationOf(pending.request), settings, state.ports.random);
  const command = { request: pending.id, refused: null, operation };
  const data = encodeCommand(command);
  if (data.length > settings.request_bytes_max) {
    return pending.answer({ ok: false, error: errorOf('RequestTooLarge') });
  }
  const term = pending.term ?? memberState.serving ?? memberState.term;
  const done = (outcome: Outcome): void => {
    if (outcome.ok) answerApplied(state, pending, outcome.entry);
    else pending.answer(outcome);
  };
  const entry = full ? encodeCommand({ ...command, refused: 'NoSpace' }) : data;
  const gather = pending.id === null ? gatherWrite : gatherOnce(state.repeats);
  group.last = gather(state.writes, { timeout_ms: pending.timeout_ms, done }, term, entry, now_ms);
}

function answerApplied(state: RequestsState, pending: PendingRequest, entry: AppliedEntry): void {
  const answer = toAnswer(state.cluster, state.self.member.id, entry);
  noteShown(state.reads, entry.index, answer.ok ? answer.header.revision : 0);
  const { request } = pending;
  if (request.op !== 'kv.compact' || !request.body.physical || !answer.ok) return pending.answer(answer);
  state.ports.kv.compacted(request.body.revision).then(() => pending.answer(answer), failIn(state.system, 'requests'));
}
