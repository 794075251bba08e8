/**
 * Sends a watch stream to our client no faster than the link carries it. The stream's own window protects the client's
 * memory, and is acknowledged too rarely to show anything about the link.
 *
 * So each chunk is followed by a **mark**: a message of number 0, whose reply subject is a session of its own. Released
 * clients take it for a second stream, and end that at once. This is the chunk's acknowledgement.
 *
 * Messages leave in order, so a heartbeat may have to wait. A message of number 0 then goes ahead of it on the stream's
 * session. To the client it is a duplicate, and a sign of life.
 */
import { CHUNK_BYTES_MIN, type Flight, FlowWindow } from '../../common/network/flow-window.js';
import { RoundTrip } from '../../common/network/round-trip.js';
import { limits } from '../../common/limits.js';
import { pack } from '../wire/msgpack-encode.js';
import { partsOf, pieceHeaders } from '../wire/piece-headers.js';
import { pieceBytes } from './large-responses.js';
import { type OpenSession, openSession, type Sessions } from './sessions.js';
import type { RequestHandlerOptions, RequestMessage } from './types.js';

const NO_HEADERS: ReadonlyMap<string, string> = new Map();
const BLANK = pack({ header: {}, number: 0 });
/** A client that has acknowledged no mark after so many heartbeats may lack the permission. It is not held back. */
const FIRST_MARK_HEARTBEATS = 3;
/** While marks return this quickly, nothing queues on the link, and rarer marks save CPU time. */
const QUICK = { round_trip_ms: 20, chunk_bytes_min: 8 * CHUNK_BYTES_MIN };

/** What waits in all outlets of a member. */
export interface OutletMemory {
  bytes: number;
}

export interface OutletParts {
  readonly options: Pick<RequestHandlerOptions, 'clock' | 'sessionName' | 'maxPayload'>;
  readonly sessions: Sessions;
  readonly memory: OutletMemory;
  readonly opening: RequestMessage;
  readonly session: string;
  /** The client has acknowledged a chunk. */
  progressed(): void;
}

interface Queued {
  readonly body: Uint8Array;
  /** Set for a piece. A message is cut when its turn comes, to fit the window of that moment. */
  readonly headers?: ReadonlyMap<string, string>;
}

interface Mark {
  readonly session: OpenSession;
  /** Only the last message is timed, because the earlier ones of the chunk may have left long before. */
  readonly last: Flight;
  readonly earlier: Flight;
}

export class WatchOutlet {
  readonly #roundTrip: RoundTrip;
  readonly #window: FlowWindow;
  #queue: Queued[] = [];
  #queued_bytes = 0;
  /** The unacknowledged marks, oldest first. */
  readonly #marks: Mark[] = [];
  #unmarked_bytes = 0;
  /** How many more heartbeats the first acknowledgement may take. */
  #patience = FIRST_MARK_HEARTBEATS;
  #hasGap = false;

  constructor(private readonly parts: OutletParts) {
    this.#roundTrip = new RoundTrip(parts.options.clock);
    this.#window = new FlowWindow(parts.options.clock, this.#roundTrip);
  }

