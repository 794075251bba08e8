/** What the log says about a request. [safety] No field may hold a value, a password or a token. */
import { KEY_COST_BYTES } from '../../../common/api/cost.js';
import { errors, isOverload, type QuorateError, withoutDetail } from '../../../common/api/errors.js';
import { readOrigin } from '../../../common/api/origin.js';
import type { Phase } from '../../../common/api/trace.js';
import { fromText } from '../../../common/base/bytes.js';
import { printable, shownBytes } from '../../../common/text/escaping.js';
import { clientOf } from '../../../common/traffic/top.js';
import type { FinishedRequest, Request } from '../../../transport/ports/client-api.js';
import { answerCost, requestBytes, resultBytes } from '../../../transport/ports/message-size.js';
import { shownKeys, sizes } from '../../../common/operations/registry.js';
import { isHeaderProbe } from '../../../common/api/default-requests.js';

const FIXED_TEXTS: ReadonlySet<string> = new Set(Object.values(errors).map(({ message }) => message));

const isProbe = (request?: Request): boolean => request?.op === 'kv.range' && isHeaderProbe(request.body);

export const operationOf = ({ op, request }: FinishedRequest): string => (isProbe(request) ? 'probe' : op);

/** Sizes and phases of 0 are left out. */
export function requestFields(finished: FinishedRequest, spent_ms: Readonly<Record<Phase, number>>) {
  const { request, principal, origin, answer, trace } = finished;
  const { key, range_end } = (request && !isProbe(request) ? shownKeys(request) : finished.keys) ?? {};
  const result = answer && 'result' in answer ? answer.result : undefined;
  return {
    op: operationOf(finished),
    ...(key && { key: shownBytes(key) }),
    ...(range_end && range_end.length > 0 && { range_end: shownBytes(range_end) }),
    ...(request?.op === 'lease.revoke' && { lease: request.body.id }),
    client: printable(clientOf(readOrigin(origin ?? ''))),
    ...(principal?.type === 'user' && { user: shownBytes(fromText(principal.name)) }),
    outcome: answer?.ok === false ? outcomeOf(answer.error) : 'ok',
    took_ms: Math.round(Object.values(spent_ms).reduce((sum, each) => sum + each)),
    ...aboveZero(spent_ms, '_ms'),
    ...aboveZero({
      request_bytes: request ? requestBytes(request) : 0,
      response_bytes: answer ? resultBytes(answer) : 0,
      response_count: result ? sizes[result.op].rows(result.body) : 0,
      examined_bytes: trace.tally.examined_bytes + trace.tally.skipped_bytes,
      changed_keys: trace.changedKeys,
    }),
  };
}

/** The work that the request has caused, in the bytes of cost.ts. */
export function costOf({ request, answer, trace: { tally, changedKeys } }: FinishedRequest): number {
  const read_bytes = tally.skipped_bytes + Math.max(tally.examined_bytes, answer ? answerCost(answer) : 0);
  const written_bytes = request && answer?.ok ? requestBytes(request) + KEY_COST_BYTES * changedKeys : 0;
  return read_bytes + written_bytes;
}

export function aboveZero(figures: Readonly<Record<string, number>>, suffix = ''): Record<string, number> {
  const rounded = Object.entries(figures).map(([name, figure]) => [name + suffix, Math.round(figure)] as const);
  return Object.fromEntries(rounded.filter(([, figure]) => figure > 0));
}

/** [safety] A text that is not fixed may quote the request, so only its code is logged. */
function outcomeOf(error: QuorateError): string {
  if (isOverload(error)) return error.message;
  const { message, code } = withoutDetail(error);
  return FIXED_TEXTS.has(message) ? message : code;
}
