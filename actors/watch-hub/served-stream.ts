/**
 * The server's end of a watch stream, at a node or a replica: watch ids, the outbox, numbering and flow control.
 *
 * Responses gather in the *outbox*, and `flush` sends them as numbered messages. The client acknowledges the numbers
 * that it has read. The *window* bounds the bytes that are in the outbox or not yet acknowledged.
 */
import { eventsNotEncoded } from '../../common/api/errors.js';
import { eventsBytes, grouped } from '../../common/api/sizes.js';
import type { Header } from '../../common/api/store-types.js';
import {
  assignId,
  NO_WATCH_ID,
  type WatchCreate,
  type WatchMessage,
  type WatchResponse,
  watchResponse,
} from '../../common/api/watch-types.js';
import { limits } from '../../common/limits.js';
import type { WatchStream } from '../../transport/ports/client-api.js';

export class ServedStream<Watcher = unknown> {
  readonly watchers = new Map<number, Watcher>();
  /** `nextId` is where the search for a free watch id begins. */
  readonly #ids = { watchers: this.watchers, nextId: 0 };
  /** The most bytes that may be unacknowledged or in the outbox. Beyond that, watchers are held back. */
  readonly #window_bytes: number;
  /** If the client sends no acknowledgements, the window empties at a fixed rate. */
  readonly #acknowledges: boolean;
  #outbox: WatchResponse[] = [];
  #outbox_bytes = 0;
  /** The number of the last message that was sent. A client treats a gap in the numbers as a lost message. */
  #number = 0;
  /** The messages that are sent and not acknowledged, oldest first. */
  readonly #inFlight: { readonly number: number; readonly bytes: number }[] = [];
  #in_flight_bytes = 0;
  #isBlocked = false;

  /** `window_bytes` is the client's wish. With 0, the client sends no acknowledgements, and gets the largest window. */
  constructor(
    readonly stream: WatchStream,
    window_bytes: number,
  ) {
    this.#window_bytes = Math.min(window_bytes || Infinity, limits.watch_window_bytes_max);
    this.#acknowledges = window_bytes > 0;
  }

  /* ---- watchers ---- */

  /** The id that the client has chosen, or the next free id if it has sent 0. */
  assignId(chosen: number): number {
    return assignId(this.#ids, chosen);
  }

  /** Why the stream cannot take this watcher, or null. */
  reasonToReject({ watch_id }: WatchCreate): string | null {
    const { watchers } = this;
    if (watch_id !== 0 && watchers.has(watch_id)) return 'mvcc: duplicate watch ID provided on the WatchStream';
    const most = limits.watchers_per_session_max;
    return watchers.size >= most
      ? `quorate: too many watchers on this stream (limit ${most}); open a new stream`
      : null;
  }

  /** The response to a rejected `create`. As in etcd, it has both `created` and `canceled`, and no watch id. */
  rejectionOf(create: WatchCreate, revision: number, why: Partial<WatchResponse>): WatchResponse {
    return watchResponse([NO_WATCH_ID], revision, { ...why, created: true, canceled: true, asked_id: create.watch_id });
  }

  /* ---- the window and the outbox ---- */

  get hasCapacity(): boolean {
    return this.#in_flight_bytes + this.#outbox_bytes < this.#window_bytes && this.#canSend;
  }

  /** Paused watchers resume only when half of the window is free, so that they do not pause again immediately. */
  get isHalfFree(): boolean {
    return this.#in_flight_bytes * 2 <= this.#window_bytes && this.#canSend;
  }

  get #canSend(): boolean {
    return !this.#isBlocked && !this.stream.isCongested;
  }

  /** The bytes that are sent and not acknowledged. */
  get in_flight_bytes(): number {
    return this.#in_flight_bytes;
  }

  get hasQueued(): boolean {
    return this.#outbox.length > 0;
  }

  get queuedEvents(): number {
    return this.#outbox.reduce((sum, { events }) => sum + events.length, 0);
  }

  /** A long message is being sent in chunks, and only heartbeats may overtake it. */
  get isBlocked(): boolean {
    return this.#isBlocked;
  }

  /** The client has read all messages up to this number. */
  acknowledge(number: number): void {
    let count = 0;
    for (const message of this.#inFlight) {
      if (message.number > number) break;
      this.#in_flight_bytes -= message.bytes;
      count++;
    }
    this.#inFlight.splice(0, count);
  }

