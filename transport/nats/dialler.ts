/** The dials of one connection: the first, and those of its reconnects. The pool chooses the server, not nats.js. */
import { randomInt } from 'node:crypto';
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { type ConnectionOptions as NatsOptions, ErrorCode, NatsError } from 'nats';
import { LinkError } from '../ports/link.js';
import {
  Backoff,
  DialError,
  type Failure,
  GREETING_TIMEOUT_MS,
  LOGIN_REPEATS,
  LOGIN_TIMEOUT_MS,
  REPEAT_LOGIN_MS,
  SLOW_LOGIN_MS,
  STABLE_MS,
} from '../ports/reconnect-policy.js';
import type { ConnectionOptions } from './credentials.js';
import { classifyDialError, isTimeout, LoginEnded } from './errors.js';
import { withoutSecrets } from './server-urls.js';
import type { Dials, Protocol } from './dial/hooks.js';
import { poolOf, type Reached, type Server, type ServerPool, type Sighting, type Visit } from './dial/server-pool.js';

export const jitter = { below: (from: number, to: number): number => randomInt(from, to) };

export class Dialler implements Dials {
  readonly pool: ServerPool;
  /** The one that greeted last. nats.js's `getServer()` names the one that it would have dialled. */
  server: Server | undefined;
  /** Called for each failed attempt to reconnect. */
  onFailure: (error: DialError) => void = () => undefined;
  /** The likely reason if the dial then times out without a greeting. */
  #certificateError: unknown;
  /** Set when the server of this attempt has greeted. It aborts when the login has become slow. */
  #slowLogin: AbortSignal | undefined;
  /** Aborts when the connection has lasted. */
  #stable = AbortSignal.abort();
  #backoff = new Backoff(jitter);
  #isUrgent = false;
  /** The logins of this outage that were repeated early. */
  #repeats = 0;
  /** Called when the server of this attempt has greeted. */
  #onGreeting = (): void => undefined;
  #protocol: Protocol | undefined;
  readonly #closed = new AbortController();

  constructor(
    readonly options: ConnectionOptions,
    readonly name: string,
    private readonly tls: NatsOptions['tls'],
    private readonly visit?: Visit,
  ) {
    this.pool = poolOf(options.servers);
  }

  /** A server that fails the login goes last, so each configured server gets its turn. */
  async connect(protocol: Protocol): Promise<void> {
    this.#protocol = protocol;
    protocol.onClose(() => this.#closed.abort());
    if (this.visit !== undefined) return this.#connectVisit(protocol, this.visit.signal);
    for (let turn = 1; ; turn++) {
      const error = await this.#attempt(protocol);
      if (error === undefined) return;
      // If none has greeted, all have had the time that the caller gave them.
      const isOutOfTime = this.options.dial_timeout_ms !== undefined && !this.#isGreeted();
      const turns = Math.max(this.options.servers.length, this.pool.racedCount);
      if (turn >= turns || isOutOfTime) throw error;
    }
  }

  async #connectVisit(protocol: Protocol, signal: AbortSignal): Promise<void> {
    if (signal.aborted) throw new LinkError('closed', 'the connection was closed');
    const close = (): void => protocol.close();
    signal.addEventListener('abort', close);
    const error = await this.#attempt(protocol);
    signal.removeEventListener('abort', close);
    if (error !== undefined) throw error;
  }

  /** Aborts when the connection is closed for good. */
  get closed(): AbortSignal {
    return this.#closed.signal;
  }

  /** Leases depend on this connection, so it does not back off at once after a login that timed out. */
  markUrgent(): void {
    this.#isUrgent = true;
  }

  /** Rejects only if the connection is closed meanwhile. */
  async reconnect(protocol: Protocol): Promise<void> {
    const { signal } = this.#closed;
    if (this.#stable.aborted) this.#backoff = new Backoff(jitter, (this.options.refusal_retries ?? 0) + this.#others);
    let failure: Failure = 'unreachable';
    for (;;) {
      const pause_ms = this.#nextPause_ms(failure);
      if (pause_ms > 0) await delay(pause_ms, undefined, { signal });
      const error = await this.#attempt(protocol);
      if (error === undefined) return;
      if (protocol.isClosed()) throw error;
      this.onFailure(error);
      failure = error.failure;
    }
  }

  #nextPause_ms(failure: Failure): number {
    if (failure !== 'overloaded' || !this.#isUrgent || !this.#mayRepeat) return this.#backoff.next_ms(failure);
    this.#repeats++;
    return this.#backoff.next_ms('unreachable');
  }

  get #mayRepeat(): boolean {
    return this.visit === undefined && this.#repeats < LOGIN_REPEATS[this.#isUrgent ? 'urgent' : 'otherwise'];
  }

