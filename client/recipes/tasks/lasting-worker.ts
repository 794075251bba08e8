/**
 * A task worker that has its own sessions, and opens a new one whenever it has lost the last. It ends in two ways:
 *
 * - Its `signal` aborts. It finishes the current tasks, and then revokes its lease.
 * - The client closes. The tasks' signals abort, and `close` waits for the tasks and the revocation (shutdown.ts).
 *
 * During an outage, neither waits for the revocation beyond a grace period. The lease then expires.
 */
import { isError } from '../../../common/api/errors.js';
import { type OptionKinds, optionsOf } from '../../arguments/options.js';
import type { Client } from '../../types.js';
import { workAcrossSessions } from '../lasting-sessions.js';
import type { Session } from '../session.js';
import { type Job, type Keeping, withJob, WORKER_OPTIONS, type WorkerOptions } from './job.js';
import { Worker } from './task-worker.js';
import { shutdownOf } from '../../hidden.js';

/** Options of `work` without a session. */
export interface LastingWorkerOptions<Work = unknown> extends WorkerOptions<Work> {
  /** How long a task stays with a worker that died or is cut off; default 15,000. */
  readonly ttlMs?: number | undefined;
}

const OPTIONS: OptionKinds<LastingWorkerOptions> = { ...WORKER_OPTIONS, ttlMs: 'number' };
const DEFAULT_TTL_MS = 15_000;

/** Resolves only when `signal` has aborted. Rejects if the client closes first. */
export async function workUntilStopped(
  client: Client,
  prefix: string,
  given: LastingWorkerOptions,
  records: Keeping,
): Promise<void> {
  const { ttlMs = DEFAULT_TTL_MS } = optionsOf('work', given, OPTIONS);
  await withJob(client, prefix, given, records, async (job) => {
    const { stop, space, places } = job;
    try {
      await workAcrossSessions(client, { ttlMs, stop, space, workDuring: ({ session }) => workDuring(job, session) });
    } finally {
      await shutdownOf(client).waitFor(places.allFreed());
    }
  });
}

/** After a lost session, it does not wait for the tasks. They keep their places, and the other places go on. */
async function workDuring(job: Job, session: Session): Promise<void> {
  const shutdown = shutdownOf(session.client);
  // [safety] This aborts the tasks' signals, but keeps their claims until the tasks have stopped.
  const unhook = shutdown.onBegin(() => session.orphan());
  try {
    await new Worker(job, session).run();
  } catch (error) {
    // A claim may find the lease gone before a renewal does.
    if (!isError(error, 'LeaseNotFound')) throw error;
  } finally {
    unhook();
    if (shutdown.signal.aborted) await job.places.allFreed();
    await shutdown.withinGrace(session[Symbol.asyncDispose](), job.stop);
  }
}