  /** For a client that sends no acknowledgements, frees as much of the window as it could have read in this time. */
  assumeRead(elapsed_ms: number): void {
    if (this.#acknowledges) return;
    this.#in_flight_bytes = Math.max(0, this.#in_flight_bytes - (limits.watch_bytes_per_second * elapsed_ms) / 1_000);
  }

  /** Queues a response for the next `flush`. */
  enqueue(response: WatchResponse): void {
    this.#outbox.push(response);
    this.#outbox_bytes += eventsBytes(response.events);
  }

  /** Returns the next message, for the caller to send in chunks. The stream is blocked until `endLongMessage`. */
  beginLongMessage(header: Header, response: WatchResponse): WatchMessage {
    this.#isBlocked = true;
    return this.#nextMessage(header, [response]);
  }

  endLongMessage(bytes: number): void {
    this.#isBlocked = false;
    // Its chunks were paced, so they take no space in the window of a client that does not acknowledge.
    this.#noteSent(this.#acknowledges ? bytes : 0);
  }

  #nextMessage(header: Header, responses: readonly WatchResponse[]): WatchMessage {
    return { header, number: this.#number + 1, responses, heartbeat: null, ended: '' };
  }

  /** Counts the next message as sent. */
  #noteSent(bytes: number): void {
    this.#number++;
    this.#in_flight_bytes += bytes;
    if (this.#acknowledges) this.#inFlight.push({ number: this.#number, bytes });
  }

  /** Sends a heartbeat or the end of the stream. Neither counts against the window. Returns false if it is lost. */
  sendControl(header: Header, rest: Pick<WatchMessage, 'heartbeat' | 'ended'>): boolean {
    return this.stream.send({ header, number: this.#number, responses: [], ...rest }) > 0;
  }

  /**
   * Sends the outbox. Returns false if a message was lost: the stream must then end.
   * [safety] If a response cannot be encoded, its watchers are passed to `cancel`, and get no later response.
   */
  flush(header: Header, cancel: (watcher: Watcher, cancel_reason: string) => void): boolean {
    const canceledIds = new Set<number>();
    const send = (all: readonly WatchResponse[]): boolean => {
      const responses = canceledIds.size === 0 ? all : all.flatMap((response) => withoutIds(response, canceledIds));
      if (responses.length === 0) return true;
      try {
        const bytes = this.stream.send(this.#nextMessage(header, responses));
        this.#noteSent(bytes);
        return bytes > 0;
      } catch (error) {
        // Send the responses one by one, to find out which of them cannot be encoded.
        if (responses.length > 1) return responses.every((response) => send([response]));
        const [{ watch_ids, events }] = responses as [WatchResponse];
        for (const id of watch_ids) {
          canceledIds.add(id);
          const watcher = this.watchers.get(id);
          if (watcher !== undefined) cancel(watcher, eventsNotEncoded(error).message);
        }
        // A response without events may have no watcher for `cancel` to notify, so it counts as lost.
        return events.length > 0;
      }
    };
    const messages = grouped(this.#outbox, ({ events }) => eventsBytes(events), limits.watch_message_bytes);
    this.#outbox = [];
    this.#outbox_bytes = 0;
    return messages.every(send);
  }
}

/** The response without these watchers, or nothing if no watcher is left. */
function withoutIds(response: WatchResponse, ids: ReadonlySet<number>): readonly WatchResponse[] {
  const watch_ids = response.watch_ids.filter((id) => !ids.has(id));
  return watch_ids.length === 0 ? [] : [{ ...response, watch_ids }];
}

export const GAVE_WAY =
  'too many watch streams, and this one may be abandoned: acknowledge heartbeats to keep a stream';

/** A stream, and the user who opened it. The name is empty if it is not known. */
export interface OwnedStream {
  readonly stream: Pick<WatchStream, 'unconfirmed_heartbeats'>;
  readonly user: string;
}

/** Fewer candidates than this have not filled the member, so none of them is closed. */
const CANDIDATES_MIN = limits.watch_sessions_max / 16;

/**
 * At the limit of streams, chooses the stream to close for `newcomer`, if any. Only streams whose clients could have
 * left unnoticed are candidates. The user with the most candidates loses one, unless the newcomer's user holds as many
 * streams. A candidate may be healthy, so a flood of other streams must not displace it.
 */
export function streamToEnd<Owned extends OwnedStream>(all: Iterable<Owned>, newcomer: OwnedStream): Owned | undefined {
  const silenceOf = ({ stream }: OwnedStream): number => stream.unconfirmed_heartbeats ?? -1;
  const streams = [...all];
  const candidates = streams.filter((each) => silenceOf(each) >= 0);
  if (candidates.length < CANDIDATES_MIN) return undefined;
  const byUser = Map.groupBy(candidates, ({ user }) => user);
  const [most = []] = [...byUser.values()].sort((a, b) => b.length - a.length);
  const confirmed = streams.filter((each) => each.user === newcomer.user && silenceOf(each) < 0).length;
  if (most.length <= confirmed) return undefined;
  most.sort((a, b) => silenceOf(b) - silenceOf(a));
  // Without users, the longest silence may be that of another application's healthy watcher. The middle one most
  // likely belongs to the application that has filled the member.
  const isAnonymous = most[0]?.user === '';
  const chosen = most[isAnonymous ? Math.floor(most.length / 2) : 0] as Owned;
  const unconfirmed = silenceOf(newcomer) < 0 ? 0 : (byUser.get(newcomer.user)?.length ?? 0) + 1;
  if (most.length > confirmed + unconfirmed) return chosen;
  // Without users, applications cannot be told apart. So only a long-silent stream is closed, or live streams would
  // keep displacing each other.
  return isAnonymous && silenceOf(chosen) >= limits.watch_heartbeats_unanswered_max ? chosen : undefined;
}
