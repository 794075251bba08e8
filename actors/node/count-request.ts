/** Adds an answered request to its client's traffic statistics, which `quoratectl top` shows. */
import { isError, isAboutRights, type QuorateError } from '../../common/api/errors.js';
import type { TxnRequest } from '../../common/api/store-types.js';
import { changesNothing } from '../../common/api/transactions.js';
import { contenders } from '../../common/operations/lock-queue.js';
import { declarationOf } from '../../common/operations/registry.js';
import type { Answer, PendingRequest, Request } from '../../transport/ports/client-api.js';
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
  const load = traffic.loadOf(sourceOf(pending, rangeOf(request)));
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

type Keys = Parameters<typeof sourceOf>[1];

/** The keys under whose prefix the request is counted. */
function rangeOf({ op, body }: Request): Keys {
  if (op === 'kv.txn') return rangeOfTxn(body);
  if (op === 'watch.history' || op === 'watch.follow') return body.ranges[0];
  if (op === 'lock.lock' || op === 'election.campaign') return contenders(body.name);
  if ('holder' in body) return contenders(body.name);
  if (op === 'kv.register') return body;
  return op === 'kv.range' || op === 'kv.put' || op === 'kv.delete' || op === 'kv.history' ? body : undefined;
}

/** Its first write, or else its first read. */
function rangeOfTxn({ compare, success, failure }: TxnRequest): Keys {
  const operations = [...success, ...failure];
  const first = operations.find((operation) => !('range' in operation)) ?? operations[0];
  if (first === undefined) return compare[0];
  if ('txn' in first) return rangeOfTxn(first.txn);
  if ('put' in first) return first.put;
  return 'range' in first ? first.range : first.delete;
}
