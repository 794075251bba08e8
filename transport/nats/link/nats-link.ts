/**
 * A client's *link* on NATS: it sends requests and matches the answers to them. The NATS connection is the client's
 * own, or one that the program has passed in and goes on using.
 *
 * All answers arrive through one subscription, the *inbox*. Each request has a reply subject below it, which ends in a
 * *token* that identifies the request. NATS reports a denied message or subscription only later and for the whole
 * connection, so this file also works out which requests such a *refusal* concerns.
 */
import type { Msg, MsgHdrs, NatsConnection } from 'nats';
import { EMPTY } from '../../../common/base/bytes.js';
import type { Clock } from '../../../common/base/clock.js';
import { BaseLink } from '../../base-link.js';
import { type ClientLink, LinkError, type LinkMessage, type RoutesShown, WithdrawnError } from '../../ports/link.js';
import type { NatsConnectionLike } from '../../ports/nats-connection.js';
import { DECLINED, headerNames, MESSAGE_BYTES_MAX } from '../../wire/codec.js';
import { acknowledgement } from '../../wire/piece-headers.js';
import { notAllowed, type Refusal, refusalIn } from '../errors.js';
import { toNatsHeaders } from '../headers.js';
import { flushed, guarded, isNoResponders, toLinkMessage, unsent } from '../messages.js';
import { routesShownBy } from '../routes-shown.js';
import { INBOX, Withdrawals } from './withdrawals.js';
import { clientLabel } from '../../../common/api/origin.js';

/** The NATS packages have `stop`, but do not declare it. Without it, a reader could leave only at the next status. */
type Statuses = ReturnType<NatsConnectionLike['status']> & { stop?(): void };

export const uniqueToken = (): string => crypto.getRandomValues(new Uint8Array(11)).toHex();

/** A member limits the bytes in flight per connection, so links that share a connection send the same name. */
const names = new WeakMap<NatsConnectionLike, string>();

/** A renewal of the inbox's subscription can lose a response, so it waits until a subject has been silent this long. */
const RENEWAL_MS = 5_000;

export const DEFAULT_NAME = 'quorate client';

/** The connection's name, or else the program's file, with the process id and the address that NATS sees. */
function labelOf(nats: NatsConnectionLike): string {
  const { name = DEFAULT_NAME } = (nats as { readonly options?: { readonly name?: string } }).options ?? {};
  const { pid, argv } = (globalThis as { readonly process?: { pid?: number; argv?: string[] } }).process ?? {};
  const program = (name === DEFAULT_NAME && argv?.[1]?.split(/[\\/]/).at(-1)) || String(name);
  return clientLabel(pid ? `${program.slice(0, 31)}[${pid}]` : program, nats.info?.client_ip ?? '');
}

export class NatsLink extends BaseLink {
  /** Undefined while a dialled link has no login. */
  protected nats: NatsConnectionLike | undefined;
  protected inbox = '';
  private name = '';
  private statuses: Statuses | undefined;
  private label = '';
  private online = true;
  private isClosed = false;
  private answers: ReturnType<NatsConnectionLike['subscribe']> | null = null;
  /** The server has refused the subscription to the inbox. The next request tries it again. */
  private isInboxRefused = false;
  /** A message has reached the inbox since it was last subscribed, so the server has taken the subscription. */
  private isInboxProven = false;
  /** The subject to which a large answer was last acknowledged; null if NATS denies acknowledgements. */
  private acknowledged: string | null = '';
  /** Since when each subject has been known to be silent. */
  private readonly silences = new Map<string, number>();
  private readonly withdrawals = new Withdrawals(this.clock);
  private readonly ending = Promise.withResolvers<LinkError>();
  readonly ended = this.ending.promise;
  /** The server's latest refusal, until the next reconnect. */
  trouble: LinkError | undefined;

  /** `owns`: `nothing` on the program's connection, `login` for a `visit`, `connection` for a `DialledLink`. */
  constructor(
    clock: Clock,
    private readonly owns: 'nothing' | 'login' | 'connection' = 'nothing',
  ) {
    super(clock);
  }

  /** Sends and receives over `nats` from now on. */
  attach(nats: NatsConnectionLike, inbox: string): void {
    this.nats = nats;
    this.inbox = inbox;
    this.name ||= names.get(nats) ?? uniqueToken();
    names.set(nats, this.name);
    this.noteOnline(nats);
    this.answers = null;
    this.listen(nats);
    this.statuses = nats.status();
    void this.followStatus(nats, this.statuses);
  }

