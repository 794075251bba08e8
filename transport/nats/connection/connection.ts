/**
 * A reconnecting NATS connection, for nodes and clients. A *login* is one authenticated socket to one server, and a
 * *move* replaces a working login with a login at another server. The connection runs the chart in
 * machines/nats/connection.machine.ts: this file has its actions, and checks.ts and nearest.ts have its operations.
 */
import { randomInt } from 'node:crypto';
import { DebugEvents, Events, type NatsConnection } from 'nats';
import { type Actor, createActor, type EventObject, fromCallback } from 'xstate';
import type { Clock, Random } from '../../../common/base/clock.js';
import {
  type ConnectionContext,
  type ConnectionEvent,
  type ConnectionInput,
  connectionMachine,
  hasTurnsLeft,
  type Server,
  spreadPauses,
} from '../../../machines/nats/connection.machine.js';
import { LinkError } from '../../ports/link.js';
import type { ConnectionOptions } from '../credentials/credentials.js';
import { type Choice, Dialler, LOGIN_TIMEOUT_MS } from '../dial/dialler.js';
import type { Login } from '../dial/login.js';
import type { PoolUser } from '../dial/server-pool.js';
import { resubscribe } from '../dial/socket-io.js';
import { DialError, isLoss, mayPass } from '../errors.js';
import { checkServer, type Echo, rest, type RouteSearch, type Tested, testNearer, testRoute } from './checks.js';
import { compare } from './nearest.js';
import { Pings } from './pings.js';

/** The code that sends and receives over a connection. */
export interface Owner {
  /** Subscribes on a new login. After a move, the old login is still open. */
  attach?(login: Login, isMove: boolean): void;
  /** The login is gone, and what was sent last may be lost. */
  lost?(isByServer: boolean): void;
  /** A dial has failed, and every server has been tried. */
  failed?(error: LinkError): void;
  /** Tests that a message from another login arrives here. Without it, the connection never moves. */
  readonly echo?: Echo;
  /** False while `echo` cannot work. */
  mayMove?(): boolean;
  /** False while finding a nearer server is not worth dialling the other servers. */
  maySearch?(): boolean;
  /** A move begins. From now on, the owner's messages are held. */
  readonly leave?: ((old: NatsConnection) => Leaving) | undefined;
}

export interface Leaving {
  /** Resolves when the new login may take over. */
  readonly flushed: Promise<unknown>;
  /** Whether the old login may then be closed. */
  isFinished(): boolean;
}

export interface ConnectionSettings extends Partial<Pick<ConnectionInput, 'patience' | 'denied_ms'>> {
  readonly options: ConnectionOptions;
  readonly name: string;
  /** The chart's name in the inspector. */
  readonly id?: string;
  readonly clock: Clock;
  readonly random?: Pick<Random, 'below'>;
  /** A search for a nearer server reuses a greeting up to this age instead of dialling again. */
  readonly greeting_kept_ms?: number;
}

/** A refused subscription stays refused until the server's configuration changes. */
const DENIED_MS = 2_000;
const RETIRE_CHECK_MS = 250;

export class Connection implements PoolUser {
  readonly chart: Actor<typeof connectionMachine>;
  readonly #established = Promise.withResolvers<void>();
  /** `#current` is the login in use. `#next` is a new login that the chart has not switched to yet. */
  #current: (Login & { readonly pings: Pings }) | undefined;
  #next: Login | undefined;
  #leaving: Leaving | undefined;
  /** Null unless a move holds messages back. */
  #held: (() => void)[] | null = null;
  #failure: LinkError | undefined;
  #onFailure: (error: LinkError) => void = () => undefined;
  /** The argument of the last `unserved` call. Cleared when a route test begins. */
  #search: RouteSearch | undefined;
  readonly #visited = new Set<string>();
  readonly #closed = new AbortController();
  #closing: Promise<unknown> | undefined;