  /** Further events should wait in the store. */
  get isFull(): boolean {
    if (this.#isMemoryFull) return this.#queued_bytes > 0 || !this.#window.isOpen;
    return this.#queued_bytes > 0 && this.#queued_bytes > this.#window.size_bytes + limits.watch_message_bytes;
  }

  /** Returns false once a message was lost. */
  send(body: Uint8Array): boolean {
    // The streams that hold the memory must not starve one that keeps up.
    const bypasses = this.#queue.length === 0 && this.#isMemoryFull && this.#window.isOpen;
    this.#queue.push({ body });
    this.#count(body.length);
    if (bypasses) this.flush();
    else this.#sendAllowed();
    return !this.#hasGap;
  }

  sendHeartbeat(body: Uint8Array): boolean {
    const { opening, session } = this.parts;
    const mark = this.#marks.at(-1);
    if (mark === undefined) this.#unmarked_bytes = 0;
    else if (this.#patience > 0) {
      this.#patience--;
      // The mark or its acknowledgement may be lost.
      opening.reply(BLANK, NO_HEADERS, mark.session.name);
    }
    const isSent = this.send(body);
    if (this.#queue.length > 0) opening.reply(BLANK, NO_HEADERS, session);
    return isSent;
  }

  /** Sends all that waits, whatever the window. */
  flush(): void {
    while (this.#queue.length > 0 && !this.#hasGap) this.#sendNext(false);
  }

  close(): void {
    this.#queue = [];
    this.#count(-this.#queued_bytes);
    for (const { session } of this.#marks.splice(0)) session.end();
  }

  get #isMemoryFull(): boolean {
    return this.parts.memory.bytes > limits.watch_unsent_bytes_max;
  }

  get #isQuick(): boolean {
    const { mean_ms } = this.#roundTrip;
    return mean_ms > 0 && mean_ms < QUICK.round_trip_ms;
  }

  #count(bytes: number): void {
    this.#queued_bytes += bytes;
    this.parts.memory.bytes += bytes;
  }

  #sendAllowed(): void {
    if (this.#patience === 0) return this.flush();
    while (this.#queue.length > 0 && !this.#hasGap && this.#window.isOpen) this.#sendNext(true);
  }

  #sendNext(fitsWindow: boolean): void {
    const { opening, options, session } = this.parts;
    const { body, headers } = this.#queue.shift() as Queued;
    const isLarge = fitsWindow && body.length > CHUNK_BYTES_MIN && body.length > this.#window.size_bytes / 2;
    const bytes_max = Math.min(
      pieceBytes(opening, options.maxPayload()),
      isLarge ? this.#window.chunk_bytes : Infinity,
    );
    // There is no size while NATS is not connected, and then the message is lost.
    if (headers === undefined && body.length > bytes_max && bytes_max > 0) return this.#cut(body, bytes_max);
    // A mark that waits behind nothing shows the round trip of the empty path.
    if (fitsWindow && !this.#isQuick && this.#marks.length === 0 && this.#queue.length > 0) this.#mark(0);
    this.#count(-body.length);
    this.#hasGap = !opening.reply(body, headers ?? NO_HEADERS, session);
    if (this.#patience > 0) this.#markIfDue(body.length);
  }

  #cut(body: Uint8Array, piece_bytes: number): void {
    const parts = partsOf(body, piece_bytes);
    const pieces = parts.map((part, index) => ({ body: part, headers: pieceHeaders(index + 1, parts.length, part) }));
    this.#queue = [...pieces, ...this.#queue];
  }

  #markIfDue(last_bytes: number): void {
    this.#unmarked_bytes += last_bytes;
    const bytes_min = this.#isQuick ? QUICK.chunk_bytes_min : CHUNK_BYTES_MIN;
    // Pieces keep their size while the window grows, and each should still get its mark.
    const isDue = this.#unmarked_bytes >= bytes_min && this.#unmarked_bytes >= this.#window.chunk_bytes / 2;
    if (isDue) this.#mark(last_bytes);
  }

  #mark(last_bytes: number): void {
    const { options, sessions, opening } = this.parts;
    const session = openSession(options, sessions, opening);
    const last = this.#window.sent(last_bytes);
    const mark = { session, last, earlier: this.#window.sent(this.#unmarked_bytes - last_bytes) };
    this.#unmarked_bytes = 0;
    this.#marks.push(mark);
    // The stream's own session learns that the client is gone.
    session.begin({ receive: () => this.#acknowledged(mark), gone: () => undefined });
    opening.reply(BLANK, NO_HEADERS, session.name);
  }

  #acknowledged(mark: Mark): void {
    this.#patience = Infinity;
    for (const each of this.#marks.splice(0, this.#marks.indexOf(mark) + 1)) {
      each.session.end();
      this.#window.release(each.earlier);
      if (each === mark) this.#window.acknowledged(each.last);
      else this.#window.release(each.last);
    }
    this.#sendAllowed();
    this.parts.progressed();
  }
}
