/**
 * Encodes and decodes single requests and answers, for both node and client. The first byte selects JSON or
 * MessagePack, and an answer uses the encoding of its request. Everything thrown here is a QuorateError.
 */
import { badRequest, httpStatus, QuorateError } from '../../common/api/errors.js';
import type { ClusterId } from '../../common/raft-types.js';
import { shortName } from '../../common/operations/operation.js';
import { selectedOperation } from '../../common/operations/registry.js';
import type { Value } from '../../common/decoding/msgpack-decode.js';
import { isMap } from '../../common/decoding/read-fields.js';
import { type Answer, isWrite, type Operation, type Request, withoutResult } from '../ports/client-api.js';
import { readAnswer, writeAnswer } from './responses.js';
import { type Encoding, encodingOf, parse, parseAnswer, print } from './values.js';
import { readRequest, writeRequest } from './requests.js';

export { requestFields } from './requests.js';
export { type Encoding, encodingOf } from './values.js';

/** Header names, as NATS shows them. */
export const headerNames = {
  /** `<32 hex digits>-<number>`: the client's id and the number of its request. */
  request: 'Quorate-Request',
  /** The log index that the client had seen when it first sent the request. */
  since: 'Quorate-Since',
  clusterId: 'Quorate-Cluster-Id',
  /** With `cluster ID mismatch`: the revision of the rejecting cluster if it has replaced the named one, or else 0. */
  successorAt: 'Quorate-Successor-At',
  timeoutMs: 'Quorate-Timeout-Ms',
  token: 'Quorate-Token',
  traceparent: 'traceparent',
  /** `yes`: the client reassembles answers that come in pieces. */
  pieces: 'Quorate-Pieces',
  /** `yes`: the client acknowledges the pieces of a large answer that have a reply subject. */
  acknowledges: 'Quorate-Acknowledges',
  /** `yes`: the client answers each heartbeat of its watch stream. If it stops, the member may close the stream. */
  answersHeartbeats: 'Quorate-Answers-Heartbeats',
  /** `yes`: the client sends flow-control marks back, so its watch stream can adapt to the network's speed. */
  marks: 'Quorate-Marks',
  /** The number of a flow-control mark. */
  mark: 'Quorate-Mark',
  /** `yes`, with a mark: a heartbeat is queued at the member, behind other messages. */
  delayed: 'Quorate-Delayed',
  /** `yes`, with a watcher's cancel: its program is not reading. */
  paused: 'Quorate-Paused',
  /** The `max_payload` of the client's server, where that is below 1 MiB. */
  maxPayload: 'Quorate-Max-Payload',
  /** Names the client's connection. The reply subject does too, but an import between NATS accounts replaces it. */
  connection: 'Quorate-Connection',
  /** Names the sender. A write stays in order only with writes of the same sender, and need not wait behind others. */
  sender: 'Quorate-Sender',
  /** `<name>` or `<name>|<address>`: how `quoratectl top` shows the client. */
  client: 'Quorate-Client',
  /** The clients of an etcd API server whose requests the message carries. */
  origins: 'Quorate-For',
  /** The subject of a session without the cluster's name, where a reply subject cannot carry it. */
  session: 'Quorate-Session',
  /** `yes`: the sender only tests whether NATS lets it publish here. The answer is empty, with this header. */
  probe: 'Quorate-Probe',
  /** In the response to a probe: the id of the NATS server that the member is connected to. */
  server: 'Quorate-Server',
  /** `yes`, with an empty message to a session: the client no longer waits for the responses. */
  declined: 'Quorate-Declined',
  /** `yes`: the client always sets `declined` when it declines. An empty reply without it is from another program. */
  marksDeclines: 'Quorate-Marks-Declines',
  /** `yes`, with a probe: the answer comes when the member has a new leader, and then has this header too. */
  nextLeader: 'Quorate-Next-Leader',
  /** `yes`, with a probe: the member answers several times, and each answer has its number in this header. */
  repeat: 'Quorate-Repeat',
  /** `yes`: NATS passes on only one response to this client, so a batch gets no notices. */
  oneResponse: 'Quorate-One-Response',
  /** With a probe: a `kv.timeline` request as JSON, whose answer replaces the empty one. */
  timeline: 'Quorate-Timeline',
  /** `yes`: the requests of the batch come from independent callers, so one may pass another that waits. */
  unordered: 'Quorate-Unordered',
  /** The writes of the batch that must not pass each other under a rate limit (write-groups.ts). */
  groups: 'Quorate-Rounds',
  /** Announces a request of this size, which follows in pieces. */
  requestBytes: 'Quorate-Request-Bytes',
  /** `<n>/<total>`, from 1. */
  piece: 'Quorate-Piece',
  /** CRC-32 of this piece's body, 8 hex digits. */
  pieceCrc: 'Quorate-Piece-Crc',
  /** `<sender>-<n>`: counts all the pieces that answer one request, across its messages. */
  pieceSerial: 'Quorate-Piece-Serial',
  error: 'Nats-Service-Error',
  errorCode: 'Nats-Service-Error-Code',
} as const;

