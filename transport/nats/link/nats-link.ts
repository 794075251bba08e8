/** A client's link over a NATS connection, its own or the program's: requests and their answers, on one inbox. */
import type { Msg } from 'nats';
import { EMPTY, toHex } from '../../../common/base/bytes.js';
import type { Clock } from '../../../common/base/clock.js';
import { BaseLink } from '../../wire/base-link.js';
import { type ClientLink, LinkError, type LinkMessage } from '../../ports/link.js';
import type { NatsConnectionLike } from '../../ports/nats-connection.js';
import { acknowledgement } from '../../wire/piece-headers.js';
import { PROBE_BODY, PROBE_HEADERS } from '../../wire/probe.js';
import { notAllowed, type Refusal, refusalIn } from '../errors.js';
import { toNatsHeaders } from '../headers.js';
import { guarded, isNoResponders, requestHeaders, toLinkMessage, unsent } from '../messages.js';
import { flushed } from '../waiting.js';
import { clientLabel } from '../../../common/api/origin.js';

/** What a link may do only with a connection that was dialled for it. */
interface Dialled {
  server(): string;
  suspect(): void;
  markUrgent(): void;
  unserved(subject: string, cluster_id: string): void;
  visit(visited: Set<string>): Promise<ClientLink>;
  close(): Promise<void>;
}

/** Without `stop`, which the NATS packages have but do not declare, a reader can leave only at the next status. */
type Statuses = ReturnType<NatsConnectionLike['status']> & { stop?(): void };

export const uniqueToken = (): string => toHex(crypto.getRandomValues(new Uint8Array(11)));

/** A member limits what is under way to one connection, so the links that share one give the same name. */
const names = new WeakMap<NatsConnectionLike, string>();

/** Service discovery and sessions take no probes. */
const TAKES_NO_PROBES = /^\$|\.watch\.[0-9a-f]{24}$/;
/** No request has this token. */
const ECHO_TOKEN = '-';

export const DEFAULT_NAME = 'quorate client';

/** The connection's name, or else the program's file, with the process id and the address that NATS sees. */
function labelOf(nats: NatsConnectionLike): string {
  const { name = DEFAULT_NAME } = (nats as { readonly options?: { readonly name?: string } }).options ?? {};
  const { pid, argv } = (globalThis as { readonly process?: { pid?: number; argv?: string[] } }).process ?? {};
  const program = (name === DEFAULT_NAME && argv?.[1]?.split(/[\\/]/).at(-1)) || String(name);
  return clientLabel(pid ? `${program.slice(0, 31)}[${pid}]` : program, nats.info?.client_ip ?? '');
}

export class NatsLink extends BaseLink {
  private readonly name: string;
  private readonly statuses: Statuses;
  private label: string;
  private online = true;
  private isClosed = false;
  private answers: ReturnType<NatsConnectionLike['subscribe']> | null = null;
  /** The server has refused the subscription to the inbox. The next request tries it again. */
  private isInboxRefused = false;
  /** A message has reached the inbox since it was last subscribed, so the server has taken the subscription. */
  private isInboxProven = false;
  /** Where a large answer was last acknowledged; null: the server refuses that. */
  private acknowledged: string | null = '';
  /** The last subject on which a member answered, and the last on which none did, although one should. */
  private served: string | undefined;
  private missed: string | undefined;
  /** The subject of the latest request, among those that take probes. */
  private asked: string | undefined;
  private onEcho = (): void => undefined;
  private reportEnd: (error: LinkError) => void = () => undefined;
  readonly ended = new Promise<LinkError>((resolve) => (this.reportEnd = resolve));
  /** The server's latest refusal, until the next reconnect. */
  trouble: LinkError | undefined;

  constructor(
    private readonly nats: NatsConnectionLike,
    private readonly inbox: string,
    clock: Clock,
    private readonly dialled?: Dialled,
  ) {
    super(clock);
    this.name = names.get(nats) ?? uniqueToken();
    names.set(nats, this.name);
    this.label = labelOf(nats);
    this.listen();
    this.statuses = nats.status();
    void this.followStatus();
  }

