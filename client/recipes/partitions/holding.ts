/** Runs the chart of one claimed partition: it calls the function, aborts its signal, and reports its failures. */
import { createActor } from 'xstate';
import type { QueuePosition } from '../../../machines/client/contender.machine.js';
import { type PartitionInput, partitionMachine } from '../../../machines/client/partition.machine.js';
import { QuorateError } from '../../../common/api/errors.js';
import type { Exclusive } from '../locks/exclusively.js';
import { createGuard, isAbortOf, overdueError, REPEAT_PAUSE_MS, safeTimeLeft, stopTimeOf } from '../locks/guard.js';
import { LockLostError } from '../locks/lock-errors.js';
import { guardOf } from '../locks/lock-queue.js';
import { actorOptions, type Inspect, type TimedSession } from '../session.js';
import { clockOf } from '../../hidden.js';
import { whenAborted } from '../../connection/wait.js';

/** What all sessions of one call share. A partition has the name that it has in keys. */
export interface Job {
  readonly name: string;
  readonly work: (partition: string, exclusive: Exclusive) => unknown;
  /** Never throws. */
  readonly report: (error: unknown, partition?: string) => void;
  /** Aborts when the worker is to leave. */
  readonly stop: AbortSignal;
  readonly inspect: Inspect | undefined;
}

export class Holding {
  readonly position: QueuePosition;
  /** Resolves when the key is gone and the function has returned. */
  readonly ended: Promise<void>;
  readonly #job: Job;
  readonly #timed: TimedSession;
  readonly #partition: string;
  readonly #unwanted = new AbortController();
  readonly #gone = new AbortController();
  readonly #chart;

  constructor(job: Job, timed: TimedSession, partition: string, position: QueuePosition) {
    this.position = position;
    this.#job = job;
    this.#timed = timed;
    this.#partition = partition;
    const stop_ms = stopTimeOf(timed.session);
    const what = `the function for partition ${partition} of ${job.name}`;
    const input: PartitionInput = {
      work: () => this.#run(),
      mayRun: () => !this.#unwanted.signal.aborted && !job.stop.aborted && safeTimeLeft(timed) > 0,
      reportOverdue: () => job.report(overdueError(what, stop_ms), partition),
      pause_ms: REPEAT_PAUSE_MS,
      stop_ms,
    };
    const options = actorOptions(`partition ${partition} of ${job.name}`, job.inspect);
    this.#chart = createActor(partitionMachine, { ...options, input, clock: clockOf(timed.session.client) });
    this.ended = new Promise((resolve) => this.#chart.subscribe({ complete: resolve }));
  }

  get state() {
    const { value } = this.#chart.getSnapshot();
    return typeof value === 'string' ? value : 'running';
  }

  /** Whether the function still runs a third of the TTL after its signal aborted. */
  get isOverdue(): boolean {
    return this.#chart.getSnapshot().matches({ running: 'overdue' });
  }

  /** Calls `listener` at each change of state, and after `ended` has resolved. */
  onChange(listener: () => void): void {
    this.#chart.subscribe(listener);
    void this.ended.then(listener);
  }

  start(): void {
    this.#chart.start();
    whenAborted(this.#unwanted.signal, () => this.#send('unwanted'));
    whenAborted(this.#gone.signal, () => this.#send('gone'));
  }

  /** Stops the function, so that the key can be released. By default the reason is a move to another worker. */
  giveUp(reason?: unknown): void {
    if (this.#unwanted.signal.aborted) return;
    const text = `quorate: partition ${this.#partition} of ${this.#job.name} moves to another worker`;
    this.#unwanted.abort(reason ?? new QuorateError('Canceled', text));
  }

  /** Reports that the key is gone, or may be. */
  lose(why: string, cause?: unknown): void {
    if (!this.#gone.signal.aborted) this.#gone.abort(new LockLostError(this.position.key, why, cause));
  }

  #send(type: 'unwanted' | 'gone' | 'aborted'): void {
    if (this.#chart.getSnapshot().status === 'active') this.#chart.send({ type });
  }

  async #run(): Promise<void> {
    const fencingToken = this.position.revision;
    const isOwner = () => guardOf(this.#timed.session.client, this.position);
    const held = { key: this.position.key, fencingToken, isOwner, signal: this.#gone.signal };
    const ended = new AbortController();
    const unhookUnwanted = whenAborted(this.#unwanted.signal, () => ended.abort(this.#unwanted.signal.reason));
    const { signal, stop } = createGuard({ ...this.#timed, held }, ended.signal);
    const unhookSignal = whenAborted(signal, () => this.#send('aborted'));
    try {
      signal.throwIfAborted();
      await this.#job.work(this.#partition, { signal, fencingToken, isOwner });
    } catch (error) {
      if (!isAbortOf(signal, error)) this.#job.report(error, this.#partition);
    }
    unhookUnwanted();
    unhookSignal();
    // What the function has left running must not overlap with its next run.
    if (!signal.aborted) ended.abort();
    stop();
  }
}