type Headers = ReadonlyMap<string, string>;
export const NO_HEADERS: Headers = new Map();
/** For the empty message with which a client declines a response. */
export const DECLINED: ReadonlyMap<string, string> = new Map([[headerNames.declined, 'yes']]);

/** NATS's default `max_payload`. A server that allows more may pass a message on to a server that does not. */
export const MESSAGE_BYTES_MAX = 1024 * 1024;

/** The largest message, with its headers, to send through a server with this `max_payload`. */
export const messageBytes = (max_payload: number): number => Math.min(max_payload, MESSAGE_BYTES_MAX);

/* ---- one request ----------------------------------------------------------------------------------------------- */

/** Returns the request with every default filled in. Throws InvalidArgument if it is malformed. */
export function decodeRequest(
  op: Operation,
  body: Uint8Array,
  strict = false,
): { readonly request: Request; readonly encoding: Encoding } {
  const value = parse(shortName(op), body);
  return { request: readRequest(selectedBy(op, value), value, strict), encoding: encodingOf(body) };
}

/** JSON escapes for letters and `_` begin like this. They can hide a field's name from a byte search. */
const ESCAPED_LETTERS = ['\\u005', '\\u006', '\\u007'];

/**
 * Several operations may share the subject of `op`, and a field of the body selects among them. This returns the
 * selected operation. It parses the body, and may throw, only if a byte search finds the name of such a field.
 */
export function operationIn(op: Operation, body: Uint8Array): Operation {
  const mayHave = (name: string): boolean =>
    includesAscii(body, name) || ESCAPED_LETTERS.some((escape) => includesAscii(body, escape));
  const mayBeVariant = selectedOperation(op, mayHave) !== op;
  return mayBeVariant ? selectedBy(op, parse(shortName(op), body)) : op;
}

function includesAscii(bytes: Uint8Array, text: string): boolean {
  const first = text.charCodeAt(0);
  for (let at = bytes.indexOf(first); at !== -1; at = bytes.indexOf(first, at + 1)) {
    let same = 1;
    while (same < text.length && bytes[at + same] === text.charCodeAt(same)) same++;
    if (same === text.length) return true;
  }
  return false;
}

const selectedBy = (op: Operation, value: Value): Operation =>
  selectedOperation(op, (name) => isMap(value) && value[name] !== undefined);

export const encodeRequest = (request: Request, encoding: Encoding): Uint8Array =>
  print(writeRequest(request), encoding);

export function encodeAnswer(
  answer: Answer,
  encoding: Encoding,
): { readonly body: Uint8Array; readonly headers: Headers } {
  const body = print(writeAnswer(answer), encoding);
  return { body, headers: answer.ok ? NO_HEADERS : errorHeaders(answer.error) };
}

function errorHeaders(error: QuorateError): Headers {
  return new Map([
    [headerNames.error, error.message.slice(0, 500).replace(/\p{Cc}+/gu, ' ')],
    [headerNames.errorCode, String(httpStatus[error.code])],
  ]);
}

/** The answer to a request of `op`. Throws InvalidArgument if it is malformed. */
export const decodeAnswer = (op: Operation, body: Uint8Array): Answer =>
  readAnswer(op, parseAnswer(`${shortName(op)}: answer`, body));

/* ---- headers --------------------------------------------------------------------------------------------------- */

/** Formats a cluster id in decimal, as JSON answers show it. */
export const formatClusterId = (cluster: ClusterId): string => cluster.toString();

/** The client and number of a `Quorate-Request` header. */
export function parseRequestId(text: string): { readonly client: Uint8Array; readonly number: number } {
  const match = /^([0-9a-f]{32})-([0-9]{1,16})$/.exec(text);
  const [, hex, digits] = match ?? [];
  const number = Number(digits);
  if (hex === undefined || !Number.isSafeInteger(number)) {
    throw badRequest(
      `header ${headerNames.request}: ${JSON.stringify(text.slice(0, 64))} given; it must be <32 hex digits>-<number>`,
    );
  }
  return { client: Uint8Array.fromHex(hex), number };
}

/** Parses a header whose value is a whole number, 0 or more. */
export function parseCount(name: string, text: string): number {
  const number = /^[0-9]{1,16}$/.test(text) ? Number(text) : NaN;
  if (Number.isSafeInteger(number)) return number;
  throw badRequest(`header ${name}: ${JSON.stringify(text.slice(0, 64))} given; it must be a whole number below 2^53`);
}

/** Replaces an answer that cannot be sent. A write that was applied still reports success, with its header and gist. */
export function shortened(answer: Answer, op: Operation, error: QuorateError): Answer {
  if (answer.ok && isWrite({ op })) return withoutResult(answer);
  return { ok: false, error };
}

/** Encodes the error that rejects a whole message, before any of its requests is read. */
export const encodeError = (error: QuorateError, encoding: Encoding): ReturnType<typeof encodeAnswer> =>
  encodeAnswer({ ok: false, error }, encoding);
