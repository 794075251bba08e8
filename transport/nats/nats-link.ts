/** A client's connection to NATS: requests with one answer or several, on one inbox. */
import { Events, type Msg, nuid, type NatsConnection, type Status, type Subscription } from 'nats';
import type { Clock } from '../../machines/common/base/clock.js';
import { guarded } from './connection.js';
import { toNatsHeaders } from './headers.js';
import { isNoResponders, requestHeaders, toLinkMessage, unsent } from './messages.js';
import { notAllowed, refusalIn } from './errors.js';
import { ServerCheck } from './server-check.js';
import { flushed } from './waiting.js';
import { BaseLink } from '../base-link.js';
import { acknowledgement } from '../wire/piece-headers.js';
import { LinkError, type LinkMessage } from '../ports/link.js';
import { EMPTY } from '../../machines/common/base/bytes.js';

export class NatsLink extends BaseLink {
  private readonly name = nuid.next();
  private readonly check: ServerCheck;
  private online = true;
  private answers: Subscription | null = null;
  /** Where a large answer was last acknowledged; null: the server refuses that. */
  private acknowledged: string | null = '';
  /** The server's latest refusal, until the next reconnect. */
  trouble: LinkError | undefined;

  constructor(
    private readonly nats: NatsConnection,
    private readonly inbox: string,
    clock: Clock,
  ) {
    super(clock);
    this.check = new ServerCheck(nats, clock);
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

  get isOpenToAll(): boolean {
    const { info } = this.nats;
    return info !== undefined && info.auth_required !== true && info.tls_verify !== true;
  }

  get isClustered(): boolean {
    const { cluster, connect_urls } = this.nats.info ?? {};
    return cluster !== undefined && connect_urls?.length !== 1;
  }

  get connected(): boolean {
    return this.online && this.nats.info !== undefined;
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

  suspect(): void {
    if (this.connected) this.check.start();
  }

  /** If acknowledging is not permitted, the member falls back to a fixed rate. */
  protected acknowledge(reply: string, received: LinkMessage): void {
    if (this.acknowledged === null) return;
    this.acknowledged = reply;
    this.publish(reply, acknowledgement(received));
  }

  protected send(token: string, { subject, body, headers }: LinkMessage): LinkError | undefined {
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
    const token = message.subject.slice(this.inbox.length + 1);
    try {
      if (isNoResponders(message)) throw new LinkError('noResponders', 'nobody serves this');
      const isAwaited = this.receive(token, (subject) => toLinkMessage(message, subject));
      // The member keeps a closed stream going until it receives this empty message.
      if (!isAwaited && message.reply) this.publish(message.reply, EMPTY);
    } catch (error) {
      this.end(token)?.reject(error);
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

  protected offlineError(): LinkError {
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
