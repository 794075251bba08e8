/** Converts between answers (a header and a result, or an error) and maps of etcd's field names. */
import { type Gist, gistOf } from '../../common/api/gist.js';
import type { Header } from '../../common/api/store-types.js';
import {
  ERROR_REASONS,
  type ErrorCode,
  httpStatus,
  isRetryable,
  type QuorateError,
  stacklessError,
} from '../../common/api/errors.js';
import type { Answer, Operation, Result } from '../ports/client-api.js';
import { difference, readHeader, writeHeader } from './response-header.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import { isMap, readFlag, readId, readInteger, readMap, readText } from '../../common/decoding/read-fields.js';
import { writeAll, type WriteList } from '../../common/fields/message.js';
import { declarationOf } from '../../common/operations/registry.js';

/* ---- writing --------------------------------------------------------------------------------------------------- */

/**
 * With `shared`, the header of a batch, only the header fields that differ from it are written. `list` writes the lists
 * that may be long.
 */
export function writeAnswer(answer: Answer, shared: Header | null = null, list: WriteList = writeAll): Fields {
  if (!answer.ok) return { error: writeError(answer.error) };
  const { header } = answer;
  const result: Fields =
    'truncated' in answer ? { truncated: true, ...gistOf(answer) } : writeResult(answer.result, list);
  if (header === shared) return result;
  return { header: shared === null ? writeHeader(header) : difference(header, shared), ...result };
}

const writeError = (error: QuorateError): Fields => ({
  code: error.code,
  message: error.message,
  maybe_applied: error.maybe_applied,
  retry: isRetryable(error),
  ...(error.refusal !== undefined && { reason: error.refusal }),
  // A separate field, because programs match the exact text of the message.
  ...(typeof error.cause === 'string' && { detail: error.cause }),
});

const writeResult = ({ op, body }: Result, list: WriteList): Fields =>
  declarationOf(op).response.writeResponse(body, list);

/* ---- reading --------------------------------------------------------------------------------------------------- */

/** Ignores unknown fields, because a newer node may answer with more than an older client knows. */
export function readAnswer(op: Operation, value: Value | undefined, shared: Header | null = null): Answer {
  const body = readMap('answer', value);
  if (isMap(body['error'])) return { ok: false, error: readError(body['error']) };
  const header = readHeader(body['header'], shared);
  if (body['truncated'] === true) return { ok: true, header, truncated: true, ...readGist(body) };
  return { ok: true, header, result: readResult(op, body, header.revision) };
}

const readGist = (body: Fields): Gist => ({
  ...('succeeded' in body && { succeeded: readFlag('answer', body, 'succeeded') }),
  ...('deleted' in body && { deleted: readInteger('answer', body, 'deleted') }),
  ...('lease' in body && { lease: readId('answer', body, 'lease', 'signed') }),
});

/** An answer's error; a code that this client does not know is `Unknown`, and such a reason is left out. */
export function readError(fields: Fields): QuorateError {
  const code = readText('error', fields, 'code');
  const known = Object.hasOwn(httpStatus, code) ? (code as ErrorCode) : 'Unknown';
  const message = readText('error', fields, 'message');
  const detail = readText('error', fields, 'detail');
  const refusal = ERROR_REASONS.find((each) => each === fields['reason']);
  return stacklessError({ code: known, message, refusal }, readFlag('error', fields, 'maybe_applied'), detail);
}

const readResult = (op: Operation, body: Fields, revision: number): Result =>
  ({ op, body: declarationOf(op).response.readResponse(body, revision) }) as Result;
