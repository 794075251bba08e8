/** Opens watch streams, and decodes the requests that clients send on them. */
import { concatBytes } from '../../common/base/bytes.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import { mayBeOurClient, originsIn, principalIn } from './headers.js';
import { pieceBytes, wholeBytes } from './large-responses.js';
import { partsOf, pieceHeaders } from '../wire/piece-headers.js';
import { replyError, sendBody } from './responses.js';
import type { RequestHandlerOptions, RequestMessage } from './types.js';
import { type OpenSession, openSession, type Sessions } from './sessions.js';
import { Liveness } from './watch-liveness.js';
import type { WatchStream } from '../ports/client-api.js';
import { decodeOpening, decodeWatchRequest } from '../wire/watch-requests.js';
import { encodeWatchMessage, LongMessage } from '../wire/watch-responses.js';
import type { Encoding } from '../wire/codec.js';

const NO_HEADERS: ReadonlyMap<string, string> = new Map();

/** Handles `watch.create`. Throws if the request is invalid. */
export function openWatch(options: RequestHandlerOptions, sessions: Sessions, message: RequestMessage): void {
  const { opening, token, encoding } = decodeOpening(message.body);
  const principal = principalIn(message, token);
  const create = { ...opening.create, origin: originsIn(message)(0) };
  const session = openSession(options, sessions, message);
  const liveness = new Liveness(message);
  const stream = streamTo(options, message, session, encoding, liveness);
  const listener = options.handlers.watching(stream, { ...opening, create }, principal);
  session.begin({
    receive: (body, later = message) => {
      try {
        if (body.length > options.request_bytes_max) throw errorOf('RequestTooLarge');
        const { token: own, ...request } = decodeWatchRequest(body);
        liveness.received(request);
        if (request.type === 'create') request.create = { ...request.create, origin: originsIn(later, message)(0) };
        // [safety] The first watcher's token is its own: one stream carries the watchers of many users.
        listener.received(request, principalIn(message, own));
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        stream.complain(error);
      }
    },
    gone: () => listener.gone(),
  });
}

function streamTo(
  options: RequestHandlerOptions,
  message: RequestMessage,
  session: OpenSession,
  encoding: Encoding,
  liveness: Liveness,
): WatchStream {
  return {
    mayBeOurClient: mayBeOurClient(message),
    get isOpen() {
      return session.isOpen;
    },
    get isCongested() {
      return options.unsentBytes() > limits.watch_unsent_bytes_max;
    },
    beginResponse: () => {
      const long = new LongMessage(encoding);
      return {
        add: (events) => {
          long.add(events);
          return long.bytes;
        },
        send: (response) => sendPaced(options, message, session, long.finish(response)),
      };
    },
    send: (response) => {
      if (!session.isOpen) return 0;
      const ended = response.heartbeat === null ? null : liveness.heartbeat();
      const body = encodeWatchMessage(ended === null ? response : { ...response, heartbeat: null, ended }, encoding);
      if (options.unsentBytes() + body.length > limits.answers_unsent_bytes_max) return 0;
      const sent = sendBody(message, body, NO_HEADERS, options.maxPayload(), session.name);
      return sent && ended === null ? body.length : 0;
    },
    refuse: (error) => {
      if (!session.isOpen) return;
      replyError(message, error, encoding);
      session.end();
    },
    complain: (error) => replyError(message, error, encoding),
    close: () => session.end(),
  };
}

/** Sends one message in pieces, slowly enough that the NATS server does not cut off its reader. */
async function sendPaced(
  options: RequestHandlerOptions,
  message: RequestMessage,
  session: OpenSession,
  parts: readonly Uint8Array[],
): Promise<number> {
  const { clock } = options;
  const piece_bytes = pieceBytes(message, options.maxPayload());
  if (piece_bytes <= 0) return 0;
  const bytes = parts.reduce((sum, { length }) => sum + length, 0);
  const isWhole = bytes <= wholeBytes(message, options.maxPayload());
  const pieces = isWhole ? [concatBytes(parts)] : parts.flatMap((part) => partsOf(part, piece_bytes));
  for (const [index, piece] of pieces.entries()) {
    const headers = isWhole ? NO_HEADERS : pieceHeaders(index + 1, pieces.length, piece);
    if (!session.isOpen || !message.reply(piece, headers, session.name)) return 0;
    const rest_ms = (1_000 * piece.length) / limits.watch_bytes_per_second;
    await new Promise<void>((resolve) => clock.setTimeout(resolve, rest_ms));
  }
  return bytes;
}
