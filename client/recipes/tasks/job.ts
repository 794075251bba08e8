/** One call of `work`: its options, and what the workers of all its sessions share. */
import type { QuorateError } from '../../../common/api/errors.js';
import { logFailure, notify } from '../../arguments/callbacks.js';
import { checkFunction } from '../../arguments/kinds.js';
import type { OptionKinds } from '../../arguments/options.js';
import type { Client, Comparison, Op } from '../../types.js';
import type { RecordOptions } from '../records.js';
import type { Inspect } from '../session.js';
import { SpaceWaiter } from '../space.js';
import { Places } from './places.js';
import { copyOf, type Task } from './task-records.js';
import { atLeast } from '../../arguments/numbers.js';
import { clockOf } from '../../hidden.js';

/** A worker's claim on the task that it runs. */
export interface TaskHold {
  /** Aborts when the claim may be lost, the task is canceled, or the attempt reaches its time limit. */
  readonly signal: AbortSignal;
  readonly fencingToken: number;
  /** A comparison that is true while this attempt has the task. Guard its transactions with it. */
  readonly isOwner: () => Comparison;
}

/** Options of `work`. */
export interface WorkerOptions<Work = unknown> {
  /** The worker's name in task records. */
  readonly name: string;
  /**
   * Does the work, and should stop when its signal aborts. Effects that must not repeat need the fencing token. The
   * result is stored as JSON; if it cannot be, the attempt fails. An `UnrecoverableError` prevents further attempts.
   */
  readonly run: (task: Task<Work>, hold: TaskHold) => unknown;
  /** How many tasks this worker runs at a time; default 1. */
  readonly concurrency?: number | undefined;
  /** The time limit for tasks that were scheduled without one. By default there is none. */
  readonly attemptTimeoutMs?: number | undefined;
  /**
   * Gets what `run` throws, unless its signal caused that, and every other reason for which an attempt fails here.
   * Without a task, it gets the values that are no task records, unless the scheduler has an `onInvalid`. The default
   * is `console.error`. If it throws, the worker stops and the call rejects.
   */
  readonly onError?: ((error: unknown, task: Task<Work> | undefined) => unknown) | undefined;
  /**
   * Gets the refusal when the worker begins to wait because the store or its prefix is full; default `console.error`.
   * The worker stops only if this throws.
   */
  readonly onFull?: ((error: QuorateError) => unknown) | undefined;
  /** Stops the worker after its current tasks. */
  readonly signal?: AbortSignal | undefined;
  readonly inspect?: Inspect | undefined;
}

export const WORKER_OPTIONS: OptionKinds<WorkerOptions> = {
  name: 'string',
  run: 'function',
  concurrency: 'number',
  attemptTimeoutMs: 'number',
  onError: 'function',
  onFull: 'function',
  signal: 'signal',
  inspect: 'inspector',
};

/** What the workers of one scheduler have in common. */
export interface Keeping extends RecordOptions {
  /** The operations that replace the put of a record that has finished or failed. */
  readonly onEnd?: ((task: Task) => readonly Op[]) | undefined;
}

export interface Job
  extends Pick<WorkerOptions, 'name' | 'run' | 'attemptTimeoutMs' | 'inspect'>, Pick<Keeping, 'onEnd'> {
  readonly prefix: string;
  readonly records: RecordOptions;
  readonly places: Places;
  readonly space: SpaceWaiter;
  /** Aborts when the program stops the worker, by its signal or by a callback that throws. */
  readonly stop: AbortSignal;
  /** Never throws. */
  readonly report: (error: unknown, task?: Task) => void;
}

/** Runs `work`. Rejects with its error or that of a callback, whichever came first. Later errors are logged. */
export async function withJob(
  client: Client,
  prefix: string,
  options: WorkerOptions,
  records: Keeping,
  work: (job: Job) => Promise<void>,
): Promise<void> {
  checkWorkerOptions(options);
  const { name, signal, inspect } = options;
  const worker = `the worker ${name} of ${prefix}`;
  const ended = new AbortController();
  const fail = (error: unknown): void => (ended.signal.aborted ? logFailure(worker, error) : ended.abort(error));
  const logError = (error: unknown, task: Task | undefined): void =>
    logFailure(task ? `attempt ${task.attempt} of the task ${JSON.stringify(task.name)} of ${prefix}` : worker, error);
  const logFull = ({ message }: Error): void => console.error(`quorate: ${worker} is waiting for space: ${message}`);
  const onError = options.onError ?? logError;
  const onFull = options.onFull ?? logFull;
  const report: Job['report'] = (error, task) => {
    const onFailure = (thrown: unknown): void => {
      if (thrown !== error) logError(error, task);
      fail(thrown);
    };
    notify('the onError of work', () => onError.call(options, error, task && copyOf(task)), onFailure);
  };
  const clock = clockOf(client);
  await work({
    name,
    // Called on `options`, because `run` may be a method that uses `this`.
    run: (task, hold) => options.run(task, hold),
    attemptTimeoutMs: options.attemptTimeoutMs ?? undefined,
    inspect,
    prefix,
    records: { onInvalid: records.onInvalid ?? report },
    onEnd: records.onEnd,
    places: new Places(clock, options.concurrency ?? 1),
    space: new SpaceWaiter(clock, (error) => notify('the onFull of work', () => onFull(error), fail)),
    stop: signal ? AbortSignal.any([signal, ended.signal]) : ended.signal,
    report,
  }).catch(fail);
  ended.signal.throwIfAborted();
  ended.abort();
}

function checkWorkerOptions(options: Partial<WorkerOptions> | undefined): void {
  checkFunction('the option run of work', options?.run);
  if (options?.concurrency != null) atLeast(1, 'concurrency', options.concurrency);
  if (options?.attemptTimeoutMs != null) atLeast(1, 'attemptTimeoutMs', options.attemptTimeoutMs);
}
