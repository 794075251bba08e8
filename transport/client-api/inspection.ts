/** Handles requests that start an inspection, or a drill on members that allow drills. */
import type { Drill } from '../../common/api/inspection.js';
import { limits } from '../../common/limits.js';
import type { RequestHandlerOptions, RequestMessage } from './types.js';
import { failure } from './failure.js';
import { principalIn } from './headers.js';
import { replyError } from './responses.js';
import { openSession, type Sessions } from './sessions.js';
import type { InspectionStream } from '../ports/client-api.js';
import { createFrameWriter, decodeDrill, decodeInspection } from '../wire/inspection.js';
import { encodingOf, messageBytes, NO_HEADERS } from '../wire/codec.js';
import { print } from '../wire/values.js';

/** Space for a message's head beside the events in it. */
const HEAD_BYTES = 4096;

/** Handles `inspect.start`. Throws if the request is invalid. */
export function openInspection(options: RequestHandlerOptions, sessions: Sessions, message: RequestMessage): void {
  const request = decodeInspection(message.body);
  const session = openSession(options, sessions, message);
  const write = createFrameWriter();
  const stream: InspectionStream = {
    send: (frame) => {
      if (!session.isOpen) return false;
      const bodies = write(frame, messageBytes(options.maxPayload()) - HEAD_BYTES);
      const bytes = bodies.reduce((sum, { length }) => sum + length, 0);
      // A dropped frame shows as a gap in the frame numbers.
      if (options.unsentBytes() + bytes > limits.inspection_unsent_bytes_max) return false;
      return bodies.every((body) => message.reply(body, NO_HEADERS, session.name));
    },
    close: () => session.end(),
  };
  const listener = options.handlers.inspecting(stream, request, principalIn(message));
  session.begin({
    // The stream takes no requests. Any message here is another subscriber's confirmation of a frame.
    receive: () => undefined,
    gone: () => {
      session.end();
      listener.gone();
    },
  });
}

/** Handles `drill.…`. Throws if the request is invalid. */
export function runDrill({ handlers }: RequestHandlerOptions, message: RequestMessage, drill: Drill): void {
  const { for_ms, member } = decodeDrill(drill, message.body);
  const encoding = encodingOf(message.body);
  handlers.drill(drill, for_ms, principalIn(message), member).then(
    (outcome) => void message.reply(print({ said: outcome }, encoding), NO_HEADERS),
    (error: unknown) => replyError(message, failure(handlers, error), encoding),
  );
}
