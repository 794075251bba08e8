/**
 * A client's link over a NATS connection that the client dials itself, and so may test, drop or move. nats-link.ts
 * sends the requests, and this class adds what `Connection` needs to change servers.
 *
 * A *move* replaces the working socket (the *login*) with one to another server. Before a move, an *echo* proves that a
 * message sent at the other server arrives here. A *probe* is a request that a member answers at once without doing
 * anything. A subject is *unserved* if no member responds on it, which may mean that this server is cut off.
 */
import { createInbox, type NatsConnection } from 'nats';
import type { Server } from '../../machines/nats/connection.machine.js';
import type { ClientLink, LinkError, LinkMessage } from '../ports/link.js';
import { headerNames } from '../wire/codec.js';
import { isAnyTrue, isServedBy, PROBE_BODY, PROBE_HEADERS, probeService } from '../wire/probe.js';
import type { RouteSearch } from './connection/checks.js';
import { Connection, type ConnectionSettings } from './connection/connection.js';
import { hasCredentials } from './credentials/credentials.js';
import type { Login } from './dial/login.js';
import { DialError, mayPass } from './errors.js';
import { toNatsHeaders } from './headers.js';
import { NatsLink, withLink } from './link/nats-link.js';

/** There are many clients, so each of them redials a server that was not nearer at most once in this time. */
const GREETING_KEPT_MS = 65_000;
/** The responses to a single call, and to the client's search for the nearest member, come within this time. */
const ONE_CALL = { ms: 1_000, round_trips: 10 };
/** The timeout of the probes around a route test, beyond a round trip. Earlier probes have had longer. */
const LAST_PROBE_MS = 300;
/** A working server still gives a share of a queue group's requests to the members behind a hanging route. */
const COPIES = 5;
/** Service discovery and sessions take no probes. */
const TAKES_NO_PROBES = /^\$|\.watch\.[0-9a-f]{24}$/;
/** No request has these tokens. */
const ECHO_TOKEN = { awaited: '-', other: '--' };

/** `Required` makes the compiler check that no optional member of the port is missing. */
export class DialledLink extends NatsLink implements Required<ClientLink> {
  readonly connection: Connection;
  server = '';
  #first: Server | undefined;
  /** The last subject on which a member responded. */
  #served: string | undefined;
  /** The last subject on which a member should have responded, but did not. */
  #missed: string | undefined;
  /** The subject of the last request that takes probes. */
  #asked: string | undefined;
  /** When the first response arrived. Null once a later response shows that the program makes more than one call. */
  #first_ms: number | undefined | null;
  #isAtAnnouncedServer = false;
  #hasMemberAtServer = false;
  #onEcho = (): void => undefined;

