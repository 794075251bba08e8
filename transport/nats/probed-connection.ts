/** A NATS connection that sends probes to itself, and is dialled anew when they do not return. */
import { Events, type NatsConnection, type PublishOptions, type Status } from 'nats';
import type { Clock } from '../../common/base/clock.js';
import { connectNats, diallerOf } from './connection.js';
import { jitter } from './dialler.js';
import type { ConnectionOptions } from './credentials.js';
import { DeniedSubjects } from './link/denied-subjects.js';
import { keepNear } from './nearest.js';
import { Probes } from './probes.js';
import { refusalIn, reportFailedDial } from './errors.js';
import { flushed } from './waiting.js';
import { Backoff, failureOf } from '../ports/reconnect-policy.js';
import type { LinkMeters, Refused } from '../ports/peers.js';

/** The wait after a refused subscription, which stays refused until the server's configuration changes. */
const DENIED_WAIT_MS = 2_000;

export interface ProbedOptions {
  readonly connection: ConnectionOptions;
  readonly name: string;
  /** The subject of its probes. */
  readonly probe_subject: string;
  /** After this much silence the connection counts as lost, and is replaced. */
  readonly silence_ms: number;
  /** How long it waits before it tries again to subscribe where NATS has refused that. */
  readonly denied_wait_ms?: number;
  readonly clock: Clock;
  /** Subscribes on a connection that was just dialled; the one before, if there was one, is gone. */
  attach(connection: NatsConnection): void;
  /** The connection has broken. Its subscriptions are made again when it is back. */
  broke?(): void;
  state(state: 'silent' | 'heard'): void;
  /** Reports failed dials and permission errors. */
  refused: Refused;
}

/**
 * nats.js keeps what is published while disconnected in an unbounded buffer, loses some of it and sends the rest late;
 * it can wait for ever to close a socket that takes nothing. So: nothing is published unless connected, and an open
 * connection whose probes no longer return is replaced by a new one. One that has broken reconnects by itself.
 */
export class ProbedConnection {
  private connection: NatsConnection | null = null;
  private online = false;
  private dialling = false;
  private closed = false;
  private silent = false;
  private denied = false;
  private redial: unknown = null;
  private backoff = new Backoff(jitter);
  private probes: Probes | null = null;
  private breaks = 0;
  private reconnects = 0;
  private slow_consumers = 0;
  private readonly deniedSubjects: DeniedSubjects;
  private onEcho = (): void => undefined;

  constructor(private readonly options: ProbedOptions) {
    this.deniedSubjects = new DeniedSubjects(options.clock);
  }

  /** Resolves when the server has the subscriptions; rejects if no server accepts the connection. */
  async open(): Promise<void> {
    const connection = await connectNats(this.options.connection, this.options.name);
    this.use(connection);
    try {
      await flushed(connection);
    } catch (error) {
      await this.close();
      throw error;
    }
  }

  /** Like `open`, but after a failure it resolves too, and keeps dialling. */
  async openOrRetry(): Promise<void> {
    await this.dial();
    if (this.connection !== null) await flushed(this.connection).catch(() => undefined);
  }

  get isDenied(): boolean {
    return this.denied;
  }

  /** Whether NATS has recently denied a message to a subject with the same first token. */
  wasDeniedLike(subject: string): boolean {
    return this.deniedSubjects.hasLike(subject);
  }

  get connected(): boolean {
    // nats.js clears `info` when it redials, shortly before it reports the disconnect.
    return this.online && this.connection?.info !== undefined;
  }

  /** Of the server that it is connected to now. */
  get max_payload(): number {
    return this.connection?.info?.max_payload ?? 0;
  }

  /** Published bytes not yet known to have passed the server. nats.js and the socket buffer without a bound. */
  get unsent_bytes(): number {
    return this.probes?.unsent_bytes ?? 0;
  }

  /** To its server; 0 while that is not known. */
  get round_trip_ms(): number {
    return this.probes?.round_trip_ms ?? 0;
  }

  /** How often it broke or moved: the server may be another, and what was published just before may be lost. */
  get interruptions(): number {
    return this.breaks;
  }

  get meters(): Omit<LinkMeters, 'link'> {
    const { reconnects, slow_consumers } = this;
    // A silent connection counts as disconnected, even if its socket is open.
    return { connected: this.connected && !this.silent, reconnects, slow_consumers };
  }

  get nats(): NatsConnection | null {
    return this.connection;
  }

  /** Reads nothing more in this turn of the event loop. */
  pauseReading(): void {
    const socket = this.connection === null ? undefined : diallerOf(this.connection).socket;
    if (socket === undefined || socket.isPaused()) return;
    socket.pause();
    this.options.clock.soon(() => socket.resume());
  }

  /** False, and nothing is sent, while disconnected. */
  publish(subject: string, bytes: Uint8Array, options?: PublishOptions): boolean {
    if (!this.put(subject, bytes, options)) return false;
    if (this.probes?.sent(bytes.length) === true) this.sendProbe();
    return true;
  }

  private put(subject: string, bytes: Uint8Array, options?: PublishOptions): boolean {
    if (!this.connected || this.connection === null) return false;
    try {
      this.connection.publish(subject, bytes, options);
      return true;
    } catch {
      // Closed since, or larger than a max_payload that changed this moment: lost, as any message may be.
      return false;
    }
  }

