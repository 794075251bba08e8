/** A client's watch stream: its watchers, its outbox and its flow-control window. */
import type { Header } from '../../common/api/store-types.js';
import { limits } from '../../common/limits.js';
import type { KeyRange, WatchCreate, WatchMessage, WatchRequest, WatchResponse } from '../../common/api/watch-types.js';
import type { Watcher } from '../../machines/watchers.js';
import { eventsBytes, grouped } from '../../common/api/sizes.js';
import type { Principal } from '../../common/api/principal.js';
import type { LongResponse, WatchStream } from '../../transport/ports/client-api.js';
import type { Origin } from '../../common/api/origin.js';

/** Watchers of one session with the same ranges and options. They share responses. */
export interface Bundle {
  readonly session: Session;
  readonly name: string;
  /** Normalized. */
  readonly ranges: readonly KeyRange[];
  readonly create: WatchCreate;
  readonly watchers: Set<WatcherRecord>;
}

/** The changes of a revision from `from` on, and before `to`. */
export interface Span {
  readonly revision: number;
  readonly from: number;
  to: number;
}

export interface WatcherRecord {
  readonly id: number;
  readonly principal: Principal;
  readonly origin: Origin | undefined;
  readonly bundle: Bundle;
  state: Watcher;
  /** The part of the initial state that is still to be sent. */
  initial: { readonly revision: number; after: Uint8Array } | null;
  /** A catch-up read or a transfer is in progress. */
  reading: boolean;
  /** Where its events lie in the last large revision that it fell behind at. */
  span: Span | null;
  /** When it was last sent a response. */
  responded_ms: number;
}

/** Watchers of a bundle that read from the store together. */
export interface Group {
  readonly bundle: Bundle;
  /** The revision that they go on from. */
  readonly next: number;
  watchers: readonly WatcherRecord[];
}

/** A large revision on its way to a group (transfers.ts). */
export interface Transfer extends Group {
  /** The changes that are not read yet. */
  rest: Span;
  phase: 'queued' | 'idle' | 'reading' | 'sending';
  /** Whether a part had events for the group. */
  hasEvents: boolean;
  /** The events so far, for watchers that take no fragments. */
  whole: LongResponse | null;
}

export interface Session {
  readonly stream: WatchStream;
  readonly window_bytes: number;
  /** If the client sends no acknowledgements, the window empties at a fixed rate. */
  readonly acknowledges: boolean;
  readonly watchers: Map<number, WatcherRecord>;
  readonly bundles: Map<string, Bundle>;
  /** Watchers that the window holds back. */
  readonly lagging: Set<WatcherRecord>;
  /** Watchers with `progress_notify`. */
  readonly notified: Set<WatcherRecord>;
  outbox: WatchResponse[];
  outbox_bytes: number;
  number: number;
  /** Sent and not acknowledged, oldest first. */
  inFlight: { readonly number: number; readonly bytes: number }[];
  in_flight_bytes: number;
  /** One of its watchers is being sent a large revision. */
  transferring: boolean;
  /** A long message is on its way in pieces, and only heartbeats may pass it. */
  blocked: boolean;
  nextId: number;
  beat_ms: number;
  progressRequested: boolean;
  /** Requests queued, in order, from a `create` on that waits for the state to reach its index. */
  waiting: { readonly request: WatchRequest; readonly principal: Principal; readonly index: number }[];
  ended: boolean;
}

export const newSession = (stream: WatchStream, window_bytes: number, now_ms: number): Session => ({
  stream,
  window_bytes: Math.min(window_bytes || Infinity, limits.watch_window_bytes_max),
  acknowledges: window_bytes > 0,
  watchers: new Map(),
  bundles: new Map(),
  lagging: new Set(),
  notified: new Set(),
  outbox: [],
  outbox_bytes: 0,
  number: 0,
  inFlight: [],
  in_flight_bytes: 0,
  transferring: false,
  blocked: false,
  nextId: 0,
  beat_ms: now_ms,
  progressRequested: false,
  waiting: [],
  ended: false,
});

const canSend = ({ blocked, stream }: Session): boolean => !blocked && !stream.isCongested;

export const hasCapacity = (session: Session): boolean =>
  session.in_flight_bytes + session.outbox_bytes < session.window_bytes && canSend(session);

/** Half of the window is free: enough to be worth going on. */
export const isHalfFree = (session: Session): boolean =>
  session.in_flight_bytes * 2 <= session.window_bytes && canSend(session);

export function acknowledge(session: Session, number: number): void {
  let count = 0;
  for (const message of session.inFlight) {
    if (message.number > number) break;
    session.in_flight_bytes -= message.bytes;
    count++;
  }
  session.inFlight.splice(0, count);
}

/** Takes for read what a client that does not acknowledge can have read in this time. */
export function assumeRead(session: Session, elapsed_ms: number): void {
  if (session.acknowledges) return;
  session.in_flight_bytes = Math.max(0, session.in_flight_bytes - (limits.watch_bytes_per_second * elapsed_ms) / 1_000);
}

/** Queues a response for the next `flushOrEnd`. */
export function enqueue(session: Session, response: WatchResponse): void {
  session.outbox.push(response);
  session.outbox_bytes += eventsBytes(response.events);
}

/** Empties the outbox into the responses of each message. */
export function takeOutbox(session: Session): readonly (readonly WatchResponse[])[] {
  const messages = grouped(session.outbox, ({ events }) => eventsBytes(events), limits.watch_message_bytes);
  session.outbox = [];
  session.outbox_bytes = 0;
  return messages;
}

export const nextMessage = (session: Session, header: Header, responses: readonly WatchResponse[]): WatchMessage => ({
  header,
  number: session.number + 1,
  responses,
  heartbeat: null,
  ended: '',
});

/** Counts the next message as sent. */
export function noteSent(session: Session, bytes: number): void {
  session.number++;
  session.in_flight_bytes += bytes;
  if (session.acknowledges) session.inFlight.push({ number: session.number, bytes });
}

/** Sends a heartbeat or the end of the stream. Neither counts against the window. */
export const sendControl = (
  session: Session,
  header: Header,
  rest: Pick<WatchMessage, 'heartbeat' | 'ended'>,
): boolean => session.stream.send({ header, number: session.number, responses: [], ...rest }) > 0;

/** Splits a large response, if the watcher accepts fragments. */
export function fragmented(create: WatchCreate, response: WatchResponse): readonly WatchResponse[] {
  if (!create.fragment || eventsBytes(response.events) <= limits.watch_fragment_bytes) return [response];
  const parts = grouped(response.events, (event) => eventsBytes([event]), limits.watch_fragment_bytes);
  return parts.map((events, n) => ({ ...response, events, fragment: response.fragment || n < parts.length - 1 }));
}
