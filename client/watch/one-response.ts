/**
 * Ends the watchers of a stream if NATS passes on only one response for each request, so that no event could arrive.
 * connection/checks/one-response.ts names such set-ups. The sign is a first message that no second one follows.
 */
import { oneResponseError } from '../../common/api/one-response.js';
import { passesOneResponse } from '../../transport/wire/probe.js';
import { endAll } from './protocol.js';
import type { StreamState } from './stream-state.js';

/** A member sends a second message right behind the first. If none has come after this time, NATS is tested. */
const SECOND_MESSAGE_MS = 200;

/** Runs a few times a second while the stream is open, and tests each opening once at most. */
export async function checkSecondMessage(stream: StreamState, now_ms: number): Promise<void> {
  const { connection, link, unprovenSubject } = stream;
  const hasOnlyFirstMessage = unprovenSubject !== null && stream.session !== null;
  if (!hasOnlyFirstMessage || now_ms - stream.received_ms < SECOND_MESSAGE_MS) return;
  stream.unprovenSubject = null;
  const isLimited = await passesOneResponse(connection.link, unprovenSubject);
  if (!isLimited) return;
  connection.watchResponseLimit.noteFound(connection.clock.now_ms());
  // The stream may have moved to another member during the test.
  if (stream.link === link) rejectWatchers(stream);
}

export const rejectWatchers = (stream: StreamState): void => endAll(stream, oneResponseError('a watch'));
