/**
 * A task worker that has its own sessions, and opens a new one whenever it has lost the last. It ends in two ways:
 *
 * - Its `signal` aborts. It finishes the current tasks, and then revokes its lease.
 * - The client closes. The tasks' signals abort, and `close` waits for the tasks and the revocation (shutdown.ts).
 *
 * During an outage, neither waits for the revocation beyond a grace period. The lease then expires.
 */
import { isError } from '../../../common/api/errors.js';
import { type OptionNames, optionsOf } from '../../arguments/options.js';
import type { Client } from '../../types.js';
import { workAcrossSessions } from '../lasting-sessions.js';
import type { RecordOptions } from '../records.js';
import type { TimedSession } from '../session.js';
import { shutdownOf } from '../shutdown.js';
import { checkWorkerOptions, spaceWaiterFor, Worker, WORKER_OPTIONS, type WorkerOptions } from './task-worker.js';

/** Options of `work` without a session. */
export interface LastingWorkerOptions<Work = unknown> extends WorkerOptions<Work> {
  /** How long a task stays with a worker that died or is cut off; default 15,000. */
  readonly ttlMs?: number | undefined;
}

const OPTIONS: OptionNames<LastingWorkerOptions> = { ...WORKER_OPTIONS, ttlMs: true };
const DEFAULT_TTL_MS = 15_000;

/** Resolves only when `signal` has aborted. Rejects if the client closes first. */
export async function workUntilStopped(
  client: Client,
  prefix: string,
  given: LastingWorkerOptions,
  records: RecordOptions,
): Promise<void> {
  const { ttlMs = DEFAULT_TTL_MS, name, concurrency, signal, inspect } = optionsOf('work', given, OPTIONS);
  checkWorkerOptions(given);
  const space = spaceWaiterFor(client, prefix, given);
  /** The calls of `run` that have not ended. */
  const running = new Set<Promise<unknown>>();
  const run: WorkerOptions['run'] = (task, hold) => {
    // Called on `given`, because `run` may be a method that uses `this`.
    const work = Promise.resolve(given.run(task, hold));
    running.add(work);
    return work.finally(() => running.delete(work));
  };
  const stop = signal ?? new AbortController().signal;
  const shutdown = shutdownOf(client);
  const workDuring = async ({ session }: TimedSession): Promise<void> => {
    // [safety] This aborts the tasks' signals, but keeps their claims until the tasks have stopped.
    const unhook = shutdown.onBegin(() => session.orphan());
    try {
      await new Worker(session, prefix, { name, run, concurrency, signal, inspect }, records, space).run();
    } catch (error) {
      // A claim may find the lease gone before a renewal does.
      if (!isError(error, 'LeaseNotFound')) throw error;
    } finally {
      unhook();
      // The tasks of a lost session may still be running, and count towards the concurrency.
      await Promise.allSettled(running);
      await shutdown.withinGrace(session[Symbol.asyncDispose](), stop);
    }
  };
  await workAcrossSessions(client, { ttlMs, stop, space, workDuring });
}
