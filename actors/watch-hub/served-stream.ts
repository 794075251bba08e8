/**
 * The server's end of a watch stream, at a node or a replica: watch ids, the outbox, numbering and flow control.
 *
 * Responses gather in the *outbox*, and `flush` sends them as numbered messages. The client acknowledges the numbers
 * that it has read. The *window* bounds the bytes that are in the outbox or not yet acknowledged.
 */
import { eventsNotEncoded, NO_MEMORY_FOR_WATCHER } from '../../common/api/errors.js';
import { eventsBytes, grouped } from '../../common/api/sizes.js';
import type { Header } from '../../common/api/store-types.js';
import {
  NO_WATCH_ID,
  type WatchCreate,
  type WatchMessage,
  type WatchResponse,
  watchResponse,
} from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import type { WatchStream } from '../../transport/ports/client-api.js';

export interface ServedStream<Watcher = unknown> {
  readonly stream: WatchStream;
  /** The most bytes that may be unacknowledged or in the outbox. Beyond that, watchers are held back. */
  readonly window_bytes: number;
  /** If the client sends no acknowledgements, the window empties at a fixed rate. */
  readonly acknowledges: boolean;
  readonly watchers: Map<number, Watcher>;
  outbox: WatchResponse[];
  outbox_bytes: number;
  /** The number of the last message that was sent. A client treats a gap in the numbers as a lost message. */
  number: number;
  /** The messages that are sent and not acknowledged, oldest first. */
  inFlight: { readonly number: number; readonly bytes: number }[];
  in_flight_bytes: number;
  /** A long message is being sent in chunks, and only heartbeats may overtake it. */
  blocked: boolean;
  /** Where the search for a free watch id begins. */
  nextId: number;
}

/** `window_bytes` is the client's wish. With 0, the client sends no acknowledgements, and gets the largest window. */
export const newServedStream = <Watcher>(stream: WatchStream, window_bytes: number): ServedStream<Watcher> => ({
  stream,
  window_bytes: Math.min(window_bytes || Infinity, limits.watch_window_bytes_max),
  acknowledges: window_bytes > 0,
  watchers: new Map(),
  outbox: [],
  outbox_bytes: 0,
  number: 0,
  inFlight: [],
  in_flight_bytes: 0,
  blocked: false,
  nextId: 0,
});

/* ---- watchers -------------------------------------------------------------------------------------------------- */

/** Why the stream cannot take this watcher, or null. */
export function rejectionByStream({ watchers }: ServedStream, { watch_id }: WatchCreate): string | null {
  if (watch_id !== 0 && watchers.has(watch_id)) return 'mvcc: duplicate watch ID provided on the WatchStream';
  const most = limits.watchers_per_session_max;
  return watchers.size >= most ? `quorate: too many watchers on this stream (limit ${most}); open a new stream` : null;
}

/** The response to a rejected `create`. As in etcd, it normally has both `created` and `canceled`, and no watch id. */
export function rejectionOf(
  { stream }: ServedStream,
  create: WatchCreate,
  revision: number,
  why: Partial<WatchResponse>,
): WatchResponse {
  const rejection = { ...why, canceled: true, asked_id: create.watch_id };
  // Clients up to 0.4.0 end a watcher if its rejection has `created`. Without it, they time out and try elsewhere.
  const isOurClientResuming = stream.mayBeOurClient === true && isResumed(create);
  const shouldTryElsewhere = why.cancel_reason === NO_MEMORY_FOR_WATCHER && isOurClientResuming;
  if (shouldTryElsewhere) return watchResponse([create.watch_id], revision, rejection);
  return watchResponse([NO_WATCH_ID], revision, { ...rejection, created: true });
}

/** Every version of our client resumes a watcher with such a request. It sends `after_index` only for a new one. */
const isResumed = ({ watch_id, fragment, start_revision, after_index }: WatchCreate): boolean =>
  watch_id > 0 && fragment && start_revision > 0 && after_index === 0;

/* ---- the window and the outbox --------------------------------------------------------------------------------- */

