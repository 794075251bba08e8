/**
 * Distinguishes a member's responses from the replies of other subscribers of the subject, which may come first. Such a
 * subscriber may reply with nothing, with a word such as `+ACK`, with JSON of its own, or with the request itself.
 */
import { toText } from '../../common/base/bytes.js';
import type { LinkMessage } from '../ports/link.js';
import { encodingOf, headerNames } from './codec.js';

/** What a member sends in response to a request. */
export type Expected = 'msgpack' | 'json' | 'session' | 'piece' | 'probe' | 'verdict' | 'service' | 'any';

/** A JSON response has one of these fields, unless it is an error, a piece or a message of a stream. */
const JSON_FIELDS = /"(header|said)":/;
/** A larger reply counts as a member's response without a search for `JSON_FIELDS`. */
const CONFIRMATION_BYTES_MAX = 1024;
const OPENING_BRACE = 0x7b;
/** A member's response to a probe always has one of these headers. */
const PROBE_HEADERS = [headerNames.probe, headerNames.repeat, headerNames.nextLeader];

export function expectedOf(subject: string, body: Uint8Array, headers: ReadonlyMap<string, string>): Expected {
  if (headers.has(headerNames.requestBytes)) return 'session';
  if (headers.has(headerNames.piece)) return 'piece';
  if (encodingOf(body) === 'msgpack') return 'msgpack';
  if (headers.has(headerNames.probe)) return headers.has(headerNames.timeline) ? 'verdict' : 'probe';
  if (subject.startsWith('$')) return 'service';
  // Only the status of replicas is requested without a body, and its caller checks the responses itself.
  return body[0] === OPENING_BRACE || headers.has(headerNames.clusterId) ? 'json' : 'any';
}

/** Whether a reply with a body comes from a member. `request_body` is what was sent. */
export function isExpected(expected: Expected, request_body: Uint8Array, message: LinkMessage): boolean {
  const { body, headers } = message;
  // Only a request names its client, so this reply repeats the request with its headers.
  if (headers.has(headerNames.client)) return false;
  switch (expected) {
    case 'msgpack':
      if (headers.has(headerNames.piece)) return true;
      return encodingOf(body) === 'msgpack' && (body.length !== request_body.length || differs(body, request_body));
    case 'session':
      return Boolean(message.reply) || headers.has(headerNames.error);
    case 'piece':
      return encodingOf(body) === 'msgpack' || (body.length === 2 && toText(body) === '{}') || isJsonResponse(message);
    case 'probe':
      // Only a rejection has a body.
      return headers.has(headerNames.error);
    case 'json':
    case 'verdict':
      return isJsonResponse(message);
    case 'service':
      return body[0] === OPENING_BRACE || headers.has(headerNames.piece);
    case 'any':
      return true;
  }
}

const differs = (a: Uint8Array, b: Uint8Array): boolean => a.some((byte, at) => byte !== b[at]);

function isJsonResponse({ body, headers, reply }: LinkMessage): boolean {
  if (headers.has(headerNames.error) || headers.has(headerNames.piece)) return true;
  if (body[0] !== OPENING_BRACE) return false;
  return Boolean(reply) || body.length > CONFIRMATION_BYTES_MAX || JSON_FIELDS.test(toText(body) ?? '');
}

/** Whether a reply without a body comes from a member, which sends one only for a probe. */
export function isExpectedEmpty(expected: Expected, { headers }: LinkMessage): boolean {
  if (expected === 'any') return true;
  return expected === 'probe' && PROBE_HEADERS.some((name) => headers.has(name));
}
