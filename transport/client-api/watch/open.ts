/** Opens a watch stream, and passes the client's later requests on it to the watch hub. */
import { errorOf, QuorateError } from '../../../common/api/errors.js';
import type { Principal } from '../../../common/api/principal.js';
import type { WatchRequest } from '../../../common/api/watch-types.js';
import { originsIn, principalIn } from '../headers.js';
import { replyError } from '../responses.js';
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from '../types.js';
import { openSession, type Sessions } from '../sessions.js';
import type { Outlets } from './lanes.js';
import { NatsWatchStream } from './stream.js';
import { decodeOpening, decodeWatchRequest, namesWatchRequest } from '../../wire/watch-requests.js';
import { encodingOf, headerNames } from '../../wire/codec.js';

/** Acknowledges no message, but lets the hub resume the watchers that it paused while the stream was congested. */
const RESUME: WatchRequest = { type: 'acknowledge', number: 0 };

const OPENING_BRACE = 0x7b;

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
  const stream = new NatsWatchStream({ options, outlets, opening: message, session, encoding });
  const listener = options.handlers.watching(stream, { ...opening, create }, principal);
  session.begin({
    receive: (body, later = message) => {
      const isTooLarge = body.length > options.request_bytes_max;
      try {
        if (isTooLarge) throw errorOf('RequestTooLarge');
        const isMark = stream.receiveMark(later);
        if (isMark) return listener.received(RESUME, principal);
        const { request, sender } = decodeLater(body, later, message);
        stream.noteRequest();
        listener.received(request, sender);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        // The stream continues after a malformed request.
        if (isTooLarge || !isConfirmation(body, stream.mayBeOurClient)) replyError(message, error, encoding);
      }
    },
    gone: () => {
      stream.dropUnsent();
      listener.gone();
    },
  });
}

/**
 * Whether a malformed message comes from another subscriber of the client's inbox. No error is sent then: our client
 * would end its stream. A plain NATS client gets an error for each JSON object, since it may have mistyped a request.
 */
function isConfirmation(body: Uint8Array, isOurClient: boolean): boolean {
  if (isOurClient) return !namesWatchRequest(body);
  return encodingOf(body) === 'json' && body[0] !== OPENING_BRACE;
}

/** Decodes a request on an open stream, and adds what its headers say. */
function decodeLater(
  body: Uint8Array,
  later: SessionMessage,
  opening: RequestMessage,
): { readonly request: WatchRequest; readonly sender: Principal } {
  const { token, ...request } = decodeWatchRequest(body);
  if (request.type === 'create') request.create = { ...request.create, origin: originsIn(later, opening)(0) };
  if (request.type === 'cancel' && later.header(headerNames.paused) === 'yes') request.paused = true;
  // [safety] The first watcher's token is not reused for later watchers: one stream carries the watchers of many users.
  return { request, sender: principalIn(opening, token) };
}
