/** The sizes of requests and responses, as their operations declare them. */
import { KEY_COST_BYTES } from '../../common/api/cost.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { estimatedBytes, ROWS_AT_ONCE } from '../../common/api/sizes.js';
import type { KeyValue } from '../../common/api/store-types.js';
import { sizes } from '../../common/operations/registry.js';
import type { ResultSize } from '../../common/overload/read-lanes.js';
import type { Answer, Request, Result } from './client-api.js';

const BYTES_AT_ONCE = 256 * 1024;

export const requestBytes = ({ op, body }: Request): number => sizes[op].requestBytes(body);

/** The error for a request whose keys and values, without their framing, exceed `bytes_max`. */
export const tooLarge = (request: Request, bytes_max: number): QuorateError | null =>
  requestBytes(request) > bytes_max ? errorOf('RequestTooLarge') : null;

/** An estimate of the bytes of keys and values in an answer. */
export const resultBytes = (answer: Answer): number =>
  'result' in answer ? sizes[answer.result.op].resultBytes(answer.result.body) : 0;

/** The rows of an answer that count for limits. */
export function rowsOf(answer: Answer | { readonly result: Result }): number {
  if (!('result' in answer)) return 0;
  const { op, body } = answer.result;
  return sizes[op].hasFreeRows ? 0 : sizes[op].rows(body);
}

export const sizeOfResult = (result: Result): ResultSize => ({
  pairs: rowsOf({ result }),
  bytes: sizes[result.op].resultBytes(result.body),
});

/** What sending the answer costs, in the measure of cost.ts. */
export const answerCost = (answer: Answer): number => resultBytes(answer) + KEY_COST_BYTES * rowsOf(answer);

/** Too many or too large to encode in one turn of the event loop. */
export const areMany = (kvs: readonly KeyValue[]): boolean =>
  kvs.length > ROWS_AT_ONCE || estimatedBytes(kvs) > BYTES_AT_ONCE;

/** Like `areMany`, for an answer whose `resultBytes` are known. */
export const isLarge = (answer: Answer, bytes: number): boolean =>
  bytes > BYTES_AT_ONCE || rowsOf(answer) > ROWS_AT_ONCE;
