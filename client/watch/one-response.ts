/** Ends the watchers of a stream of which NATS passes on only the first message. */
import { oneResponseError } from '../../common/api/one-response.js';
import { passesOneResponse } from '../../transport/wire/probe.js';
import { endAll } from './protocol.js';
import type { StreamState } from './stream-state.js';

/** A member sends a mark right behind the first message. */
const SECOND_MESSAGE_MS = 200;

/** Runs a few times a second while the stream is open, and tests each opening once at most. */
export async function checkSecondMessage(stream: StreamState, now_ms: number): Promise<void> {
  const { connection, link, unprovenSubject } = stream;
  if (unprovenSubject === null || stream.session === null || now_ms - stream.received_ms < SECOND_MESSAGE_MS) return;
  stream.unprovenSubject = null;
  if (!(await passesOneResponse(connection.link, unprovenSubject))) return;
  connection.watchResponseLimit.noteFound(connection.clock.now_ms());
  if (stream.link === link) rejectWatchers(stream);
}

export const rejectWatchers = (stream: StreamState): void => endAll(stream, oneResponseError('a watch'));
