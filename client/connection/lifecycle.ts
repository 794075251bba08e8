/** Whether a connection may publish or is closed. It runs the connection's chart, and owns what ends with it. */
import { type Actor, createActor } from 'xstate';
import type { QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { connectionMachine } from '../../machines/client/connection.machine.js';

/** The actions of the chart, which describes them. */
interface LifecycleActions {
  readonly sendWaiting: () => void;
  readonly forgetSilence: () => void;
  readonly endCalls: () => void;
}

export class Lifecycle {
  readonly #clock: Clock;
  readonly #chart: Actor<typeof connectionMachine>;
  readonly #timers = new Set<unknown>();
  readonly #cutOffListeners = new Set<(error: QuorateError) => void>();
  #isPublishing = false;
  #isClosed = false;
  #closedBy: QuorateError | undefined;

  constructor(clock: Clock, actions: LifecycleActions) {
    this.#clock = clock;
    const endCalls = (): void => {
      this.#isClosed = true;
      this.#clearTimers();
      actions.endCalls();
    };
    this.#chart = createActor(connectionMachine.provide({ actions: { ...actions, endCalls } }));
    this.#chart.subscribe((snapshot) => {
      this.#isPublishing = snapshot.hasTag('publishing');
    });
    this.#chart.start();
  }

  get isPublishing(): boolean {
    return this.#isPublishing;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Set if the connection was closed because its link has ended, and not by the program. */
  get closedBy(): QuorateError | undefined {
    return this.#closedBy;
  }

  /** Reports the result of the first dial. */
  noteDial(result: 'opened' | 'refused'): void {
    this.#chart.send({ type: result });
  }

  /** A link has only a `connected` flag. This turns its changes into events for the chart. */
  noteLink(isConnected: boolean): void {
    if (this.#isPublishing === isConnected || this.#isClosed) return;
    this.#chart.send({ type: isConnected ? 'restored' : 'lost' });
  }

  close(cause?: QuorateError): void {
    if (this.#isClosed) return;
    this.#closedBy = cause;
    this.#chart.send({ type: 'closed' });
  }

  /** `listener` is called when watchers and leases cannot go on: their history is lost, or the link has ended. */
  onCutOff(listener: (error: QuorateError) => void): void {
    this.#cutOffListeners.add(listener);
  }

  /** Calls `createError` once for each listener. */
  cutOff(createError: () => QuorateError): void {
    for (const listener of this.#cutOffListeners) listener(createError());
  }

  /** The timer ends with the connection, so that it does not hold up a program that has closed its client. */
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
