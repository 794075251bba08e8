/**
 * Sends the answer to a client's request. An answer that exceeds NATS's max_payload goes in several messages, its
 * *pieces*. If the client accepts no pieces, or too many bytes wait to be sent already, the answer is *shortened*: a
 * write reports its success without its result, and a read gets an error.
 */
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { OVERLOADED } from '../../common/overload/job.js';
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from './types.js';
import { isLarge, rowsOf, resultBytes } from '../ports/message-size.js';
import { answerTooLarge, type LargeResponses, pieceBytes, wholeBytes } from './large-responses.js';
import { claimedClientOf, takesPieces } from './headers.js';
import type { ProgressNotices } from './progress-notices.js';
import { writeLater } from '../wire/long-lists.js';
import { partsOf, pieceHeaders } from '../wire/piece-headers.js';
import { type Answer, type Operation, withoutResult } from '../ports/client-api.js';
import { writeAnswer } from '../wire/responses.js';
import { encodeAnswer, encodeError, type Encoding, shortened } from '../wire/codec.js';
import { reportRejected } from './failure.js';

/** The sending side of the client API. */
export interface Outbound extends Pick<RequestHandlerOptions, 'clock' | 'handlers' | 'maxPayload' | 'unsentBytes'> {
  readonly large: LargeResponses;
  readonly notices: ProgressNotices;
}

/** Sends the answer to a message that holds one request. */
export function replyOne(
  message: RequestMessage,
  op: Operation,
  answer: Answer,
  encoding: Encoding,
  outbound: Outbound,
): void {
  const bytes = resultBytes(answer);
  const goesAtOnce = !isLarge(answer, bytes) && outbound.large.admitUnpaced(message, { bytes, pairs: rowsOf(answer) });
  if (!goesAtOnce) return replyLarge(message, op, answer, encoding, outbound);
  const max_payload = outbound.maxPayload();
  const hopeless = !takesPieces(message) && bytes > max_payload;
  const whole = hopeless ? null : encodeAnswer(answer, encoding);
  const fits = takesPieces(message) || (whole !== null && whole.body.length <= wholeBytes(message, max_payload));
  const reason = whole === null || !fits ? answerTooLarge(message, max_payload) : whyHeldBack([whole.body], outbound);
  if (reason !== null) reportRejected(outbound, op, reason, { origin: claimedClientOf(message) });
  const sent = reason === null ? whole : encodeAnswer(shortened(answer, op, reason), encoding);
  if (sent !== null) sendBody(message, sent.body, sent.headers, max_payload);
}

function replyLarge(
  message: RequestMessage,
  op: Operation,
  answer: Answer,
  encoding: Encoding,
  outbound: Outbound,
): void {
  const without = withoutResult(answer);
  outbound.large.send({
    message,
    encoding,
    body: writeAnswer(answer, null, writeLater),
    weight: resultBytes(answer),
    pairs: rowsOf(answer),
    refuse: (reason) => {
      reportRejected(outbound, op, reason, { origin: claimedClientOf(message) });
      const { body, headers } = encodeAnswer(shortened(without, op, reason), encoding);
      message.reply(body, headers);
    },
    ended: () => undefined,
  });
}

/** Smaller answers are always sent: a writer must learn its outcome. */
export const SMALL_BYTES = 64 * 1024;

export function whyHeldBack(bodies: readonly Uint8Array[], outbound: Outbound): QuorateError | null {
  if (bodies.some(({ length }) => length > limits.answer_bytes_max)) return errorOf('AnswerTooLarge');
  const bytes = bodies.reduce((sum, { length }) => sum + length, 0);
  const full = outbound.unsentBytes() + bytes > limits.answers_unsent_bytes_max;
  return full && bytes > SMALL_BYTES ? errorOf('RequestTooManyRequests') : null;
}

/** An overload sends the same error thousands of times a second. */
const encodedOverload = { json: encodeError(OVERLOADED, 'json'), msgpack: encodeError(OVERLOADED, 'msgpack') };

/** Sends an error in place of an answer. */
export function replyError(message: Pick<SessionMessage, 'reply'>, error: QuorateError, encoding: Encoding): void {
  const { body, headers } = error === OVERLOADED ? encodedOverload[encoding] : encodeError(error, encoding);
  message.reply(body, headers);
}

/** Sends `body` whole or in pieces, on the stream `session` if given. Returns false unless all of it was sent. */
export function sendBody(
  message: RequestMessage,
  body: Uint8Array,
  headers: ReadonlyMap<string, string>,
  max_payload: number,
  session?: string,
): boolean {
  if (body.length <= wholeBytes(message, max_payload)) return message.reply(body, headers, session);
  const piece_bytes = pieceBytes(message, max_payload);
  // Not connected.
  if (piece_bytes <= 0) return false;
  const parts = partsOf(body, piece_bytes);
  return parts.every((part, index) =>
    message.reply(part, new Map([...headers, ...pieceHeaders(index + 1, parts.length, part)]), session),
  );
}
