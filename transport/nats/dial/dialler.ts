/**
 * Logs in at a NATS server for one connection, and explains a failure. The pool finds a server that *greets*, that is,
 * sends its INFO message (server-pool.ts). This file then sends the credentials, and repeats a login that gets no
 * answer. A *visit* is a second login beside the one in use, for example to test another server.
 */
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { type ConnectionOptions as NatsOptions, ErrorCode, NatsError } from 'nats';
import type { Clock } from '../../../common/base/clock.js';
import type { Failure } from '../../../machines/nats/backoff.js';
import type { Server } from '../../../machines/nats/connection.machine.js';
import { accessOptions, type ConnectionOptions, optionNames, wrongAccess } from '../credentials/credentials.js';
import { classifyDialError, DialError, isLoginRejected, isTimeout, LoginEnded } from '../errors.js';
import { withoutSecrets } from '../server-urls.js';
import { childOf } from './attempts.js';
import { certificatesOf, expiredText, expiriesOf } from './certificates.js';
import { CredentialChoice } from './credential-choice.js';
import { type Login, logIn } from './login.js';
import { type Dial, GREETING_TIMEOUT_MS, poolOf, type Reached, type ServerPool } from './server-pool.js';

/** As in nats.js. An auth callout keeps checking an abandoned login, so a shorter timeout only adds to its work. */
export const LOGIN_TIMEOUT_MS = 20_000;
/** A login that fails after this time has probably waited in a queue. */
export const SLOW_LOGIN_MS = 1_000;
/**
 * NATS drops a login that comes before its auth callout is back, and says so only after its own timeout. So a login
 * without an answer is repeated at this interval. It is just above the default of that timeout.
 */
const REPEAT_LOGIN_MS = 2_100;
/** The most repeats in one outage. A queued login looks the same, and each repeat lengthens the queue. */
const LOGIN_REPEATS = { urgent: 4, otherwise: 1 };

/** The server for a second login: a given server, or the next that is not in `visited`, where it is then added. */
export type Choice = Server | { readonly own: Server | undefined; readonly visited: Set<string> };

export class Dialler {
  readonly pool: ServerPool;
  #natsOptions: NatsOptions | undefined;
  #credentials: CredentialChoice | undefined;
  #isUrgent = false;
  /** The logins of this outage that were repeated early. */
  #repeats = 0;
  /** The names of the servers that have rejected all credentials. */
  readonly #rejecting = new Set<string>();

  constructor(
    private readonly options: ConnectionOptions,
    readonly name: string,
    private readonly clock?: Pick<Clock, 'wall_ms'>,
  ) {
    this.pool = poolOf(options.servers);
  }

  /** Leases depend on this connection, so it repeats its login more often. */
  markUrgent(): void {
    this.#isUrgent = true;
  }