  constructor(
    private readonly settings: ConnectionSettings,
    private readonly owner: Owner = {},
    readonly dialler = new Dialler(settings.options, settings.name, settings.clock),
  ) {
    const { options, clock, id = 'nats', patience = 'none', denied_ms = DENIED_MS } = settings;
    const input = { patience, denied_ms, firstPong_ms: options.dial_timeout_ms ?? LOGIN_TIMEOUT_MS };
    const delays = randomDelays(settings.random ?? { below: (from, to) => randomInt(from, to) });
    const machine = connectionMachine.provide({ actors: this.#operations(), actions: this.#actions(), delays });
    this.chart = createActor(machine, { id, input, clock });
  }

  /** Resolves when a server has the owner's subscriptions. Rejects with a LinkError if the chart gives up or closes. */
  open(): Promise<void> {
    this.dialler.pool.users.add(this);
    this.chart.start();
    return this.#established.promise;
  }

  /** Keeps dialling for ever, but resolves after the first dial, with its error if it has failed. */
  openOrWait(): Promise<LinkError | undefined> {
    return new Promise((resolve) => {
      this.#onFailure = resolve;
      this.open().then(() => resolve(undefined), resolve);
    });
  }

  async close(): Promise<void> {
    const nats = this.nats;
    // Unlike `drop`, closing first writes the pending output.
    this.#current?.pings.stop();
    this.#current = undefined;
    this.#closing ??= nats?.close();
    this.send({ type: 'close' });
    await this.#closing;
  }

  /** Undefined unless the chart is in `open`. */
  get nats(): NatsConnection | undefined {
    return this.#current?.nats;
  }

  get server(): Server | undefined {
    return this.#current?.server;
  }

  get isEstablished(): boolean {
    return this.chart.getSnapshot().context.isEstablished;
  }

  get mayMove(): boolean {
    return this.owner.echo !== undefined && this.owner.mayMove?.() !== false;
  }

  get maySearch(): boolean {
    return this.owner.maySearch?.() !== false;
  }

  /** A move holds messages back: the owner must pass them to `hold`. */
  get isHolding(): boolean {
    return this.#held !== null;
  }

  /** `send` is called when the new login is in use, and never if the old login is lost first. */
  hold(send: () => void): void {
    this.#held?.push(send);
  }

  /** Opens a second login, which is closed with this connection at the latest. */
  async visit(choice: Choice, name?: string): Promise<Login> {
    if (this.#closed.signal.aborted) throw closedError();
    return this.dialler.visit(choice, this.#closed.signal, name);
  }

  /** An expected message is late. The chart learns of it only if a ping is late too. */
  suspect(): void {
    this.#current?.pings.suspect();
  }

  /** Reports that nothing serves a subject. Routes are tested for as long as these calls keep coming. */
  unserved(search: RouteSearch, type: 'unserved' | 'unreachable' = 'unserved'): void {
    this.#search = search;
    if (this.chart.getSnapshot().can({ type })) this.send({ type });
  }

  send(event: ConnectionEvent): void {
    // XState's development build warns of each event that is sent to a stopped chart.
    if (this.chart.getSnapshot().status === 'active') this.chart.send(event);
  }

  /** Does nothing outside a NATS cluster, because only another server can have dropped the subscriptions. */
  renewSubscriptions(): void {
    const { nats } = this;
    if (nats?.info?.cluster !== undefined && !nats.isClosed()) resubscribe(nats);
  }

  /** Reads nothing more in this turn of the event loop. */
  pauseReading(): void {
    const socket = this.#current?.socket;
    if (socket === undefined || socket.isPaused()) return;
    socket.pause();
    this.settings.clock.soon(() => socket.resume());
  }

  /** Unlike closing, this does not wait until a frozen server has taken what was written. */
  drop(): void {
    this.#current?.socket.destroy();
  }

  /* ---- the chart's operations and actions, which it describes ---- */

  #operations() {
    const { dialler, owner, settings } = this;
    const tested = (signal: AbortSignal): Tested => {
      const { pings, ...login } = this.#current as Login & { readonly pings: Pings };
      return { login, pings, dialler, signal, clock: settings.clock, echo: owner.echo };
    };
    return {
      dial: operation((signal) => this.#dial(signal)),
      checkServer: operation((signal) => checkServer(tested(signal))),
      testRoute: operation((signal) => {
        const search = this.#search;
        this.#search = undefined;
        return testRoute(tested(signal), search, this.#visited);
      }),
      compare: operation(async (signal) => {
        // Of the pool's connections at this server, only one searches for a nearer server.
        const movable = this.#connectionsAtServer().filter(({ mayMove }) => mayMove);
        const first = movable.find(({ maySearch }) => maySearch) ?? movable[0];
        const budget = { maySearch: this.maySearch, greeting_kept_ms: settings.greeting_kept_ms ?? 0 };
        return first === this ? compare(tested(signal), budget) : { type: 'nearest' };
      }),
      testNearer: operation(async (signal) => {
        const { nearer } = this.chart.getSnapshot().context;
        const login = await testNearer(tested(signal), nearer);
        if (login === undefined || signal.aborted) return { type: 'inconclusive' };
        this.#next = login;
        return { type: 'passed' };
      }),
      flushOld: operation(async (signal) => {
        const { nats } = tested(signal).login;
        this.#leaving = owner.leave?.(nats) ?? { flushed: nats.flush(), isFinished: () => true };
        await this.#leaving.flushed;
        return { type: 'switched' };
      }),
    };
  }

  #actions() {
    const { owner, dialler } = this;
    return {
      useLogin: () => this.#useNext(false),
      dropLogin: ({ event }: { readonly event: EventObject }) => this.#dropLogin(event.type === 'lost'),
      switchLogin: () => this.#switchLogin(),
      leaveServer: ({ event }: { readonly event: ConnectionEvent }) => {
        if ('other' in event) dialler.pool.leave(event.own, event.other);
      },
      inviteOthers: () => {
        const { server } = this.#next as Login;
        dialler.pool.prefer(server);
        for (const user of this.#connectionsAtServer())
          if (user !== this) user.send({ type: 'nearer', servers: [server] });
      },
      holdMessages: () => {
        this.#held = [];
      },
      reportEstablished: () => this.#established.resolve(),
      reportFailure: ({ context }: { readonly context: ConnectionContext }) => {
        if (this.#failure === undefined || hasTurnsLeft(context)) return;
        owner.failed?.(this.#failure);
        this.#onFailure(this.#failure);
      },
      reportClosed: ({ event }: { readonly event: EventObject }) => this.#end(event.type === 'close'),
    };
  }

  async #dial(signal: AbortSignal): Promise<ConnectionEvent> {
    try {
      this.#next = await this.dialler.dial(signal);
      const { server } = this.#next;
      const { size } = this.dialler.pool;
      // A host name may resolve to another address, so it gets one more turn.
      return { type: 'loggedIn', turns: server.name === server.address ? size : size + 1 };
    } catch (error) {
      if (!(error instanceof DialError)) throw error;
      this.#failure = error;
      return { type: 'failed', failure: error.backoff, isRefusal: !mayPass(error), turns: error.turns };
    }
  }

  #connectionsAtServer(): readonly PoolUser[] {
    return [...this.dialler.pool.users].filter(({ server }) => server?.address === this.server?.address);
  }

  #useNext(isMove: boolean): void {
    const login = this.#next as Login;
    const pings = new Pings(login, this.settings.clock, this.dialler.pool.roundTrip, (type) => this.send({ type }));
    this.#next = undefined;
    this.#failure = undefined;
    this.#current = { ...login, pings };
    this.#visited.clear();
    void this.#followStatus(login);
    // A login that has ended since is about to be reported as lost.
    if (!login.nats.isClosed()) this.owner.attach?.(login, isMove);
    pings.confirm();
  }

  async #followStatus({ nats, socket }: Login): Promise<void> {
    const { pool } = this.dialler;
    const learn = (): boolean => pool.announce(nats.info ?? {}, this.settings.options.ignores_announced);
    const statuses = nats.status();
    void nats.closed().then(() => nats === this.nats && this.send({ type: 'lost' }));
    learn();
    for await (const { type } of statuses) {
      if (type === DebugEvents.StaleConnection) socket.destroy();
      if (type !== Events.Update || nats !== this.nats) continue;
      const hasJoined = learn();
      if (hasJoined) for (const user of pool.users) user.send({ type: 'compareSoon' });
    }
  }

  #switchLogin(): void {
    const old = this.#current;
    const held = this.#held ?? [];
    if (old === undefined) return;
    old.pings.stop();
    this.#held = null;
    this.#useNext(true);
    for (const send of held) send();
    void this.#retire(old, this.#leaving as Leaving);
  }

  async #retire({ nats, socket }: Login, leaving: Leaving): Promise<void> {
    const waiting = { clock: this.settings.clock, signal: this.#closed.signal };
    try {
      do await rest(waiting, RETIRE_CHECK_MS);
      while (!leaving.isFinished() && !nats.isClosed());
      await nats.close();
    } catch {
      socket.destroy();
    }
  }

  #dropLogin(isByServer: boolean): void {
    const { pool } = this.dialler;
    const login = this.#current;
    if (login === undefined) return;
    if (this.#held !== null) this.#next?.socket.destroy();
    this.#held = null;
    this.#current = undefined;
    login.pings.stop();
    login.socket.destroy();
    pool.noteChange();
    this.#failure = undefined;
    if (!this.isEstablished) {
      pool.tryLast(login.server);
      this.#failure = new LinkError('disconnected', 'no answer from the NATS server after the login');
    }
    this.owner.lost?.(isByServer);
  }

  #end(isByOwner: boolean): void {
    this.dialler.pool.users.delete(this);
    this.#next?.socket.destroy();
    this.#closed.abort();
    this.#established.reject((isByOwner ? undefined : this.#failure) ?? closedError());
  }
}

const closedError = (): LinkError => new LinkError('closed', 'the connection was closed');

/** Each pause is between its base and twice that. */
function randomDelays(random: Pick<Random, 'below'>) {
  const spread =
    (base_ms: (context: ConnectionContext) => number) =>
    ({ context }: { readonly context: ConnectionContext }): number =>
      random.below(base_ms(context), 2 * base_ms(context) + 1);
  const { backoff, comparisonPause, routeTestPause } = spreadPauses;
  return { backoff: spread(backoff), comparisonPause: spread(comparisonPause), routeTestPause: spread(routeTestPause) };
}

/** The signal aborts if the chart leaves the state first. That closes the sockets that `run` has opened. */
const operation = (run: (signal: AbortSignal) => Promise<ConnectionEvent>) =>
  fromCallback<EventObject>(({ sendBack }) => {
    const stop = new AbortController();
    let isDone = false;
    const end = (event: ConnectionEvent): void => {
      isDone = true;
      if (!stop.signal.aborted) sendBack(event);
    };
    run(stop.signal).then(end, (error: unknown) => {
      if (!stop.signal.aborted && !isLoss(error)) throw error;
      end({ type: 'inconclusive' });
    });
    return () => {
      if (!isDone) stop.abort();
    };
  });