  async openSocket(signal: AbortSignal): Promise<Reached> {
    const guessFailed = (error: unknown): void => {
      this.#certificateError = error;
    };
    const timeout_ms = this.options.dial_timeout_ms ?? GREETING_TIMEOUT_MS;
    const late = delay(timeout_ms, undefined, { signal, ref: false }).then(() => {
      throw NatsError.errorForCode(ErrorCode.Timeout);
    });
    const dial = { tls: this.tls, signal, guessFailed };
    const dialling = this.visit === undefined ? this.pool.dial(dial) : this.pool.visit(this.visit, dial);
    const reached = await Promise.race([dialling, late]);
    this.#certificateError = undefined;
    this.#slowLogin = AbortSignal.timeout(SLOW_LOGIN_MS);
    this.server = reached.server;
    this.#onGreeting();
    return reached;
  }

  /** Resolves with whether its own server greeted first. */
  async leaveIfSilent(signal: AbortSignal): Promise<boolean> {
    return this.server !== undefined && this.pool.leaveIfSilent(this.server, { tls: this.tls, signal });
  }

  /** Of an open connection. */
  get socket(): Socket {
    return (this.#protocol as Protocol).socket();
  }

  sight(server: Server, signal: AbortSignal): Promise<Sighting | undefined> {
    return this.pool.sight(server, { tls: this.tls, signal });
  }

  /** Moves the open connection without interrupting it. If `server` does not let it in, it stays. */
  async moveTo(server: Server, overlap_ms: number, moved: () => void): Promise<void> {
    if (this.closed.aborted) return;
    const unused = new AbortController();
    const discard = (): void => unused.abort();
    const reasons = [AbortSignal.timeout(LOGIN_TIMEOUT_MS), this.closed];
    const keep = (): void => reasons.forEach((reason) => reason.removeEventListener('abort', discard));
    for (const reason of reasons) reason.addEventListener('abort', discard);
    try {
      const spare = await this.pool.reach(server, { tls: this.tls, signal: unused.signal });
      await this.#protocol?.handOver(spare, overlap_ms, () => {
        keep();
        this.server = server;
        this.pool.use(spare);
        moved();
      });
    } catch {
      keep();
      discard();
    }
  }

  get #others(): number {
    return this.pool.size - 1;
  }

  /** Dials and logs in. Resolves with the error, if that fails. */
  async #attempt(protocol: Protocol): Promise<DialError | undefined> {
    const ended = new AbortController();
    this.#slowLogin = undefined;
    this.#watchLogin(ended.signal).catch(() => undefined); // It rejects when the attempt has ended.
    this.#onGreeting = () => void this.#repeatLogin(protocol, ended.signal).catch(() => undefined);
    try {
      await protocol.dial();
      this.#stable = AbortSignal.timeout(STABLE_MS);
      this.#repeats = 0;
      return undefined;
    } catch (error) {
      if (this.#isGreeted() && this.server !== undefined) this.pool.tryLast(this.server);
      return this.#explain(this.#certificateError ?? error);
    } finally {
      ended.abort();
    }
  }

  #isGreeted(): boolean {
    return this.#slowLogin !== undefined;
  }

  /** A login may be slow because the server has frozen since its greeting. */
  async #watchLogin(signal: AbortSignal): Promise<void> {
    while (this.#others > 0 && this.visit === undefined) {
      await delay(SLOW_LOGIN_MS, undefined, { signal });
      if (this.#slowLogin?.aborted) void this.leaveIfSilent(AbortSignal.timeout(SLOW_LOGIN_MS));
    }
  }

  /** The earlier logins stay open, because they may only be slow. Rejects when the attempt has ended. */
  async #repeatLogin(protocol: Protocol, ended: AbortSignal): Promise<void> {
    for (;;) {
      await delay(REPEAT_LOGIN_MS, undefined, { signal: ended });
      if (!this.#mayRepeat) return;
      this.#repeats++;
      // Only the first login reports a failure: a repeat may be the one connection too many.
      this.#logInBeside(protocol, ended).catch(() => undefined);
    }
  }

  async #logInBeside(protocol: Protocol, ended: AbortSignal): Promise<void> {
    const unused = new AbortController();
    const discard = (): void => unused.abort();
    ended.addEventListener('abort', discard);
    const spare = await this.pool.dial({ tls: this.tls, signal: unused.signal });
    await protocol.overtake(spare, () => {
      ended.removeEventListener('abort', discard);
      this.server = spare.server;
    });
  }

  #explain(error: unknown): DialError {
    const { reason, why } = classifyDialError(error, this.options);
    const isRefused = reason === 'refused' || (error instanceof LoginEnded && error.isRefusal);
    const isOverloaded = this.#slowLogin?.aborted === true && (isRefused || isTimeout(error));
    const otherwise = isRefused ? 'refused' : 'unreachable';
    const servers = this.options.servers.map(withoutSecrets).join(', ');
    const text = `quorate: ${this.name} cannot connect to NATS at ${servers}: ${why}`;
    return new DialError(isOverloaded ? 'overloaded' : otherwise, reason, text, { cause: error });
  }
}