const canSend = ({ blocked, stream }: ServedStream): boolean => !blocked && !stream.isCongested;

export const hasCapacity = (served: ServedStream): boolean =>
  served.in_flight_bytes + served.outbox_bytes < served.window_bytes && canSend(served);

/** Paused watchers resume only when half of the window is free, so that they do not pause again immediately. */
export const isHalfFree = (served: ServedStream): boolean =>
  served.in_flight_bytes * 2 <= served.window_bytes && canSend(served);

/** The client has read all messages up to this number. */
export function acknowledge(served: ServedStream, number: number): void {
  let count = 0;
  for (const message of served.inFlight) {
    if (message.number > number) break;
    served.in_flight_bytes -= message.bytes;
    count++;
  }
  served.inFlight.splice(0, count);
}

/** For a client that sends no acknowledgements, frees as much of the window as it could have read in this time. */
export function assumeRead(served: ServedStream, elapsed_ms: number): void {
  if (served.acknowledges) return;
  served.in_flight_bytes = Math.max(0, served.in_flight_bytes - (limits.watch_bytes_per_second * elapsed_ms) / 1_000);
}

/** Queues a response for the next `flush`. */
export function enqueue(served: ServedStream, response: WatchResponse): void {
  served.outbox.push(response);
  served.outbox_bytes += eventsBytes(response.events);
}

export const nextMessage = (
  served: ServedStream,
  header: Header,
  responses: readonly WatchResponse[],
): WatchMessage => ({
  header,
  number: served.number + 1,
  responses,
  heartbeat: null,
  ended: '',
});

/** Counts the next message as sent. */
export function noteSent(served: ServedStream, bytes: number): void {
  served.number++;
  served.in_flight_bytes += bytes;
  if (served.acknowledges) served.inFlight.push({ number: served.number, bytes });
}

/** Sends a heartbeat or the end of the stream. Neither counts against the window. Returns false if it is lost. */
export const sendControl = (
  served: ServedStream,
  header: Header,
  rest: Pick<WatchMessage, 'heartbeat' | 'ended'>,
): boolean => served.stream.send({ header, number: served.number, responses: [], ...rest }) > 0;

/**
 * Sends the outbox. Returns false if a message was lost: the stream must then end.
 * [safety] If a response cannot be encoded, its watchers are passed to `cancel`, and get no later response.
 */
export function flush<Watcher>(
  served: ServedStream<Watcher>,
  header: Header,
  cancel: (watcher: Watcher, cancel_reason: string) => void,
): boolean {
  const canceledIds = new Set<number>();
  const send = (all: readonly WatchResponse[]): boolean => {
    const responses = canceledIds.size === 0 ? all : all.flatMap((response) => withoutIds(response, canceledIds));
    if (responses.length === 0) return true;
    try {
      const bytes = served.stream.send(nextMessage(served, header, responses));
      noteSent(served, bytes);
      return bytes > 0;
    } catch (error) {
      // The responses are sent one by one, to find the one that cannot be encoded.
      if (responses.length > 1) return responses.every((response) => send([response]));
      const [{ watch_ids, events }] = responses as [WatchResponse];
      for (const id of watch_ids) {
        canceledIds.add(id);
        const watcher = served.watchers.get(id);
        if (watcher !== undefined) cancel(watcher, eventsNotEncoded(error).message);
      }
      // A response without events may have no watcher for `cancel` to notify, so it counts as lost.
      return events.length > 0;
    }
  };
  const messages = grouped(served.outbox, ({ events }) => eventsBytes(events), limits.watch_message_bytes);
  served.outbox = [];
  served.outbox_bytes = 0;
  return messages.every(send);
}

/** The response for its other watchers, or nothing if none is left. */
function withoutIds(response: WatchResponse, ids: ReadonlySet<number>): readonly WatchResponse[] {
  const watch_ids = response.watch_ids.filter((id) => !ids.has(id));
  return watch_ids.length === 0 ? [] : [{ ...response, watch_ids }];
}