  /** Rejects when the server does not allow the inbox subscription. */
  async admitted(): Promise<void> {
    await flushed(this.nats);
    // The program's connection may be at its limit of subscriptions. That refusal is read only after the first flush.
    if (this.dialled === undefined) await flushed(this.nats);
    if (this.isInboxRefused && this.trouble !== undefined) throw this.trouble;
  }

  async check(): Promise<void> {
    if (!this.connected) throw this.offlineError();
    if (this.isInboxRefused) this.listen();
    this.suspect();
    await this.admitted();
  }

  /** After a refusal this is retried with each request, because permissions can change. */
  private listen(): void {
    const callback = guarded((error, message) => this.onMessage(error, message));
    this.answers?.unsubscribe();
    const answers = this.nats.subscribe(`${this.inbox}.*`, { callback });
    this.answers = answers;
    this.isInboxRefused = false;
    this.isInboxProven = false;
    // A handler on the connection's own `closed()` could never be removed.
    void answers.closed.then(() => this.answers === answers && this.noteEnd());
  }

  private noteEnd(): void {
    if (this.isClosed) return;
    const how = this.nats.isDraining() ? 'drained' : 'closed';
    this.reportEnd(new LinkError('closed', `quorate: the client's NATS connection was ${how}; create a new client`));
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

  get hasNoRoutes(): boolean {
    const { cluster, connect_urls } = this.nats.info ?? {};
    return cluster !== undefined && connect_urls?.length === 1;
  }

  get server(): string | undefined {
    return this.dialled?.server();
  }

  get connected(): boolean {
    const { nats } = this;
    if (!nats.isClosed() && !nats.isDraining()) return this.online && !this.isClosed && nats.info !== undefined;
    // The subscription reports a drain only a round trip later, and nothing while it is refused.
    this.noteEnd();
    return false;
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

  markUrgent(): void {
    this.dialled?.markUrgent();
  }

  suspect(): void {
    if (this.connected) this.dialled?.suspect();
  }

  unserved(subject: string, cluster_id: string): void {
    this.missed = subject;
    this.dialled?.unserved(subject, cluster_id);
  }

  get canEcho(): boolean {
    return this.served !== undefined;
  }

  /** Resolves if members answer, at this link, probes that are sent over `other`. That needs no further permission. */
  async echo(other: NatsConnectionLike): Promise<void> {
    for (const subject of new Set([this.served, this.missed])) {
      if (subject === undefined) continue;
      this.probeOver(other, subject);
      await new Promise<void>((resolve) => (this.onEcho = resolve));
    }
  }

  /** Asks for an echo from any member. The one that answered last may be gone, or none may have answered yet. */
  requestAnyEcho(other: NatsConnectionLike): void {
    for (const subject of new Set([this.served, this.asked])) {
      if (subject !== undefined) this.probeOver(other, subject);
    }
  }

  private probeOver(other: NatsConnectionLike, subject: string): void {
    other.publish(subject, PROBE_BODY, { reply: `${this.inbox}.${ECHO_TOKEN}`, headers: toNatsHeaders(PROBE_HEADERS) });
  }

  visit(visited: Set<string>): Promise<ClientLink> {
    return (
      this.dialled?.visit(visited) ??
      Promise.reject(new LinkError('denied', 'cannot switch servers on a connection that the application owns'))
    );
  }

  /** If acknowledging is not permitted, the member falls back to a fixed rate. */
  protected acknowledge(reply: string, received: LinkMessage): void {
    if (this.acknowledged === null) return;
    this.acknowledged = reply;
    this.publish(reply, acknowledgement(received));
  }

  protected send(token: string, { subject, body, headers }: LinkMessage): LinkError | undefined {
    if (subject !== this.asked && !TAKES_NO_PROBES.test(subject)) this.asked = subject;
    try {
      if (this.isInboxRefused) this.listen();
      const reply = `${this.inbox}.${token}`;
      if (headers.size === 0) this.nats.publish(subject, body, { reply });
      else
        this.nats.publish(subject, body, {
          reply,
          headers: requestHeaders(headers, this.name, this.label, this.max_payload),
        });
      return undefined;
    } catch (error) {
      return unsent(subject, body, this.max_payload, error);
    }
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.rejectAll(new LinkError('closed', 'the connection was closed'));
    this.statuses.stop?.();
    if (this.dialled === undefined) this.answers?.unsubscribe();
    else await this.dialled.close();
  }

  private onMessage(error: Error | null, message: Msg): void {
    if (error !== null) {
      // nats.js has ended the subscription, which it does only for permissions.
      this.answers = null;
      const reason = `${notAllowed('subscribe', `${this.inbox}.*`)}: choose an inbox prefix that it may subscribe to`;
      return this.refuseInbox(new LinkError('denied', `quorate: ${reason}`, { cause: error }));
    }
    this.isInboxProven = true;
    const token = message.subject.slice(this.inbox.length + 1);
    if (token === ECHO_TOKEN) return this.onEcho();
    try {
      if (isNoResponders(message)) throw new LinkError('noResponders', 'no responders');
      const isAwaited = this.receive(token, (subject) => this.read(message, subject));
      // The member keeps a closed stream going until it receives this empty message.
      if (!isAwaited && message.reply) this.publish(message.reply, EMPTY);
    } catch (error) {
      this.end(token)?.reject(error);
    }
  }

  private read(message: Msg, subject: string): LinkMessage {
    if (subject !== this.served && !TAKES_NO_PROBES.test(subject)) this.served = subject;
    return toLinkMessage(message, subject);
  }

  private refuseInbox(error: LinkError): void {
    this.isInboxRefused = true;
    this.trouble = error;
    this.rejectAll(error);
  }

  /** NATS does not say which subscription was one too many. It may be the inbox, unless that has had a message. */
  private handleSubscriptionLimit(): void {
    if (this.isInboxProven) return;
    const reason =
      'the NATS server refused the reply subscription (maximum subscriptions exceeded): ' +
      'close another subscription on this connection, or raise max_subscriptions (subs in a JWT)';
    this.refuseInbox(new LinkError('denied', `quorate: ${reason}`));
  }

  /** [safety] NATS does not report which message on a subject it refused, so any of them may have arrived. */
  private handleRefusal(refusal: Refusal | undefined): void {
    if (refusal?.subscription === '') return this.handleSubscriptionLimit();
    if (refusal === undefined || refusal.subscription !== undefined) return;
    const denied = refusal.publish !== undefined;
    if (denied && refusal.publish === this.acknowledged) {
      this.acknowledged = null;
      return;
    }
    const error = new LinkError(denied ? 'denied' : 'refused', `quorate: ${refusal.text}`);
    const hasRejected = denied ? this.rejectAll(error, refusal.publish) : false;
    // On the program's connection, a refused message may be the program's own.
    if (!denied || hasRejected || this.dialled !== undefined) this.trouble = error;
  }

  protected offlineError(): LinkError {
    return this.isClosed || this.nats.isClosed()
      ? new LinkError('closed', 'the connection was closed')
      : new LinkError('disconnected', 'not connected to a NATS server', { cause: this.trouble });
  }

  private async followStatus(): Promise<void> {
    for await (const status of this.statuses) {
      if (this.isClosed) return;
      if (status.type === 'disconnect') {
        this.online = false;
        this.rejectAll(new LinkError('disconnected', 'the connection to the NATS server was lost'));
      }
      if (status.type === 'reconnect') {
        this.online = true;
        this.label = labelOf(this.nats);
        this.trouble = undefined;
        this.isInboxProven = false;
      }
      this.handleRefusal(refusalIn(status, this.nats));
    }
  }
}
