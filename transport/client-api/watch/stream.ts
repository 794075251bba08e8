/**
 * Sends the messages of a watch stream, as replies to the request that opened it.
 * - Our own client reports what has arrived. Its messages wait in an outlet, which adapts to the link's speed.
 * - Any other client gets each message at once.
 * - A revision that is too large for one delivery is a *long response*. It leaves at a fixed rate, for every client.
 */
import type { QuorateError } from '../../../common/api/errors.js';
import type { WatchMessage } from '../../../common/api/watch-types.js';
import { concatBytes } from '../../../common/base/bytes.js';
import { sleep } from '../../../common/base/clock.js';
import { limits } from '../../../common/limits.js';
import type { LongResponse, WatchStream } from '../../ports/client-api.js';
import { type Encoding, headerNames } from '../../wire/codec.js';
import { partsOf, pieceHeaders } from '../../wire/piece-headers.js';
import { print } from '../../wire/values.js';
import { encodeWatchMessage, LongMessage } from '../../wire/watch-responses.js';
import { mayBeOurClient } from '../headers.js';
import { pieceBytes, wholeBytes } from '../large-responses.js';
import { replyError, sendBody } from '../responses.js';
import type { OpenSession } from '../sessions.js';
import type { RequestHandlerOptions, RequestMessage, SessionMessage } from '../types.js';
import type { Outlets } from './lanes.js';
import { WatchOutlet } from './outlet.js';

const NO_HEADERS: ReadonlyMap<string, string> = new Map();

interface StreamParts {
  readonly options: RequestHandlerOptions;
  readonly outlets: Outlets;
  readonly opening: RequestMessage;
  readonly session: OpenSession;
  readonly encoding: Encoding;
}

export class NatsWatchStream implements WatchStream {
  readonly mayBeOurClient: boolean;
  readonly #liveness: Liveness;
  /** Only for a client that returns marks, the small messages by which an outlet learns what has arrived. */
  readonly #outlet: WatchOutlet | undefined;

  constructor(private readonly parts: StreamParts) {
    const { opening, session, encoding } = parts;
    this.mayBeOurClient = mayBeOurClient(opening);
    this.#liveness = new Liveness(opening);
    const returnsMarks = opening.header(headerNames.marks) === 'yes' && opening.header(headerNames.pieces) === 'yes';
    if (returnsMarks)
      this.#outlet = new WatchOutlet({ ...parts, session: session.name, markBody: print({}, encoding) });
  }

  get isOpen(): boolean {
    return this.parts.session.isOpen;
  }

  /** Set only if the client may be behind an import between accounts, where NATS reports no missing subscriber. */
  get unconfirmed_heartbeats(): number | undefined {
    return this.parts.opening.mayGetOneResponse === true ? this.#liveness.unconfirmed : undefined;
  }

  get isCongested(): boolean {
    return this.parts.options.unsentBytes() > limits.watch_unsent_bytes_max || this.#outlet?.isFull === true;
  }

  send(message: WatchMessage): number {
    if (!this.isOpen) return 0;
    const ended = message.heartbeat === null ? null : this.#liveness.heartbeat();
    if (ended === null) return this.#encodeAndSend(message);
    this.#encodeAndSend({ ...message, heartbeat: null, ended });
    return 0;
  }

  beginResponse(): LongResponse {
    const long = new LongMessage(this.parts.encoding);
    return {
      add: (events) => {
        long.add(events);
        return long.bytes;
      },
      send: (message) => {
        this.#outlet?.flush();
        return this.#sendAtFixedRate(long.finish(message));
      },
    };
  }

  refuse(error: QuorateError): void {
    if (!this.isOpen) return;
    replyError(this.parts.opening, error, this.parts.encoding);
    this.parts.session.end();
  }

  close(): void {
    this.dropUnsent();
    this.parts.session.end();
  }

  dropUnsent(): void {
    this.#outlet?.close();
  }

  /** Returns false if the client's message is not a mark. */
  receiveMark(message: SessionMessage): boolean {
    const mark = message.header(headerNames.mark);
    if (this.#outlet === undefined || mark === '') return false;
    this.#outlet.markReturned(Number(mark));
    this.#liveness.noteAlive();
    return true;
  }

  noteRequest(): void {
    this.#liveness.noteAlive();
  }

  #encodeAndSend(message: WatchMessage): number {
    const body = encodeWatchMessage(message, this.parts.encoding);
    if (this.parts.options.unsentBytes() + body.length > limits.answers_unsent_bytes_max) return 0;
    const isSent = this.#transmit(body, message);
    return isSent ? body.length : 0;
  }

  /** Two messages skip the outlet: the first, which tells the client its session, and the one that ends the stream. */
  #transmit(body: Uint8Array, { number, heartbeat, ended }: WatchMessage): boolean {
    const { opening, options, session } = this.parts;
    const isLast = ended !== '';
    const isFirst = number === 1 && heartbeat === null && !isLast;
    if (this.#outlet !== undefined && !isFirst && !isLast) {
      return heartbeat === null ? this.#outlet.send(body) : this.#outlet.sendHeartbeat(body);
    }
    const isSent = sendBody(opening, body, NO_HEADERS, options.maxPayload(), session.name);
    if (isFirst) this.#outlet?.begin();
    return isSent;
  }

  /** Sends one message in pieces, slowly enough that the NATS server does not drop the client as a slow consumer. */
  async #sendAtFixedRate(encoded: readonly Uint8Array[]): Promise<number> {
    const { opening, options, session } = this.parts;
    const piece_bytes = pieceBytes(opening, options.maxPayload());
    if (piece_bytes <= 0) return 0;
    const bytes = encoded.reduce((sum, { length }) => sum + length, 0);
    const isWhole = bytes <= wholeBytes(opening, options.maxPayload());
    const pieces = isWhole ? [concatBytes(encoded)] : encoded.flatMap((part) => partsOf(part, piece_bytes));
    for (const [index, piece] of pieces.entries()) {
      const headers = isWhole ? NO_HEADERS : pieceHeaders(index + 1, pieces.length, piece);
      if (!session.isOpen || !opening.reply(piece, headers, session.name)) return 0;
      await sleep(options.clock, (1_000 * piece.length) / limits.watch_bytes_per_second);
    }
    return bytes;
  }
}

/**
 * Finds the watch streams of dead clients by their silence. NATS reports that an inbox has no subscriber only while no
 * wildcard subscription covers it.
 * Counts heartbeats rather than time, so a pause of this member does not make clients look dead.
 */
class Liveness {
  /** Only a client that is known to answer every heartbeat can time out. Others may stay silent indefinitely. */
  private readonly answers: boolean;
  private unanswered = 0;
  private hasSpoken = false;

  constructor(opening: RequestMessage) {
    this.answers = opening.header(headerNames.answersHeartbeats) === 'yes';
  }

  /** The heartbeats since the last message of a client that cannot time out, unless that message is recent. */
  get unconfirmed(): number | undefined {
    const isPresent = this.hasSpoken && this.unanswered <= limits.watch_heartbeats_unanswered_max;
    return this.answers || isPresent ? undefined : this.unanswered;
  }

  noteAlive(): void {
    this.unanswered = 0;
    this.hasSpoken = true;
  }

  /** Counts a heartbeat that is due. Returns why the stream ends instead, or null. */
  heartbeat(): string | null {
    this.unanswered++;
    if (!this.answers) return null;
    const most = limits.watch_heartbeats_unanswered_max;
    return this.unanswered > most ? `the client has not answered ${most} heartbeats` : null;
  }
}