  probe(): void {
    if (this.closed) return;
    const hasStalled = this.probes?.noteStall() === true;
    if (!this.silent) {
      const rests = this.probes?.tryToRest() ?? false;
      if (rests) return;
    }
    if (this.online) this.probes?.checkIfLate();
    if (!hasStalled && this.probes?.isOverdue() === false) return this.sendProbe();
    // After a stall, read pending input first: the probes may be in it, and writing to a connection that the server has
    // closed discards it.
    this.probes?.resumed();
    this.options.clock.soon(() => this.checkSilence());
  }

  private sendProbe(): void {
    this.probes?.send((mark) => this.put(this.options.probe_subject, mark));
  }

  private checkSilence(): void {
    if (this.closed) return;
    if (this.probes?.isOverdue() !== false) {
      this.fallSilent();
      const isReconnecting = !this.online && this.connection?.isClosed() === false;
      if (!this.dialling && !isReconnecting) void this.dial();
    }
    this.sendProbe();
  }

  /** A subscription was refused or ended: counts as silent until a new connection may subscribe. */
  private markDenied(): void {
    if (this.closed || this.denied || this.dialling) return;
    this.denied = true;
    this.fallSilent();
    this.dialAfter(this.options.denied_wait_ms ?? DENIED_WAIT_MS);
  }

  private fallSilent(): void {
    if (this.silent) return;
    this.silent = true;
    this.options.state('silent');
  }

  async close(): Promise<void> {
    this.closed = true;
    this.online = false;
    this.options.clock.clearTimeout(this.redial);
    await this.connection?.close();
  }

  private use(connection: NatsConnection): void {
    if (this.closed) {
      void connection.close();
      return;
    }
    const before = this.connection;
    this.connection = connection;
    this.backoff = new Backoff(jitter);
    diallerOf(connection).markUrgent();
    diallerOf(connection).onFailure = (error) => {
      // A short absence of the server is no outage.
      if (this.silent || error.failure !== 'unreachable') reportFailedDial(error, this.options.refused);
    };
    this.probes = new Probes(connection, this.options.clock, this.options.silence_ms, (other) => this.echo(other));
    this.online = true;
    this.denied = false;
    if (before !== null) this.breaks++;
    void before?.close();
    if (this.breaks > 0) this.reconnects++;
    connection.subscribe(this.options.probe_subject, {
      callback: (error, { data }) => {
        if (error === null && this.connection === connection) this.receive(data);
      },
    });
    this.options.attach(connection);
    void this.followStatus(connection);
    keepNear({
      nats: connection,
      clock: this.options.clock,
      canEcho: () => !this.silent,
      echo: (other) => this.echo(other),
      moved: () => {
        this.breaks++;
      },
    });
    this.sendProbe();
  }

  /** An empty probe, sent over another connection. */
  private echo(other: NatsConnection): Promise<void> {
    return new Promise((resolve) => {
      this.onEcho = resolve;
      other.publish(this.options.probe_subject);
    });
  }

  private receive(mark: Uint8Array): void {
    if (mark.length === 0) return this.onEcho();
    this.probes?.returned(mark);
    // Deferred, so that refusals that arrived before this probe are handled first.
    if (this.silent) this.options.clock.soon(() => this.endSilence());
  }

  private endSilence(): void {
    if (!this.silent || this.denied || this.closed) return;
    this.silent = false;
    this.options.state('heard');
  }

  private async followStatus(connection: NatsConnection): Promise<void> {
    for await (const status of connection.status()) {
      if (this.connection !== connection) return;
      if (status.type === Events.Disconnect) this.fallOffline();
      if (status.type === Events.Reconnect) this.comeOnline();
      // The refusal of a login is reported as a failed dial.
      if (this.online) this.handleRefusal(connection, status);
    }
    if (this.connection === connection) this.online = false;
  }

  private comeOnline(): void {
    this.online = !this.closed;
    this.reconnects++;
    this.probes?.reconnected();
    this.sendProbe();
  }

  private fallOffline(): void {
    this.noteSlowness();
    this.probes?.lost();
    this.online = false;
    this.breaks++;
    this.options.broke?.();
  }

  /** Only for a connection that the server has closed. Probes are also late while a server holds up their sender. */
  private noteSlowness(): void {
    if (this.closed || this.probes?.fellBehind() !== true) return;
    this.slow_consumers++;
    const { name, refused } = this.options;
    refused(`${name}: slow`, `${name}: connection lost because this process read too slowly`, 'slow');
  }

  private handleRefusal(connection: NatsConnection, status: Status): void {
    const refusal = refusalIn(status, connection);
    if (refusal === undefined || this.closed) return;
    this.options.refused(`${this.options.name}: ${refusal.key}`, `${this.options.name}: ${refusal.text}`);
    if (refusal.subscription !== undefined) this.markDenied();
    if (refusal.publish !== undefined) this.deniedSubjects.add(refusal.publish);
  }

  private dialAfter(delay_ms: number): void {
    this.options.clock.clearTimeout(this.redial);
    this.redial = this.options.clock.setTimeout(() => void this.dial(), delay_ms);
  }

  private async dial(): Promise<void> {
    this.options.clock.clearTimeout(this.redial);
    this.dialling = true;
    this.dropOffline();
    try {
      const connection = await connectNats(this.options.connection, this.options.name);
      this.dialling = false;
      this.use(connection);
    } catch (error) {
      if (this.closed) return;
      reportFailedDial(error, this.options.refused);
      this.dialAfter(this.backoff.next_ms(failureOf(error)));
    }
  }

  /** It would keep reconnecting beside its replacement. */
  private dropOffline(): void {
    if (this.online || this.connection === null) return;
    void this.connection.close();
    this.connection = null;
  }
}
