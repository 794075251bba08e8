/**
 * Tells the log of a *lapse*: a time in which something live, such as a view or a registration, is not kept up to date.
 * A lapse gets one line for each kind of cause, and one at its end. A short outage gets none.
 */
import { QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { messageOf } from '../../common/base/realms.js';
import { needsPolling, onAbort } from '../connection/wait.js';
import type { Client } from '../types.js';
import type { Watcher } from '../watch-types.js';
import { clockOf, hiddenOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';

/** Longer than a change of leader, or a move to another NATS server. */
const QUIET_MS = 10_000;

const kindOf = (cause: unknown): string => (cause instanceof QuorateError ? cause.code : 'Unavailable');

export class Lapse {
  readonly #client: Client;
  readonly #clock: Clock;
  readonly #closed: AbortSignal;
  readonly #what: string | undefined;
  /** The kinds of the causes that were logged in this lapse. */
  readonly #logged = new Set<string>();
  #cause: unknown;
  #stopTimer: (() => void) | undefined;

  /** `what` names the live thing, as in `the view of "flags/"`. Without it, nothing is logged. */
  constructor(client: Client, what: string | undefined) {
    this.#client = client;
    this.#clock = clockOf(client);
    this.#closed = hiddenOf(client).closed;
    this.#what = what;
  }

  /** Notes a cause that may soon pass. The latest cause is logged if the lapse lasts. */
  begin(cause: unknown = 'the cluster does not respond'): void {
    this.#cause = cause;
    const isKnown = this.#stopTimer !== undefined || this.#logged.size > 0;
    if (isKnown || this.#what === undefined || this.#closed.aborted) return;
    const timer = this.#clock.setTimeout(() => this.report(this.#cause), QUIET_MS);
    const unhook = onAbort(this.#closed, () => this.stopTimer());
    this.#stopTimer = () => {
      this.#clock.clearTimeout(timer);
      unhook();
    };
  }

  /**
   * Notes the outages of a watcher that continues a read. A member without a leader accepts watchers too, so only
   * `readLinearizably` shows that an outage is over.
   */
  follow(watcher: Watcher, readLinearizably: (scope: Scope) => Promise<unknown>): void {
    if (this.#what === undefined) return;
    /** Aborts at the next loss of a member. Undefined before the first. */
    let attachment: AbortController | undefined;
    const confirm = async ({ signal }: AbortController): Promise<void> => {
      await readLinearizably(Scope.until(this.#client, signal)).catch(() => undefined);
      if (!signal.aborted) this.end();
    };
    this.begin();
    watcher.on('disconnected', (reason) => {
      attachment?.abort();
      attachment = new AbortController();
      this.begin(reason);
    });
    watcher.on('connected', () => {
      if (attachment === undefined) this.end();
      else void confirm(attachment);
    });
    watcher.on('end', () => {
      attachment?.abort();
      this.stopTimer();
    });
    // What is polled instead is as recent as its last read.
    watcher.created.catch((error: unknown) => {
      if (needsPolling(error)) this.end();
    });
  }

  /** A client that passes each of its watchers to `follow`. */
  following(client: Client, readLinearizably: (scope: Scope) => Promise<unknown>): Client {
    const watch: Client['watch'] = (key, options) => {
      const watcher = client.watch(key, options);
      this.follow(watcher, readLinearizably);
      return watcher;
    };
    return Object.create(client, { watch: { value: watch } }) as Client;
  }

  hasReported(cause: unknown): boolean {
    return this.#logged.has(kindOf(cause));
  }

  /** Logs a cause at once. */
  report(cause: unknown): void {
    this.stopTimer();
    if (this.hasReported(cause)) return;
    this.#logged.add(kindOf(cause));
    this.#log(`is not up to date, and the client keeps trying: ${messageOf(cause).replace(/^quorate: /, '')}`);
  }

  /** The live thing is up to date. */
  end(): void {
    this.stopTimer();
    if (this.#logged.size > 0) this.#log('is up to date again');
    this.#logged.clear();
  }

  /** Nothing waits for the cluster now. That does not show that the lapse is over. */
  stopTimer(): void {
    this.#stopTimer?.();
    this.#stopTimer = undefined;
  }

  #log(text: string): void {
    if (this.#what !== undefined) console.error('quorate: %s %s', this.#what, text);
  }
}