  /** Resolves with the link if `opening` succeeds. */
  async closeUnless(opening: Promise<unknown>): Promise<this> {
    try {
      await opening;
      return this;
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Rejects when the server does not allow the inbox subscription. */
  async admitted(): Promise<void> {
    const { nats } = this;
    if (nats === undefined) throw this.offlineError();
    await flushed(nats);
    // The program's connection may be at its limit of subscriptions. That refusal is read only after the first flush.
    if (this.owns === 'nothing') await flushed(nats);
    this.throwIfRefused();
  }

  throwIfRefused(): void {
    if (this.isInboxRefused && this.trouble !== undefined) throw this.trouble;
  }

  async check(): Promise<void> {
    if (!this.connected || this.nats === undefined) throw this.offlineError();
    if (this.isInboxRefused) this.listen(this.nats);
    await this.admitted();
  }

  /** Renews the inbox subscription after a silence: a server may have dropped it before it knew the account. */
  unserved(subject: string, _cluster_id: string, isSilent?: () => boolean): void {
    const { nats, answers } = this;
    if (isSilent === undefined || nats?.info?.cluster === undefined || !this.connected) return;
    const since_ms = this.silences.getOrInsert(subject, this.clock.now_ms());
    if (answers?.drain === undefined || this.clock.now_ms() - since_ms < RENEWAL_MS) return;
    this.silences.clear();
    this.answers = null;
    answers.drain().catch(() => answers.unsubscribe());
    this.listen(nats);
  }

  /** After a refusal this is retried with each request, because permissions can change. */
  private listen(nats: NatsConnectionLike): void {
    const callback = guarded(this.onMessage.bind(this), this.onDenied.bind(this));
    this.answers?.unsubscribe();
    const answers = nats.subscribe(`${this.inbox}.*`, { callback });
    this.answers = answers;
    this.isInboxRefused = false;
    this.isInboxProven = false;
    // A handler on the connection's own `closed()` could never be removed.
    void answers.closed.then(() => this.answers === answers && this.noteEnd());
  }

  private noteEnd(): void {
    if (this.isClosed || this.owns === 'connection') return;
    const how = this.nats?.isDraining() ? 'drained' : 'closed';
    this.ending.resolve(
      new LinkError('closed', `quorate: the client's NATS connection was ${how}; create a new client`),
    );
  }

  get max_payload(): number {
    return this.nats?.info?.max_payload ?? 0;
  }

  get serverVersion(): string {
    return this.nats?.info?.version ?? '';
  }

  get isOpenToAll(): boolean {
    const info = this.nats?.info;
    return info !== undefined && info.auth_required !== true && info.tls_verify !== true;
  }

  get isClustered(): boolean {
    return this.nats?.info?.cluster !== undefined;
  }

  get routes(): RoutesShown | undefined {
    return routesShownBy(this.nats?.info);
  }

  get connected(): boolean {
    const { nats } = this;
    if (nats === undefined) return false;
    if (!nats.isClosed() && !nats.isDraining()) return this.online && !this.isClosed && nats.info !== undefined;
    // The subscription reports a drain only a round trip later, and nothing while it is refused.
    this.noteEnd();
    return false;
  }

  publish(subject: string, body: Uint8Array, headers?: ReadonlyMap<string, string>): boolean {
    if (!this.connected) return false;
    try {
      this.nats?.publish(subject, body, headers === undefined ? {} : { headers: toNatsHeaders(headers) });
      return true;
    } catch {
      // The connection has closed meanwhile, or the message is too large. It is lost, as any message may be.
      return false;
    }
  }

  /** If acknowledging is not permitted, the member falls back to a fixed rate. */
  protected acknowledge(reply: string, received: LinkMessage): void {
    if (this.acknowledged === null) return;
    this.acknowledged = reply;
    this.publish(reply, acknowledgement(received));
  }

  protected send(token: string, { subject, body, headers }: LinkMessage): LinkError | undefined {
    const { nats } = this;
    if (nats === undefined) return this.offlineError();
    try {
      if (this.isInboxRefused) this.listen(nats);
      const reply = `${this.inbox}.${token}`;
      if (headers.size === 0) nats.publish(subject, body, { reply });
      else nats.publish(subject, body, { reply, headers: this.requestHeaders(headers) });
      return undefined;
    } catch (error) {
      return unsent(subject, body, this.max_payload, error);
    }
  }

  /** Adds the headers that a member needs to send pieces to this connection, to name it, and to queue it fairly. */
  private requestHeaders(given: ReadonlyMap<string, string>): MsgHdrs {
    const { max_payload } = this;
    const headers = toNatsHeaders(given);
    if (given.has(headerNames.acknowledges)) headers.set(headerNames.connection, this.name);
    // [safety] A program may write over its connection too, and forwarded writes have their own senders.
    const isOnlySender = this.owns !== 'nothing' && !given.has(headerNames.unordered);
    if (isOnlySender) headers.set(headerNames.sender, this.name);
    headers.set(headerNames.client, this.label);
    if (max_payload < MESSAGE_BYTES_MAX) headers.set(headerNames.maxPayload, String(max_payload));
    return headers;
  }

  async close(): Promise<void> {
    this.isClosed = true;
    this.rejectAll(new LinkError('closed', 'the connection was closed'));
    this.statuses?.stop?.();
    if (this.owns === 'nothing') this.answers?.unsubscribe();
    if (this.owns === 'login') await (this.nats as NatsConnection).close();
  }

  /** nats.js has ended the subscription, which it does only for permissions. */
  private onDenied(error: Error): void {
    this.answers = null;
    const reason = `${notAllowed('subscribe', `${this.inbox}.*`)}: choose an inbox prefix that it may subscribe to`;
    this.refuseInbox(this.denial(INBOX, reason, { cause: error }));
  }

  private onMessage(message: Msg): void {
    this.isInboxProven = true;
    const token = message.subject.slice(message.subject.lastIndexOf('.') + 1);
    try {
      if (isNoResponders(message)) throw new LinkError('noResponders', 'no responders');
      const isAwaited = this.receive(token, (subject) => {
        this.withdrawals.noteServed(subject);
        this.silences.delete(subject);
        return toLinkMessage(message, subject);
      });
      // The member keeps a closed stream going until it receives this empty message.
      if (!isAwaited && message.reply) this.publish(message.reply, EMPTY, DECLINED);
    } catch (error) {
      this.end(token)?.reject(error);
    }
  }

  private denial(subject: string, reason: string, options?: ErrorOptions): LinkError {
    const text = `quorate: ${reason}`;
    const isWithdrawn = this.withdrawals.noteDenied(subject);
    return isWithdrawn ? new WithdrawnError(text, options) : new LinkError('denied', text, options);
  }

  private refuseInbox(error: LinkError): void {
    this.isInboxRefused = true;
    this.trouble = error;
    this.rejectAll(error);
  }

  /** NATS does not say which subscription was one too many. It may be the inbox, unless that has received a message. */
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
    // A client port refuses in the name of a queue group, so nats.js does not end the subscription itself.
    if (refusal?.subscription === `${this.inbox}.*` && this.answers !== null) {
      this.answers.unsubscribe();
      return this.onDenied(new Error(refusal.text));
    }
    if (refusal === undefined || refusal.subscription !== undefined) return;
    const { publish, text } = refusal;
    const denied = publish !== undefined;
    if (denied && publish === this.acknowledged) {
      this.acknowledged = null;
      return;
    }
    const error = denied ? this.denial(publish, text) : new LinkError('refused', `quorate: ${text}`);
    const hasRejected = denied ? this.rejectAll(error, publish) : false;
    // On the program's connection, a refused message may be the program's own.
    if (!denied || hasRejected || this.owns !== 'nothing') this.trouble = error;
  }

  protected offlineError(): LinkError {
    return this.isClosed || (this.owns !== 'connection' && this.nats?.isClosed())
      ? new LinkError('closed', 'the connection was closed')
      : new LinkError('disconnected', 'not connected to a NATS server', { cause: this.trouble });
  }

  protected rejectLost(tokens = this.openTokens()): void {
    const error = new LinkError('disconnected', 'the connection to the NATS server was lost');
    for (const token of tokens) this.end(token)?.reject(error);
  }

  private noteOnline(nats: NatsConnectionLike): void {
    this.online = true;
    this.label = labelOf(nats);
    this.trouble = undefined;
    this.isInboxProven = false;
  }

  private async followStatus(nats: NatsConnectionLike, statuses: Statuses): Promise<void> {
    for await (const status of statuses) {
      if (this.isClosed || nats !== this.nats) return;
      if (status.type === 'disconnect') {
        this.online = false;
        this.rejectLost();
      }
      if (status.type === 'reconnect') this.noteOnline(nats);
      this.handleRefusal(refusalIn(status, nats));
    }
  }
}

/** Runs `ask` with a temporary link over `nats`. The connection itself stays open. */
export async function withLink<Result>(
  nats: NatsConnectionLike,
  inbox: string,
  clock: Clock,
  ask: (link: ClientLink) => Promise<Result>,
): Promise<Result> {
  const link = new NatsLink(clock);
  link.attach(nats, inbox);
  return ask(link).finally(() => link.close());
}
