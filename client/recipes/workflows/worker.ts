/** A workflow's worker. It owns a share of the partitions (owner.ts), and runs the invoked promises as tasks. */
import { createActor, toPromise } from 'xstate';
import { badRequest } from '../../../common/api/errors.js';
import { logFailure, notify } from '../../arguments/callbacks.js';
import { isForeign } from '../../connection/errors.js';
import { unlessAborted } from '../../connection/wait.js';
import { clockOf } from '../../hidden.js';
import { Scope } from '../../scope/scope.js';
import { op } from '../../txn.js';
import type { Client, Op } from '../../types.js';
import { thisProcess } from '../locks/lock-owner.js';
import { type OwnedPartition, sharePartitions } from '../partitions/share-partitions.js';
import { jsonCopy, toJson } from '../records.js';
import { isNoSpace, SpaceWaiter } from '../space.js';
import { plainError } from '../tasks/failures.js';
import { type LastingWorkerOptions, workUntilStopped } from '../tasks/lasting-worker.js';
import { recordKey, type Task } from '../tasks/task-records.js';
import type { Chart } from './chart.js';
import { own } from './owner.js';
import { keysOf, type Letter, PARTITIONS, queueOf, tasksOf, type Work } from './records.js';
import type { WorkflowWorkerOptions } from './types.js';

/** Resolves when `signal` has aborted. Rejects if either of its two parts does, or `onError`. */
export async function work(client: Client, chart: Chart, options: WorkflowWorkerOptions): Promise<void> {
  const { name } = chart;
  const { ttlMs, concurrency = 100, onError = (error) => logFailure(`a worker of ${name}`, error) } = options;
  const failed = new AbortController();
  const fail = (error: unknown): void => failed.abort(error);
  const signal = options.signal ? AbortSignal.any([options.signal, failed.signal]) : failed.signal;
  const listener = `the onError of ${name}`;
  const failOrLog = (error: unknown): void => (signal.aborted ? logFailure(listener, error) : fail(error));
  const tell = (error: unknown, id?: string): void => notify(listener, () => onError(error, id), failOrLog);
  const space = new SpaceWaiter(clockOf(client), tell);
  const report = (error: unknown, id?: string): void => (isNoSpace(error) ? space.note(error) : tell(error, id));
  const serve = ({ partition, signal: owned, isOwner }: OwnedPartition<number>): Promise<void> =>
    own({ chart, scope: Scope.until(client, owned), isOwner, report }, queueOf(name, partition)).catch((error) => {
      if (!owned.aborted && !isForeign(error)) throw error;
    });
  const worker: LastingWorkerOptions = {
    name: Object.values(thisProcess()).join(':'),
    run: (task, hold) => invoke(chart, task.work as Work, hold.signal),
    onError: (error, task) => report(error, (task?.work as Work | undefined)?.instance),
    onFull: report,
  };
  const keeping = { onEnd: (task: Task) => deliveryOf(name, task) };
  await Promise.all([
    workUntilStopped(client, tasksOf(name), { ...worker, concurrency, ttlMs, signal }, keeping).catch(fail),
    sharePartitions(client, name, PARTITIONS, serve, { ttlMs, signal, onError: (error) => report(error) }).catch(fail),
  ]);
  failed.signal.throwIfAborted();
}

/** Runs the promise. Its `self.id` is the key for idempotence. A rejection is a result too, and fails no attempt. */
async function invoke({ name, promises }: Chart, { src, task, input }: Work, signal: AbortSignal): Promise<Letter> {
  const logic = promises.get(src);
  if (logic === undefined) throw badRequest(`client: this version of ${name} does not invoke ${src}`);
  const actor = createActor(logic, { id: `${name}/${task}`, input });
  const resolved = toPromise(actor).then((output: unknown) => jsonCopy({ output }, `the result of ${src}`));
  const settled = resolved.catch((error: unknown) => ({ error: plainError(error) }));
  actor.start();
  // Stopping the actor aborts the promise's signal, if it still runs.
  return unlessAborted<Letter>(settled, signal).finally(() => actor.stop());
}

/** [safety] The task's record turns into a letter in one transaction, so its result arrives once. */
function deliveryOf(name: string, { name: task, work, result, failures, endedAtMs }: Task): Op[] {
  const outcome = (result as Letter | null) ?? { error: { name: 'Error', message: failures.at(-1)?.error } };
  const letter = toJson({ work, ...outcome, atMs: endedAtMs });
  return [
    op.delete(recordKey(tasksOf(name), task)),
    op.put(keysOf(name, (work as Work).instance).inbox + task, letter),
  ];
}
