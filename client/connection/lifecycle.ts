/**
 * Tracks whether a client's connection may *publish*, that is, send requests, or is closed for good. It may publish
 * while its *link*, the connection to NATS, is up. The link reconnects by itself. Closing cancels the timers and fails
 * the pending calls.
 */
import type { QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { closedClient } from './errors.js';

interface LifecycleActions {
  /** Sends the queued requests. */
  readonly sendWaiting: () => void;
  /** The members that were silent may be reachable by the new connection. */
  readonly forgetSilence: () => void;
  /** Fails every pending call, with an error that states whether it may have been applied. */
  readonly endCalls: () => void;
}

export class Lifecycle {
  readonly #clock: Clock;
  readonly #actions: LifecycleActions;
  readonly #timers = new Set<unknown>();
  readonly #cutOffListeners = new Set<(error: QuorateError) => void>();
  readonly #closed = new AbortController();
  #isPublishing = false;
  #isClosed = false;
  #closedBy: QuorateError | undefined;

  constructor(clock: Clock, actions: LifecycleActions) {
    this.#clock = clock;
    this.#actions = actions;
  }

  get isPublishing(): boolean {
    return this.#isPublishing;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Aborts when the connection closes, with the error that its calls get. */
  get closedSignal(): AbortSignal {
    return this.#closed.signal;
  }

  /** Set if the connection was closed because its link has ended, and not by the program. */
  get closedBy(): QuorateError | undefined {
    return this.#closedBy;
  }

  /** Reports the result of the first dial. */
  noteDial(result: 'opened' | 'refused'): void {
    if (result === 'opened') this.noteLink(true);
    else this.close();
  }

  /** Nothing is published while the link is down. */
  noteLink(isConnected: boolean): void {
    if (this.#isPublishing === isConnected || this.#isClosed) return;
    this.#isPublishing = isConnected;
    if (!isConnected) return;
    this.#actions.forgetSilence();
    this.#actions.sendWaiting();
  }

  close(cause?: QuorateError): void {
    if (this.#isClosed) return;
    this.#closedBy = cause;
    this.#isClosed = true;
    this.#isPublishing = false;
    this.#clearTimers();
    this.#actions.endCalls();
    this.#closed.abort(cause ?? closedClient());
  }

  /** `listener` is called when watchers and leases cannot go on: their history is lost, or the link has ended. */
  onCutOff(listener: (error: QuorateError) => void): void {
    this.#cutOffListeners.add(listener);
  }

  /** Calls `createError` once for each listener. */
  cutOff(createError: () => QuorateError): void {
    for (const listener of this.#cutOffListeners) listener(createError());
  }

  /** The timer is cancelled when the connection closes, so that it does not keep the program running. */
  setTimer(run: () => void, delay_ms: number): void {
    if (this.#isClosed) return;
    const timer = this.#clock.setTimeout(() => {
      this.#timers.delete(timer);
      run();
    }, delay_ms);
    this.#timers.add(timer);
  }

  #clearTimers(): void {
    for (const timer of this.#timers) this.#clock.clearTimeout(timer);
    this.#timers.clear();
  }
}
