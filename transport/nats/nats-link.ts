/** A client's connection to NATS: requests with one answer or several, on one inbox. It joins answers in pieces. */
import { Events, type Msg, nuid, type NatsConnection, type Status, type Subscription } from 'nats';
import type { Clock } from '../../machines/common/base/clock.js';
import { guarded } from './connection.js';
import { toNatsHeaders } from './headers.js';
import { isNoResponders, requestHeaders, toLinkMessage, unsent } from './messages.js';
import { notAllowed, refusalIn } from './errors.js';
import { flushed } from './waiting.js';
import { type PendingAnswer, receive } from '../client-api/pending-responses.js';
import { acknowledgement } from '../wire/fragment-headers.js';
import { type ClientLink, LinkError, type LinkMessage, type LinkStream, type StreamHandlers } from '../ports/link.js';
import { headerNames } from '../wire/codec.js';
import { TransientMap } from '../../machines/common/base/transient-map.js';
import { EMPTY } from '../../machines/common/base/bytes.js';

export class NatsLink implements ClientLink {
  private readonly waiting = new TransientMap<string, PendingAnswer>();
  private readonly name = nuid.next();
  private online = true;
  private last_token = 0;
  private answers: Subscription | null = null;
  /** Where a large answer was last acknowledged; null: the server refuses that. */
  private acknowledged: string | null = '';
  /** The server's latest refusal, until the next reconnect. */
  trouble: LinkError | undefined;

  constructor(
    private readonly nats: NatsConnection,
    private readonly inbox: string,
    private readonly clock: Clock,
  ) {
    this.listen();
    void this.followStatus();
  }

  /** Rejects when the server does not allow the inbox subscription. */
  async admitted(): Promise<void> {
    await flushed(this.nats);
    if (this.answers === null && this.trouble !== undefined) throw this.trouble;
  }

  /** After a refusal this is retried with each request, because permissions can change. */
  private listen(): void {
    const callback = guarded((error, message) => this.onMessage(error, message));
    this.answers = this.nats.subscribe(`${this.inbox}.*`, { callback });
  }

  get max_payload(): number {
    return this.nats.info?.max_payload ?? 0;
  }

  get connected(): boolean {
    return this.online && this.nats.info !== undefined;
  }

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
      const token = (++this.last_token).toString(36);
      const late = () =>
        this.end(token)?.reject(new LinkError('timeout', `no answer from ${subject} in ${timeout_ms} ms`));
      const timer = this.clock.setTimeout(late, timeout_ms);
      const acknowledges = headers.get(headerNames.acknowledges) === 'yes';
      const ends = { onAnswer, onPart, resolve, reject };
      this.waiting.set(token, { subject, timer, acknowledges, assembly: undefined, ...ends });
      const error = this.send(token, subject, body, headers);
      if (error !== undefined) this.end(token)?.reject(error);
    });
  }

  stream(
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
    handlers: StreamHandlers,
  ): LinkStream {
    const token = (++this.last_token).toString(36);
    this.waiting.set(token, {
      subject,
      timer: undefined,
      acknowledges: false,
      assembly: undefined,
      onAnswer: (message) => {
        handlers.message(message);
        return 'more';
      },
      resolve: () => undefined,
      reject: (error) => handlers.ended(error as LinkError),
    });
    const error = this.connected ? this.send(token, subject, body, headers) : this.offlineError();
    if (error !== undefined) this.clock.soon(() => this.end(token)?.reject(error));
    return { close: () => void this.end(token) };
  }

  publish(subject: string, body: Uint8Array, headers?: ReadonlyMap<string, string>): boolean {
    if (!this.connected) return false;
    try {
      this.nats.publish(subject, body, headers === undefined ? {} : { headers: toNatsHeaders(headers) });
      return true;
    } catch {
      // Closed since, or too large: lost, as any message may be.
      return false;
    }
  }

  /** If acknowledging is not permitted, the member falls back to a fixed rate. */
  private acknowledge(reply: string, received: LinkMessage): void {
    if (this.acknowledged === null) return;
    this.acknowledged = reply;
    this.publish(reply, acknowledgement(received));
  }

  private send(
    token: string,
    subject: string,
    body: Uint8Array,
    headers: ReadonlyMap<string, string>,
  ): LinkError | undefined {
    try {
      if (this.answers === null) this.listen();
      const reply = `${this.inbox}.${token}`;
      if (headers.size === 0) this.nats.publish(subject, body, { reply });
      else this.nats.publish(subject, body, { reply, headers: requestHeaders(headers, this.name, this.max_payload) });
      return undefined;
    } catch (error) {
      return unsent(subject, body, this.max_payload, error);
    }
  }

  async close(): Promise<void> {
    this.online = false;
    this.rejectAll(new LinkError('closed', 'the connection was closed'));
    await this.nats.close();
  }

  private onMessage(error: Error | null, message: Msg): void {
    if (error !== null) {
      // Subscriptions to one's own inbox are refused only by permissions.
      this.answers = null;
      const reason = `${notAllowed('subscribe', `${this.inbox}.*`)}: choose an inbox prefix that it may have`;
      this.trouble = new LinkError('denied', `quorate: ${reason}`, { cause: error });
      return this.rejectAll(this.trouble);
    }
    const { subject, reply } = message;
    const token = subject.slice(this.inbox.length + 1);
    const waiting = this.waiting.get(token);
    // The member keeps a closed stream going until it receives this empty message.
    if (waiting === undefined) return void (reply && this.publish(reply, EMPTY));
    try {
      if (isNoResponders(message)) throw new LinkError('noResponders', 'nobody serves this');
      const received = toLinkMessage(message, waiting.subject);
      if (received.reply && waiting.acknowledges) this.acknowledge(received.reply, received);
      if (receive(waiting, received) === 'done') this.end(token)?.resolve();
    } catch (error) {
      this.end(token)?.reject(error);
    }
  }

  private end(token: string): PendingAnswer | undefined {
    const waiting = this.waiting.get(token);
    this.waiting.delete(token);
    if (waiting !== undefined) this.clock.clearTimeout(waiting.timer);
    return waiting;
  }

  private rejectAll(error: LinkError, subject?: string): void {
    for (const [token, waiting] of this.waiting) {
      if (subject === undefined || waiting.subject === subject) this.end(token)?.reject(error);
    }
  }

  /** [safety] NATS does not report which message on a subject it refused, so any of them may have arrived. */
  private handleRefusal(status: Status): void {
    const refusal = refusalIn(status, this.nats);
    if (refusal === undefined || refusal.subscription !== undefined) return;
    const denied = refusal.publish !== undefined;
    if (denied && refusal.publish === this.acknowledged) return void (this.acknowledged = null);
    this.trouble = new LinkError(denied ? 'denied' : 'refused', `quorate: ${refusal.text}`);
    if (denied) this.rejectAll(this.trouble, refusal.publish);
  }

  private offlineError(): LinkError {
    return this.nats.isClosed()
      ? new LinkError('closed', 'the connection was closed')
      : new LinkError('disconnected', 'not connected to a NATS server', { cause: this.trouble });
  }

  private async followStatus(): Promise<void> {
    for await (const status of this.nats.status()) {
      if (status.type === Events.Disconnect) {
        this.online = false;
        this.rejectAll(new LinkError('disconnected', 'the connection to the NATS server was lost'));
      }
      if (status.type === Events.Reconnect) {
        this.online = true;
        this.trouble = undefined;
      }
      this.handleRefusal(status);
    }
    this.online = false;
  }
}
