/**
 * Encodes and decodes *batches*: several requests or answers in one message, with shared fields written once. Each
 * request has a number, by which its answer is found. The answers may come in any order and in several messages, of
 * which the last says `done`. A *notice* is a message without answers, which names requests that are not finished.
 */
import { badRequest, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { Header } from '../../common/api/store-types.js';
import type { Fields, Value } from '../../common/decoding/msgpack-decode.js';
import {
  describe,
  isMap,
  readBytes,
  readFields,
  readFlag,
  readInteger,
  readList,
  readText,
} from '../../common/decoding/read-fields.js';
import { field } from '../../common/fields/field.js';
import { type WriteList, propertiesOf } from '../../common/fields/message.js';
import { writeLater } from './long-lists.js';
import { type Answer, isWrite, type Operation, type Request } from '../ports/client-api.js';
import type { LateFields } from './sliced-encoding.js';
import { isOperation, OPERATIONS } from '../subjects.js';
import { readAnswer, readError, writeAnswer } from './responses.js';
import { readHeader, writeHeader } from './response-header.js';
import { type Encoding, encodingOf, parse, parseAnswer, print } from './values.js';
import { readRequest, writeRequest } from './requests.js';

export interface BatchRequest {
  /** Identifies the request within the batch and, for a write, among all requests of the client. */
  readonly number: number;
  /** The log index that the client had seen when it first sent this request. */
  readonly since: number;
  readonly request: Request;
  /** A token for this request only. It overrides the message's header. */
  readonly token?: string;
}

export interface Batch {
  /** 16 random bytes for each client process; null if its writes carry no ids. */
  readonly client: Uint8Array | null;
  readonly requests: readonly BatchRequest[];
}

/** A request of a batch, or the error that reading it gave. */
export type BatchItem = BatchRequest | { readonly number: number; readonly error: QuorateError };

export interface BatchAnswer {
  readonly number: number;
  readonly answer: Answer;
}

export const batchProperties = {
  ...propertiesOf({ client: field.bytes, since: field.integer }),
  requests: { type: 'array', items: { type: 'object' } },
};
const BATCH_FIELDS = new Set(Object.keys(batchProperties));
const ITEM_FIELDS = new Set(['number', 'op', 'body', 'since', 'token']);
const CLIENT_BYTES = 16;

export function encodeBatch(batch: Batch, encoding: Encoding): Uint8Array {
  const since = batch.requests[0]?.since ?? 0;
  const requests = batch.requests.map(({ number, since: own, request, token = '' }): Fields => {
    const item: Record<string, Value> = { number, op: request.op, body: writeRequest(request) };
    if (own !== since) item['since'] = own;
    if (token !== '') item['token'] = token;
    return item;
  });
  return print({ client: batch.client, since, requests }, encoding);
}

/** Throws InvalidArgument if the message is not a batch. A malformed request becomes an item with its own error. */
export function decodeBatch(
  body: Uint8Array,
  strict = false,
): {
  readonly client: Uint8Array | null;
  readonly items: readonly BatchItem[];
  readonly encoding: Encoding;
} {
  const fields = readFields('batch', parse('batch', body), BATCH_FIELDS);
  const client = readBytes('batch', fields, 'client');
  if (client.length !== 0 && client.length !== CLIENT_BYTES) {
    throw badRequest(`batch: field "client": ${client.length} bytes given; it must be ${CLIENT_BYTES}`);
  }
  const since = readInteger('batch', fields, 'since');
  const requests = readList('batch', fields, 'requests');
  if (requests.length > limits.batch_requests_max) {
    throw badRequest(`batch: ${requests.length} requests given; the limit is ${limits.batch_requests_max} per batch`);
  }
  const items = requests.map((value) => readItem(value, since, client.length > 0, strict));
  if (new Set(items.map((item) => item.number)).size !== items.length) {
    throw badRequest('batch: two requests have the same number');
  }
  return { client: client.length === 0 ? null : client, items, encoding: encodingOf(body) };
}

function readItem(value: Value, since: number, hasClient: boolean, strict: boolean): BatchItem {
  if (!isMap(value)) throw badRequest(`batch: expected a request, got ${describe(value)}`);
  const number = readInteger('batch', value, 'number');
  try {
    readFields('batch', value, ITEM_FIELDS);
    const op = value['op'];
    if (!isOperation(op))
      throw badRequest(`batch: unknown op ${describe(op ?? null)}; known: ${OPERATIONS.join(', ')}`);
    const own = value['since'] === undefined ? since : readInteger('batch', value, 'since');
    const request = readRequest(op, value['body'], strict);
    if (hasClient && isWrite(request)) checkRequestId({ number, since: own });
    const token = readText('batch', value, 'token');
    return token === '' ? { number, since: own, request } : { number, since: own, request, token };
  } catch (error) {
    if (error instanceof QuorateError) return { number, error };
    throw error;
  }
}

/** The id of a write goes into the log, and a negative number cannot be recorded to detect a retry. */
function checkRequestId(id: Pick<BatchRequest, 'number' | 'since'>): void {
  const name = id.number < 0 ? 'number' : 'since';
  if (id[name] < 0) throw badRequest(`batch: field "${name}": ${id[name]} given; for a write it must be 0 or more`);
}

/**
 * Encodes the answers as messages of at most `bytes_max`, in order; only the last says `done`. An answer that is too
 * large by itself is replaced by the result of `whenTooLarge`, or without that gets its own message, which is sent in
 * pieces. `header` is the first answer's header. The other answers carry only the header fields that differ from it.
 */
export function encodeBatchAnswers(
  answers: readonly BatchAnswer[],
  done: boolean,
  encoding: Encoding,
  bytes_max: number,
  whenTooLarge?: (answer: BatchAnswer) => BatchAnswer,
): readonly Uint8Array[] {
  const header = firstHeader(answers);
  const items = answers.map((each) => writeItem(each, header));
  const whole = print({ header: header === null ? null : writeHeader(header), answers: items, done }, encoding);
  if (whole.length <= bytes_max) return [whole];
  if (answers.length < 2) {
    return whenTooLarge === undefined
      ? [whole]
      : encodeBatchAnswers(answers.map(whenTooLarge), done, encoding, bytes_max);
  }
  const half = answers.length >> 1;
  return [
    ...encodeBatchAnswers(answers.slice(0, half), false, encoding, bytes_max, whenTooLarge),
    ...encodeBatchAnswers(answers.slice(half), done, encoding, bytes_max, whenTooLarge),
  ];
}

/** The numbers of requests whose answers come later. */
interface Notice {
  /** These requests wait for a rate limit, or for a large read. */
  readonly held?: readonly number[];
  /** These requests have arrived, and need not be sent again. */
  readonly open?: readonly number[];
}

export const encodeNotice = (notice: Notice, encoding: Encoding): Uint8Array =>
  print({ header: null, answers: [], ...notice, done: false }, encoding);

/** A message with one large answer, to be encoded in slices. `done` is evaluated last. */
export function lateBatchAnswer(answer: BatchAnswer, done: () => boolean): LateFields {
  const header = firstHeader([answer]);
  const answers = writeLater([answer], (each) => writeItem(each, header, writeLater), 'holds lists');
  return { header: header === null ? null : writeHeader(header), answers, done };
}

function firstHeader(answers: readonly BatchAnswer[]): Header | null {
  for (const { answer } of answers) if (answer.ok) return answer.header;
  return null;
}

function writeItem({ number, answer }: BatchAnswer, header: Header | null, list?: WriteList): Fields {
  const body = writeAnswer(answer, header, list);
  return answer.ok ? { number, ok: body } : { number, ...body };
}

/** `opOf` tells which operation each number asked for; answers to others are left out. */
export function decodeBatchAnswers(
  body: Uint8Array,
  opOf: (number: number) => Operation | undefined,
): { readonly answers: readonly BatchAnswer[]; readonly done: boolean } & Notice {
  const value = parseAnswer('batch: answer', body);
  if (!isMap(value)) throw badRequest('batch: the answer is not a map');
  // A node that refuses the whole batch answers with one error.
  if (isMap(value['error'])) throw readError(value['error']);
  const header = isMap(value['header']) ? readHeader(value['header'], null) : null;
  const answers: BatchAnswer[] = [];
  for (const item of readList('batch', value, 'answers')) {
    if (!isMap(item)) throw badRequest('batch: an answer is not a map');
    const number = readInteger('batch', item, 'number');
    const op = opOf(number);
    if (op !== undefined) answers.push({ number, answer: readAnswer(op, item['ok'] ?? item, header) });
  }
  const done = readFlag('batch', value, 'done');
  if ('open' in value) return { answers, done, open: readList('batch', value, 'open').map(Number) };
  return 'held' in value ? { answers, done, held: readList('batch', value, 'held').map(Number) } : { answers, done };
}
