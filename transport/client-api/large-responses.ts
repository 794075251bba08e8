/** Sends large answers: encoded in slices, sent in pieces, and no faster than they are read. */
import { errorOf, errors, QuorateError } from '../../common/api/errors.js';
import { concatBytes } from '../../common/base/bytes.js';
import { limits } from '../../common/limits.js';
import { makeSlices, makeTurns, type TakeTurn } from '../../common/base/time-slices.js';
import type { RequestHandlerOptions, RequestMessage } from './types.js';
import { failure } from './failure.js';
import { takesPieces, timeout } from './headers.js';
import { openSession, type Sessions } from './sessions.js';
import { partsOf, pieceHeaders } from '../wire/piece-headers.js';
import { HeldMessages } from '../wire/held-messages.js';
import { type Readers, SendWindow } from './flow-control.js';
import { type Encoded, encodeInSlices, type LateFields } from '../wire/sliced-encoding.js';
import { decodeWatchRequest } from '../wire/watch-requests.js';
import { type Encoding, headerNames, MESSAGE_BYTES_MAX, messageBytes } from '../wire/codec.js';

/** Space for the headers beside a body: an error's text, a piece's number. */
const HEADER_BYTES = 2048;
/** A client cannot ask for smaller pieces than this. */
const MESSAGE_BYTES_MIN = 2 * HEADER_BYTES;
/** About what an encoded pair takes besides its key and value. */
const PAIR_BYTES = 64;
const NO_HEADERS: ReadonlyMap<string, string> = new Map();

export interface LargeAnswer {
  readonly message: RequestMessage;
  readonly encoding: Encoding;
  /** Fields to encode, or encoded bytes. Bytes are never refused. */
  readonly body: LateFields | Uint8Array;
  /** The approximate size of its keys and values. */
  readonly weight: number;
  /** How many pairs `body` holds as objects. */
  readonly pairs: number;
  /** It is all that was kept of a write's answer, which may still be on its way whole. */
  readonly isTruncated?: boolean;
  /** Called if the answer cannot be sent; the caller sends a short one instead. */
  refuse(why: QuorateError): void;
  /** Called last, whether the answer was sent or not. */
  ended(): void;
}

export interface LargeAnswers {
  /**
   * Calls back asynchronously, unless it refuses because too much is queued. Answers to one message are sent in
   * sequence, because interleaved pieces would corrupt both. So are the largest answers over one connection.
   */
  send(answer: LargeAnswer): void;
}

/** The largest piece for this client. */
export function pieceBytes(message: RequestMessage, max_payload: number): number {
  const its_own = Math.max(MESSAGE_BYTES_MIN, Number(message.header(headerNames.maxPayload)) || Infinity);
  return Math.min(messageBytes(max_payload), its_own) - HEADER_BYTES;
}

/** The largest body that goes whole. A client that takes no pieces gets all that the server allows. */
export const wholeBytes = (message: RequestMessage, max_payload: number): number =>
  takesPieces(message) ? pieceBytes(message, max_payload) : max_payload - HEADER_BYTES;

export function answerTooLarge(message: RequestMessage, max_payload: number): QuorateError {
  if (takesPieces(message)) return errorOf('AnswerTooLarge');
  const cause = `the NATS server's max_payload is ${max_payload}; set ${headerNames.pieces}: yes to get it in pieces`;
  return new QuorateError(errors.AnswerTooLarge.code, errors.AnswerTooLarge.message, false, { cause });
}