  /** `refused` is called for the first rejected login, unless a server has accepted a login before. */
  constructor(
    private readonly settings: ConnectionSettings,
    refused?: (error: LinkError) => void,
  ) {
    super(settings.clock, 'connection');
    this.connection = new Connection(
      { ...settings, greeting_kept_ms: GREETING_KEPT_MS },
      {
        attach: ({ nats, server }, isMove) => {
          this.#first ??= server;
          this.#hasMemberAtServer = false;
          // The echo before a move has proved that both servers belong to one system.
          this.#isAtAnnouncedServer = !server.isGiven && (!isMove || this.#isAtAnnouncedServer);
          // A move to another address of the same name must change `server` too.
          this.server = server.address === this.#first.address ? server.name : server.address;
          // After a move, the old login goes on receiving at the old inbox.
          this.attach(nats, isMove || this.inbox === '' ? this.#newInbox() : this.inbox);
        },
        lost: () => {
          this.nats = undefined;
          this.rejectLost();
        },
        failed: (error) => {
          if (mayPass(error) && !(error instanceof DialError && error.failure === 'refused')) return;
          if (this.trouble === undefined && !this.connection.isEstablished) refused?.(error);
          this.trouble = error;
        },
        echo: (other) => this.#echo(other),
        mayMove: () => this.#served !== undefined,
        maySearch: () => this.#first_ms === null,
        leave: (old) => {
          const tokens = this.openTokens();
          void old.closed().then(() => this.rejectLost(tokens));
          // After the second pong, the earlier messages have also crossed the route to their member.
          const flushed = old.flush().then(() => old.flush());
          return { flushed, isFinished: () => !tokens.some((token) => this.isOpen(token)) };
        },
      },
    );
  }

  get isAtAnnouncedServer(): boolean {
    return this.connection.server !== undefined && this.#isAtAnnouncedServer;
  }

  get isAnonymous(): boolean {
    return !hasCredentials(this.settings.options);
  }

  get hasMemberAtServer(): boolean {
    return this.#hasMemberAtServer;
  }

  markUrgent(): void {
    this.connection.dialler.markUrgent();
  }

  suspect(): void {
    this.connection.suspect();
  }

  override check(): Promise<void> {
    this.suspect();
    return super.check();
  }

  override unserved(subject: string, cluster_id: string, isSilent?: () => boolean): void {
    super.unserved(subject, cluster_id, isSilent);
    // Silence far more often means a slow member. The client finds that out first, and may then call `testRoutes`.
    if (isSilent !== undefined) return;
    this.#missed = subject;
    this.connection.unserved({
      isCutOff: async () => (await probeService(this, subject)) === 'unserved',
      isReached: (other) => this.#isServedAt(other, subject, cluster_id),
    });
  }

  testRoutes(subject: string, cluster_id: string): void {
    this.#missed = subject;
    const search: RouteSearch = {
      isCutOff: () => this.#staysSilent(subject),
      isReached: (other) => this.#isServedAt(other, subject, cluster_id, COPIES),
    };
    this.connection.unserved(search, 'unreachable');
  }

  misled(cluster_id: string): void {
    const subject = this.#asked ?? '';
    this.connection.unserved({
      isCutOff: () => Promise.resolve(this.isAtAnnouncedServer),
      isReached: async (other) => other.server.isGiven || this.#isServedAt(other, subject, cluster_id),
    });
  }

  async visit(visited: Set<string>): Promise<ClientLink> {
    const { nats, server } = await this.connection.visit({ own: this.connection.server, visited });
    const link = Object.assign(new NatsLink(this.clock, 'login'), { server: server.name });
    link.attach(nats, this.#newInbox());
    return link.closeUnless(link.admitted());
  }

  override publish(...message: Parameters<ClientLink['publish']>): boolean {
    if (!this.connection.isHolding) return super.publish(...message);
    this.connection.hold(() => this.publish(...message));
    return true;
  }

  override async close(): Promise<void> {
    await Promise.all([super.close(), this.connection.close()]);
  }

  protected override send(token: string, request: LinkMessage): LinkError | undefined {
    if (request.subject !== this.#asked && !TAKES_NO_PROBES.test(request.subject)) this.#asked = request.subject;
    if (!this.connection.isHolding) return super.send(token, request);
    this.connection.hold(() => {
      const error = this.isOpen(token) ? this.send(token, request) : undefined;
      if (error !== undefined) this.end(token)?.reject(error);
    });
    return undefined;
  }

  protected override receive(token: string, read: (subject: string) => LinkMessage): boolean {
    if (token === ECHO_TOKEN.awaited) this.#onEcho();
    return super.receive(token, (subject) => {
      if (subject !== this.#served && !TAKES_NO_PROBES.test(subject)) this.#served = subject;
      if (this.#first_ms !== null && this.#served !== undefined) this.#noteUse();
      const message = read(subject);
      if (message.body.length === 0) this.#notePlace(message);
      return message;
    });
  }

  #notePlace({ headers }: LinkMessage): void {
    const server = headers.get(headerNames.server);
    if (server !== undefined && server === this.connection.nats?.info?.server_id) this.#hasMemberAtServer = true;
  }

  /** A program that makes a single call compares only the servers that its first dial has reached. */
  #noteUse(): void {
    const now_ms = this.clock.now_ms();
    const { least_ms } = this.connection.dialler.pool.roundTrip;
    if (this.#first_ms === undefined) this.connection.send({ type: 'compareSoon' });
    this.#first_ms ??= now_ms;
    if (now_ms - this.#first_ms < ONE_CALL.ms + ONE_CALL.round_trips * least_ms) return;
    this.#first_ms = null;
    this.connection.send({ type: 'compareSoon' });
  }

  /** A client may not publish to its own inbox. So its echo is a member's response to a probe that `other` sends. */
  async #echo(other: NatsConnection): Promise<void> {
    const probe = (subject: string, token: string): void =>
      other.publish(subject, PROBE_BODY, { reply: `${this.inbox}.${token}`, headers: toNatsHeaders(PROBE_HEADERS) });
    // The member that answered last may be gone, or none may have answered yet.
    if (this.#asked !== undefined) probe(this.#asked, ECHO_TOKEN.other);
    for (const subject of new Set([this.#served, this.#missed])) {
      if (subject === undefined) continue;
      probe(subject, ECHO_TOKEN.awaited);
      await new Promise<void>((resolve) => (this.#onEcho = resolve));
    }
  }

  /** A stalled member may have resumed since the client's own probes. */
  async #staysSilent(subject: string): Promise<boolean> {
    const { least_ms } = this.connection.dialler.pool.roundTrip;
    const outcome = await probeService(this, subject, LAST_PROBE_MS + least_ms);
    return outcome === 'silent' || outcome === 'unserved';
  }

  /** [safety] The address of a former server may now belong to another system. */
  #isServedAt({ nats }: Login, subject: string, cluster_id: string, copies = 1): Promise<boolean> {
    return withLink(nats, this.#newInbox(), this.clock, (other) => {
      const requests = Array.from({ length: copies }, () => isServedBy(other, subject, cluster_id));
      return isAnyTrue(requests);
    });
  }

  #newInbox(): string {
    return createInbox(this.settings.options.inbox_prefix);
  }
}