  /** Logs in at the first server that greets, or throws a DialError. `signal` also closes an established login. */
  async dial(signal: AbortSignal): Promise<Login> {
    this.#check();
    const attempt = childOf(signal);
    let reached: Reached | undefined;
    let slow: AbortSignal | undefined;
    try {
      reached = await this.#reach(attempt.signal, (dial) => this.pool.dial(dial));
      slow = AbortSignal.timeout(SLOW_LOGIN_MS);
      const login = await this.#tryCredentials(reached, attempt.signal, (each, options) =>
        this.#logInPatiently(each, options, attempt.signal),
      );
      this.#repeats = 0;
      return login;
    } catch (error) {
      attempt.abort();
      if (reached !== undefined && !signal.aborted) this.pool.tryLast(reached.server);
      throw this.#explain(error, reached !== undefined, slow?.aborted === true);
    }
  }

  /** Opens a second login without changing the pool. Throws a DialError. `signal` also closes an open login. */
  async visit(choice: Choice, signal: AbortSignal, name = `route test of ${this.name}`): Promise<Login> {
    const attempt = childOf(signal);
    try {
      const reached = await this.#reach(attempt.signal, (dial) =>
        'visited' in choice ? this.pool.reachNext(choice.own, choice.visited, dial) : this.pool.reach(choice, dial),
      );
      const login = await this.#tryCredentials(reached, attempt.signal, (each, options) =>
        logIn(each, { ...options, name }),
      );
      void login.nats.closed().then(() => attempt.abort());
      return login;
    } catch (error) {
      attempt.abort();
      throw this.#explain(error, false, false);
    }
  }

  /** The servers that have rejected the login since the last call. */
  takeRejecting(): readonly string[] {
    const names = [...this.#rejecting];
    this.#rejecting.clear();
    return names;
  }

  /** What the pool needs to open a socket for this connection. */
  dialWith(signal: AbortSignal): Dial {
    return { tls: this.#natsOptions?.tls, signal };
  }

  #check(): void {
    if (this.#natsOptions !== undefined) return;
    const { options, name } = this;
    const wrong = wrongAccess(options, optionNames);
    if (wrong.length > 0) throw new DialError('refused', 'refused', 1, 'refused', `quorate: ${wrong.join('; ')}`);
    const timeout = options.dial_timeout_ms ?? LOGIN_TIMEOUT_MS;
    const pings = { pingInterval: 5_000, maxPingOut: 2 };
    this.#natsOptions = { ...accessOptions(options), ...pings, name, timeout, noAsyncTraces: true };
    this.#credentials = new CredentialChoice(options);
  }

  async #reach(signal: AbortSignal, reach: (dial: Dial) => Promise<Reached>): Promise<Reached> {
    signal.throwIfAborted();
    // The likely reason if the dial then times out without a greeting.
    let certificateError: unknown;
    const guessFailed = (error: unknown): void => {
      certificateError = error;
    };
    const timeout_ms = this.options.dial_timeout_ms ?? GREETING_TIMEOUT_MS;
    const waiting = childOf(signal);
    // This timer keeps the process alive, so that a dial ends with an error even if it has no socket left.
    const late = delay(timeout_ms, undefined, { signal: waiting.signal }).then(async () => {
      // After a stall, the greeting may not have been read yet.
      await nextTurn();
      throw NatsError.errorForCode(ErrorCode.Timeout);
    });
    try {
      return await Promise.race([reach({ ...this.dialWith(signal), guessFailed }), late]);
    } catch (error) {
      throw certificateError ?? error;
    } finally {
      waiting.abort();
    }
  }

  /** A server that rejects the credentials is tried with the next in order. The first rejection is reported. */
  async #tryCredentials(first: Reached, signal: AbortSignal, attempt: typeof logIn): Promise<Login> {
    const credentials = this.#credentials as CredentialChoice;
    const again = (): Promise<Reached> => this.#reach(signal, (dial) => this.pool.reach(first.server, dial));
    let rejection: unknown;
    for (const choice of credentials.inOrder()) {
      const reached = rejection === undefined ? first : await again();
      try {
        const login = await attempt(reached, { ...this.#natsOptions, ...choice.options });
        credentials.noteAccepted(choice);
        // This server has stopped rejecting the login, so the other servers may have stopped too.
        if (this.#rejecting.has(first.server.name)) this.#rejecting.clear();
        return login;
      } catch (error) {
        if (!isLoginRejected(error)) throw error;
        rejection ??= error;
      }
    }
    this.#rejecting.add(first.server.name);
    throw rejection;
  }

  /** The first login and its repeats race. Only the first reports a failure: a repeat may exceed a limit. */
  async #logInPatiently(first: Reached, options: NatsOptions, signal: AbortSignal): Promise<Login> {
    const waiting = childOf(signal);
    const sockets = new Set([first.socket]);
    try {
      const login = await new Promise<Login>((resolve, reject) => {
        const repeat = async (): Promise<void> => {
          const reached = await this.#reachForRepeat(first.server, signal);
          sockets.add(reached.socket);
          if (waiting.signal.aborted) reached.socket.destroy();
          else resolve(await logIn(reached, options));
        };
        logIn(first, options).then(resolve, reject);
        whileWaiting(REPEAT_LOGIN_MS, waiting.signal, () => this.#takeRepeat() && repeat());
        whileWaiting(SLOW_LOGIN_MS, waiting.signal, () => this.pool.size > 1 && this.#leaveIfFrozen(first, waiting));
      });
      sockets.delete(login.socket);
      if (login.socket !== first.socket) this.pool.prefer(login.server);
      return login;
    } finally {
      waiting.abort();
      for (const socket of sockets) socket.destroy();
    }
  }

  /** A server greets before it has heard anything, so the login may never reach it. Another server is safer. */
  async #reachForRepeat(slow: Server, signal: AbortSignal): Promise<Reached> {
    const dial = this.dialWith(signal);
    const other = await this.pool.firstToGreet(slow, dial, 'others');
    if (other === undefined) return this.pool.dial(dial);
    // If this one does not answer either, the next repeat goes elsewhere.
    this.pool.tryLast(other);
    return this.pool.reach(other, dial);
  }

  /** A login may be slow because the server has frozen since its greeting. */
  async #leaveIfFrozen({ server, socket }: Reached, { signal }: AbortController): Promise<void> {
    const first = await this.pool.firstToGreet(server, this.dialWith(signal));
    if (first === undefined || first === server || signal.aborted) return;
    this.pool.leave(server, first);
    socket.destroy();
  }

  #takeRepeat(): boolean {
    if (this.#repeats >= LOGIN_REPEATS[this.#isUrgent ? 'urgent' : 'otherwise']) return false;
    this.#repeats++;
    return true;
  }

  /** Returns a note for the error if the client certificate has expired. */
  #ownExpiry(): string | undefined {
    const [expiry] = expiriesOf(certificatesOf(this.#natsOptions?.tls?.cert ?? ''));
    const now_ms = this.clock?.wall_ms() ?? -Infinity;
    return expiry !== undefined && expiry.end_ms < now_ms ? expiredText(expiry) : undefined;
  }

  #explain(error: unknown, hasGreeted: boolean, wasSlow: boolean): DialError {
    const { servers, dial_timeout_ms, refusal_retries = 0 } = this.options;
    const { reason, why } = classifyDialError(
      error,
      { ...this.options, ...this.#credentials?.newest },
      this.#ownExpiry(),
    );
    const isRefused = reason === 'refused' || (error instanceof LoginEnded && error.isRefusal);
    const isOverloaded = wasSlow && (isRefused || isTimeout(error));
    let failure: Failure = isRefused ? 'refused' : 'unreachable';
    if (isOverloaded) failure = 'overloaded';
    const backoff = isOverloaded && this.#isUrgent && this.#takeRepeat() ? 'unreachable' : failure;
    // `turns` is how many dials a connection that has never been open makes before it gives up. If no server has
    // greeted, all of them have had the time that the caller allowed.
    const isOutOfTime = dial_timeout_ms !== undefined && !hasGreeted;
    const turns = isOutOfTime ? 1 : this.pool.size + (reason === 'refused' ? refusal_retries : 0);
    const text = `quorate: ${this.name} cannot connect to NATS at ${servers.map(withoutSecrets).join(', ')}: ${why}`;
    return new DialError(failure, backoff, turns, reason, text, { cause: error });
  }
}

/** Starts `work` at each interval until the signal aborts. Its failures do not count. */
function whileWaiting(interval_ms: number, signal: AbortSignal, work: () => Promise<void> | false): void {
  const again = (): void => {
    Promise.resolve(work()).catch(() => undefined);
    whileWaiting(interval_ms, signal, work);
  };
  delay(interval_ms, undefined, { signal }).then(again, () => undefined);
}
