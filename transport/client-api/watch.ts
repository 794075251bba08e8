/** Opens watch streams, and decodes the requests that clients send on them. */
import { concatBytes } from '../../common/base/bytes.js';
import { errorOf, QuorateError } from '../../common/api/errors.js';
import type { WatchMessage } from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import { mayBeOurClient, originsIn, principalIn } from './headers.js';
import { pieceBytes, wholeBytes } from './large-responses.js';
import { partsOf, pieceHeaders } from '../wire/piece-headers.js';
import { replyError, sendBody } from './responses.js';
import type { RequestHandlerOptions, RequestMessage } from './types.js';
import { type OpenSession, openSession, type Sessions } from './sessions.js';
import { Liveness } from './watch/liveness.js';
import type { Outlets } from './watch/lanes.js';
import { WatchOutlet } from './watch/outlet.js';
import type { WatchStream } from '../ports/client-api.js';
import { decodeOpening, decodeWatchRequest } from '../wire/watch-requests.js';
import { encodeWatchMessage, LongMessage } from '../wire/watch-responses.js';
import { type Encoding, headerNames } from '../wire/codec.js';
import { print } from '../wire/values.js';

const NO_HEADERS: ReadonlyMap<string, string> = new Map();

const takesMarks = (message: RequestMessage): boolean =>
  message.header(headerNames.marks) === 'yes' && message.header(headerNames.pieces) === 'yes';

/** Handles `watch.create`. Throws if the request is invalid. */
export function openWatch(
  options: RequestHandlerOptions,
  sessions: Sessions,
  outlets: Outlets,
  message: RequestMessage,
): void {
  const { opening, token, encoding } = decodeOpening(message.body);
  const principal = principalIn(message, token);
  const create = { ...opening.create, origin: originsIn(message)(0) };
  const session = openSession(options, sessions, message);
  const liveness = new Liveness(message);
  const markReturned = (number: number): void => {
    outlet?.markReturned(number);
    liveness.noteAlive();
    // This frees nothing of the stream's window, but resumes the watchers that a full outlet has paused.
    listener.received({ type: 'acknowledge', number: 0 }, principal);
  };
  const outlet = takesMarks(message)
    ? new WatchOutlet({ options, outlets, opening: message, session: session.name, markBody: print({}, encoding) })
    : undefined;
  const stream = streamTo(options, message, { session, encoding, liveness, outlet });
  const listener = options.handlers.watching(stream, { ...opening, create }, principal);
  session.begin({
    receive: (body, later = message) => {
      try {
        if (body.length > options.request_bytes_max) throw errorOf('RequestTooLarge');
        const mark = outlet === undefined ? '' : later.header(headerNames.mark);
        if (mark !== '') return markReturned(Number(mark));
        const { token: own, ...request } = decodeWatchRequest(body);
        liveness.received(request);
        if (request.type === 'create') request.create = { ...request.create, origin: originsIn(later, message)(0) };
        if (request.type === 'cancel' && later.header(headerNames.paused) === 'yes') request.paused = true;
        // [safety] The first watcher's token is its own: one stream carries the watchers of many users.
        listener.received(request, principalIn(message, own));
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        stream.complain(error);
      }
    },
    gone: () => {
      outlet?.close();
      listener.gone();
    },
  });
}

interface StreamParts {
  readonly session: OpenSession;
  readonly encoding: Encoding;
  readonly liveness: Liveness;
  readonly outlet: WatchOutlet | undefined;
}

function streamTo(options: RequestHandlerOptions, message: RequestMessage, parts: StreamParts): WatchStream {
  const { session, encoding, liveness, outlet } = parts;
  const transmit = (body: Uint8Array, { number, heartbeat, ended }: WatchMessage): boolean => {
    // The client knows its stream only after the first message. The last one need not wait for its turn.
    const isFirst = number === 1 && heartbeat === null && ended === '';
    const isDirect = outlet === undefined || isFirst || ended !== '';
    if (!isDirect) return heartbeat === null ? outlet.send(body) : outlet.sendHeartbeat(body);
    const isSent = sendBody(message, body, NO_HEADERS, options.maxPayload(), session.name);
    if (isFirst) outlet?.begin();
    return isSent;
  };
  return {
    mayBeOurClient: mayBeOurClient(message),
    get isOpen() {
      return session.isOpen;
    },
    get isCongested() {
      return options.unsentBytes() > limits.watch_unsent_bytes_max || outlet?.isFull === true;
    },
    beginResponse: () => {
      const long = new LongMessage(encoding);
      return {
        add: (events) => {
          long.add(events);
          return long.bytes;
        },
        send: (response) => {
          outlet?.flush();
          return sendPaced(options, message, session, long.finish(response));
        },
      };
    },
    send: (response) => {
      if (!session.isOpen) return 0;
      const ended = response.heartbeat === null ? null : liveness.heartbeat();
      const actual = ended === null ? response : { ...response, heartbeat: null, ended };
      const body = encodeWatchMessage(actual, encoding);
      if (options.unsentBytes() + body.length > limits.answers_unsent_bytes_max) return 0;
      const sent = transmit(body, actual);
      return sent && ended === null ? body.length : 0;
    },
    refuse: (error) => {
      if (!session.isOpen) return;
      replyError(message, error, encoding);
      session.end();
    },
    complain: (error) => replyError(message, error, encoding),
    close: () => {
      outlet?.close();
      session.end();
    },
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
