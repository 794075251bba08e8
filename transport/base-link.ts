/**
 * A *link* is how a client sends requests and gets their answers, over NATS or in memory. This class has what both
 * kinds share: the open requests, their timeouts, and the joining of answers that come in pieces. Each request has a
 * *token*, which comes back with its answers. A *stream* is a request that gets answers until it is closed.
 */
import type { Clock } from '../common/base/clock.js';
import { TransientMap } from '../common/base/transient-map.js';
import { type ClientLink, LinkError, type LinkMessage, type LinkStream, type StreamHandlers } from './ports/link.js';
import { headerNames } from './wire/codec.js';
import { type Expected, expectedOf, isExpected, isExpectedEmpty } from './wire/foreign-replies.js';
import { acknowledgingStream } from './wire/jetstream-ack.js';
import { isRepeat, wholeOf } from './wire/piece-headers.js';
import type { Assembly } from './wire/pieces.js';

const STREAMS_MAX = 8;

/** A request or stream that still expects answers. */
interface PendingAnswer {
  readonly subject: string;
  readonly body: Uint8Array;
  /** Undefined for a stream, which has no timeout. */
  readonly timer: unknown;
  /** The request promised to acknowledge large answers. */
  readonly acknowledges: boolean;
  readonly expected: Expected;
  assembly: Assembly | undefined;
  /** The serial number of the latest piece. */
  serial?: string;
  readonly onPart?: (() => void) | undefined;
  onAnswer(message: LinkMessage): 'more' | 'done';
  resolve(): void;
  reject(error: unknown): void;
}

export abstract class BaseLink implements ClientLink {
  private readonly waiting = new TransientMap<string, PendingAnswer>();
  private last_token = 0;
  readonly streams = new Set<string>();

  constructor(protected readonly clock: Clock) {}

  abstract readonly max_payload: number;
  abstract readonly connected: boolean;
  abstract publish(subject: string, body: Uint8Array, headers?: ReadonlyMap<string, string>): boolean;
  abstract close(): Promise<void>;
  /** Sends a request whose answers are passed to `receive` with its token. Returns why it was not sent. */
  protected abstract send(token: string, request: LinkMessage): LinkError | undefined;
  protected abstract acknowledge(reply: string, received: LinkMessage): void;
  protected abstract offlineError(): LinkError;

  async request(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    timeout_ms: number,
  ): Promise<LinkMessage> {
    let answer: LinkMessage | undefined;
    await this.requestMany(subject, body, headers, timeout_ms, (message) => {
      answer = message;
      return 'done';
    });
    if (answer === undefined) throw new LinkError('timeout', `no answer from ${subject}`);
    return answer;
  }

  requestMany(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    timeout_ms: number,
    onAnswer: (message: LinkMessage) => 'more' | 'done',
    onPart?: () => void,
  ): Promise<void> {
    return new Promise((resolve, reject) => {
      if (!this.connected) return reject(this.offlineError());
      const token = this.nextToken();
      const late = () =>
        this.end(token)?.reject(new LinkError('timeout', `no answer from ${subject} in ${timeout_ms} ms`));
      const timer = this.clock.setTimeout(late, timeout_ms);
      const acknowledges = headers.get(headerNames.acknowledges) === 'yes';
      const expected = expectedOf(subject, body, headers);
      this.waiting.set(token, {
        subject,
        body,
        timer,
        acknowledges,
        expected,
        assembly: undefined,
        onAnswer,
        onPart,
        resolve,
        reject,
      });
      const error = this.send(token, { subject, body, headers });
      if (error !== undefined) this.end(token)?.reject(error);
    });
  }

  stream(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    handlers: StreamHandlers,
  ): LinkStream {
    const token = this.nextToken();
    this.waiting.set(token, {
      subject,
      body,
      timer: undefined,
      acknowledges: false,
      expected: expectedOf(subject, body, headers),
      assembly: undefined,
      onAnswer: (message) => {
        handlers.message(message);
        return 'more';
      },
      resolve: () => undefined,
      reject: (error) => handlers.ended(error as LinkError),
    });
    const error = this.connected ? this.send(token, { subject, body, headers }) : this.offlineError();
    if (error !== undefined) this.clock.soon(() => this.end(token)?.reject(error));
    return { close: () => void this.end(token) };
  }

  /**
   * Handles an answer, or a piece of one. Returns false if the request has already ended. Other subscribers to the
   * request's subject may reply too, such as a JetStream stream with its acknowledgement. Their replies are ignored.
   */
  protected receive(token: string, read: (subject: string) => LinkMessage): boolean {
    const waiting = this.waiting.get(token);
    if (waiting === undefined) return false;
    const received = read(waiting.subject);
    const stream = received.headers.has(headerNames.piece) ? undefined : acknowledgingStream(received.body);
    if (stream !== undefined && this.streams.size < STREAMS_MAX) this.streams.add(stream);
    const isOurs =
      received.body.length === 0
        ? isExpectedEmpty(waiting.expected, received)
        : isExpected(waiting.expected, waiting.body, received);
    if (stream !== undefined || !isOurs) return true;
    const serial = received.headers.get(headerNames.pieceSerial);
    if (serial !== undefined) {
      if (isRepeat(serial, waiting.serial ?? '')) return true;
      waiting.serial = serial;
    }
    if (received.reply && waiting.acknowledges) this.acknowledge(received.reply, received);
    const { whole, assembly } = wholeOf(received, waiting.assembly);
    waiting.assembly = assembly;
    if (whole === undefined) waiting.onPart?.();
    else if (waiting.onAnswer(whole) === 'done') this.end(token)?.resolve();
    return true;
  }

  private nextToken(): string {
    this.last_token++;
    return this.last_token.toString(36);
  }

  protected end(token: string): PendingAnswer | undefined {
    const waiting = this.waiting.get(token);
    this.waiting.delete(token);
    if (waiting !== undefined) this.clock.clearTimeout(waiting.timer);
    return waiting;
  }

  protected isOpen(token: string): boolean {
    return this.waiting.get(token) !== undefined;
  }

  protected openTokens(): readonly string[] {
    return Array.from(this.waiting, ([token]) => token);
  }

  /** Returns false if there was nothing to reject. */
  protected rejectAll(error: LinkError, subject?: string): boolean {
    let isFound = false;
    for (const [token, waiting] of this.waiting) {
      if (subject !== undefined && waiting.subject !== subject) continue;
      isFound = true;
      this.end(token)?.reject(error);
    }
    return isFound;
  }
}
