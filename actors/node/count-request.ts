/** Adds an answered request to its client's traffic statistics, which `quoratectl top` shows. */
import { isError, isAboutRights, type QuorateError } from '../../common/api/errors.js';
import { changesNothing } from '../../common/api/transactions.js';
import { declarationOf, shownKeys } from '../../common/operations/registry.js';
import type { Answer, Operation, PendingRequest, Request } from '../../transport/ports/client-api.js';
import { answerCost, requestBytes, weightOf } from '../../transport/ports/message-size.js';
import { isHousekeeping } from '../shared/services/housekeeping.js';
import { sourceOf, type TrafficCounter } from '../shared/services/traffic-counter.js';

/** After these errors the request goes to another member, which counts it. */
const PASSED_ON = [
  'NotLeader',
  'NoLeader',
  'LeaderChanged',
  'CatchingUp',
  'MemberBehind',
  'NotSupportedForLearner',
] as const;

/** The log shows their keys, but the statistics count them under no prefix. */
const WITHOUT_PREFIX: ReadonlySet<Operation> = new Set([
  'lock.unlock',
  'election.proclaim',
  'election.resign',
  'election.leader',
  'election.observe',
]);

export function countRequest(traffic: TrafficCounter, pending: PendingRequest, answer: Answer): void {
  const { request } = pending;
  const bytes_in = requestBytes(request);
  const bytes_out = weightOf(answer);
  const { examined_bytes = 0, skipped_bytes = 0 } = pending.tally ?? {};
  // What the store has read for the request, beyond what was sent.
  const bytes_scanned = skipped_bytes + Math.max(examined_bytes, answerCost(answer)) - bytes_out;
  // Under load only a sample is counted, in which this request stands for `weight` requests.
  const weight = traffic.sample(bytes_in + bytes_out + bytes_scanned);
  if (weight === 0 || isHousekeeping(pending)) return;
  if (!answer.ok && isPassedOn(answer.error)) return;
  const load = traffic.loadOf(sourceOf(pending, WITHOUT_PREFIX.has(request.op) ? undefined : shownKeys(request)));
  load[isRead(request) ? 'reads' : 'writes'] += weight;
  load.bytes_in += weight * bytes_in;
  load.bytes_out += weight * bytes_out;
  load.bytes_scanned += weight * bytes_scanned;
  if (!answer.ok && isRejection(answer.error)) load.refusals += weight;
}

const isPassedOn = (error: QuorateError): boolean => PASSED_ON.some((name) => isError(error, name));

const isRead = ({ op, body }: Request): boolean =>
  op === 'kv.txn' ? changesNothing(body) : declarationOf(op).effect !== 'write';

const isRejection = (error: QuorateError): boolean => error.code === 'ResourceExhausted' || isAboutRights(error);
