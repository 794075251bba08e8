/** Admits or refuses clients' requests, and sends each along the route that its operation declares. */
import { overQuota, refusal, type AdmissionState } from '../../../machines/admission.js';
import { encodeCommand } from '../../../common/formats/codec.js';
import { type ErrorName, errorOf, isError } from '../../../common/api/errors.js';
import { routeOf, validate } from '../../../common/operations/registry.js';
import { formatOf, toCommand } from '../../../common/operations/commands.js';
import { AUTH_FORMAT } from '../../../common/auth/accounts.js';
import { deny } from '../../../common/auth/rights.js';
import { denial, takesOverLease } from '../../../machines/guard.js';
import type { AppliedEntry } from '../../../store/ports.js';
import type { Answer, PendingRequest } from '../../../transport/ports/client-api.js';
import { toAnswer } from '../responses.js';
import { holdLeases } from './lease-requests.js';
import { flushNow } from '../../shared/flush-now.js';
import { failIn } from '../../shared/messages/dispatch.js';
import type { ProposalResult } from '../../shared/messages/proposals.js';
import { isBeyondLog, refuseBeyondLog } from './foreign-writes.js';
import { addRead } from '../reads/reads.js';
import { admissionStateOf } from '../status/member-state.js';
import { gatherOnce, gatherWrite, type Group } from '../writes.js';
import { handleAtLeader } from '../leader-handlers.js';
import { type RequestsState, requestsWaiting } from '../state.js';
import { authorOf, errorInFormat } from './log-format.js';
import { setsPassword } from './new-passwords.js';
import { admitWhenApplied, admitWithHash, errorOnArrival, leaseDenial, needsCurrentRights } from './permissions.js';
import { checkLimits, type Decision, toLog } from './rejected-writes.js';

/** The requests of one client message, in order. */
export function admitAll(
  state: RequestsState,
  requests: readonly PendingRequest[],
  group: Group = { last: null },
): void {
  const now_ms = state.ports.clock.now_ms();
  const admission = admissionStateOf(state, requestsWaiting(state));
  for (const given of requests) {
    const pending = leaseDenial(state, given) === null ? holdLeases(state.system, given) : given;
    try {
      admit(state, admission, pending, now_ms, group);
    } catch (error) {
      state.reads.of.failures.fail(pending, error);
    }
  }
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
  // A read's rights are checked after its wait, on the state that it reads.
  if (route === 'local' || route === 'readIndex' || route === 'leaderRead') {
    return addRead(state.reads, pending, route === 'local' ? route : 'readIndex', now_ms, group);
  }
  if (needsCurrentRights(state, pending, route)) return admitWhenApplied(state, pending, now_ms);
  if (route !== 'propose') {
    const denied = denial(state.ports.kv, pending.principal, pending.request);
    if (denied) throw denied;
    return handleAtLeader(state, pending, now_ms);
  }
  const refusedNow = errorOnArrival(state, pending);
  if (refusedNow) throw refusedNow;
  if (isBeyondLog(state, pending)) return refuseBeyondLog(state, pending, now_ms);
  if (!setsPassword(pending.request)) {
    const forbidden = leaseDenial(state, pending) ?? (overQuota(admission, pending.request) ? 'NoSpace' : null);
    if (forbidden === 'NoSpace') {
      const { db_size_in_use, quota_bytes } = admission;
      state.services.logs.overQuota.note('write', { db_size_in_use, quota_bytes });
    }
    return propose(state, pending, forbidden, now_ms, group);
  }
  // Hashing a password is expensive, so only root may request it.
  const denied = deny(state.ports.kv, pending.principal, 'root', null);
  return denied ? propose(state, pending, denied, now_ms, group) : admitWithHash(state, pending, pending.request);
}

/** A forbidden write with a request id is still logged, marked as refused: it may be a retry of an applied write. */
function propose(
  state: RequestsState,
  pending: PendingRequest,
  forbidden: ErrorName | null,
  now_ms: number,
  group: Group,
): void {
  const { settings, memberState, ports } = state;
  const { failures } = state.reads.of;
  if (forbidden !== null && pending.id === null) throw errorOf(forbidden);
  const operation = toCommand(pending.request, state.leaderChoices);
  // Logged even without a request id, like any put that lacks a right.
  if (takesOverLease(ports.kv, pending.principal, operation)) forbidden = 'PermissionDenied';
  const unknown = errorInFormat(state, operation);
  if (unknown !== null) throw unknown;
  state.hasProposedAuth ||= formatOf(operation) >= AUTH_FORMAT;
  const command = { request: pending.id, refused: null, operation, principal: authorOf(state, pending.principal) };
  const data = encodeCommand(command);
  if (data.length > settings.request_bytes_max) throw errorOf('RequestTooLarge');
  const { refused, detailed, release }: Decision =
    forbidden === null ? checkLimits(state, pending, operation) : { refused: forbidden };
  if (detailed !== undefined && pending.id === null) throw detailed;
  const logged = toLog(state, pending, command, data, refused);
  const finish = (answer: Answer): void => {
    if (answer.ok && operation.type.startsWith('auth.')) state.authLog.changed(pending.principal, operation);
    if (!answer.ok && detailed && refused && isError(answer.error, refused)) failures.fail(pending, detailed);
    else answerWrite(state, pending, answer);
  };
  const done = (outcome: ProposalResult): void => {
    if (!outcome.ok) return finish(outcome);
    const entry = logged.outcomeOf(outcome.entry);
    if (!(entry instanceof Promise)) return finish(answerOfEntry(state, pending, entry));
    // If the recorded result cannot be read from the disk, the outcome is unknown.
    entry
      .then((read) => answerOfEntry(state, pending, read))
      .then(finish, () => failures.fail(pending, errorOf('Timeout', true)));
  };
  const term = pending.term ?? memberState.serving ?? memberState.term;
  const gather = pending.id === null ? gatherWrite : gatherOnce(state.repeats);
  group.last = gather(state.writes, { timeout_ms: pending.timeout_ms, done, release }, term, logged.data, now_ms);
}

function answerOfEntry(state: RequestsState, { request, tally }: PendingRequest, entry: AppliedEntry): Answer {
  if (tally !== undefined) tally.examined_bytes += entry.examined_bytes ?? 0;
  return toAnswer(state.cluster, state.self.member.id, request.op, entry, state.ports.kv);
}

function answerWrite({ reads, ports, system }: RequestsState, pending: PendingRequest, answer: Answer): void {
  const { request } = pending;
  const send = (): void => reads.of.failures.answer(pending, answer);
  if (request.op !== 'kv.compact' || !request.body.physical || !answer.ok) return send();
  flushNow(system, ports.kv)
    .then(() => ports.kv.compacted(request.body.revision))
    .then(send, failIn(system, 'requests'));
}