export function createLargeAnswers(options: RequestHandlerOptions, sessions: Sessions): LargeAnswers {
  const turn = makeTurns(options.clock);
  const readers: Readers = new Map();
  /** The tail of each send queue: one per request message, and one per connection for the largest answers. */
  const last = new Map<RequestMessage | string, Promise<void>>();
  const held = new HeldMessages(options.request_memory_bytes_max, options.isMemoryScarce);

  const encode = async ({ message, encoding, body }: LargeAnswer, yieldTurn: TakeTurn): Promise<Encoded | null> => {
    const capacity = wholeBytes(message, options.maxPayload());
    const part_bytes = pieceBytes(message, options.maxPayload());
    if (body instanceof Uint8Array) return { parts: partsOf(body, part_bytes), bytes: body.length };
    const steps = encodeInSlices(body, encoding, part_bytes, takesPieces(message) ? limits.answer_bytes_max : capacity);
    for (;;) {
      await yieldTurn();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  };

  const send = async (answer: LargeAnswer): Promise<void> => {
    const { message } = answer;
    // Not connected: the client will retry.
    if (options.maxPayload() <= HEADER_BYTES) return;
    const yieldTurn = makeSlices(options.clock, turn);
    const encoded = await encode(answer, yieldTurn).catch((error: unknown) => {
      // The JSON would exceed the maximum string length.
      if (error instanceof RangeError) return null;
      throw error;
    });
    if (encoded === null) return answer.refuse(answerTooLarge(message, options.maxPayload()));
    const parts = takesPieces(message) ? encoded.parts : [concatBytes(encoded.parts)];
    const acks = trackAcknowledgements(options, sessions, message, parts, readers);
    for (const [index, bytes] of parts.entries()) {
      if (!(await acks.window.waitForCapacity(bytes.length))) break;
      await yieldTurn();
      const headers = parts.length === 1 ? NO_HEADERS : pieceHeaders(index + 1, parts.length, bytes);
      acks.window.markSent(bytes.length);
      if (!message.reply(bytes, headers, acks.session)) return acks.end();
    }
    acks.sent();
  };

  return {
    send: (answer) => {
      const { weight, pairs, body } = answer;
      const size = { pairs, bytes: weight };
      if (!held.fits(size, options.unsentBytes()) && !(body instanceof Uint8Array)) {
        answer.refuse(errorOf('RequestTooManyRequests'));
        return answer.ended();
      }
      const release = held.hold(size);
      const { message } = answer;
      // A client that waits too long retries; the second answer must neither slow down nor overtake the first.
      const isQueued = answer.isTruncated === true || weight + pairs * PAIR_BYTES > MESSAGE_BYTES_MAX;
      const queues = isQueued && message.inbox !== undefined ? [message, message.inbox] : [message];
      const before = Promise.all(queues.map((key) => last.get(key) ?? Promise.resolve()));
      const sent = before
        .then(() => send(answer))
        .catch((error: unknown) => answer.refuse(failure(options.handlers, error)))
        .finally(() => {
          release();
          for (const key of queues) if (last.get(key) === sent) last.delete(key);
          answer.ended();
        });
      for (const key of queues) last.set(key, sent);
    },
  };
}

interface Acknowledgements {
  readonly window: SendWindow;
  /** Where the reader acknowledges; undefined: it does not. */
  readonly session: string | undefined;
  /** All pieces were sent. */
  sent(): void;
  end(): void;
}

/** Opens a send window for these parts, and feeds it the client's acknowledgements. */
function trackAcknowledgements(
  options: RequestHandlerOptions,
  sessions: Sessions,
  message: RequestMessage,
  parts: readonly Uint8Array[],
  readers: Readers,
): Acknowledgements {
  const acknowledges = message.header(headerNames.acknowledges) === 'yes';
  const timeout_ms = timeout(message);
  const session = acknowledges ? openSession(options, sessions, message) : undefined;
  const name = message.inbox ?? session?.name ?? '';
  const window = new SendWindow(readers, name, options.clock, acknowledges, timeout_ms);
  let timer: unknown;
  const end = (): void => {
    options.clock.clearTimeout(timer);
    session?.end();
    window.end();
  };
  session?.begin({
    receive: (body) => {
      const number = acknowledgedNumber(body);
      window.acknowledge(parts.slice(0, number).reduce((sum, { length }) => sum + length, 0));
      if (number >= parts.length) end();
    },
    gone: end,
  });
  const sent = (): void => {
    if (session?.isOpen === true) timer = options.clock.setTimeout(end, timeout_ms);
    else end();
  };
  return { window, session: session?.name, sent, end };
}

/** 0 if the message is not an acknowledgement: any client can publish to the subject. */
function acknowledgedNumber(body: Uint8Array): number {
  try {
    const request = decodeWatchRequest(body);
    return request.type === 'acknowledge' ? request.number : 0;
  } catch (error) {
    if (error instanceof QuorateError) return 0;
    throw error;
  }
}
