/** A workflow's worker. It owns a share of the partitions (owner.ts), and runs the invoked promises as tasks. */
import { createActor, toPromise } from 'xstate';
import { fromText } from '../../../common/base/bytes.js';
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
import { plainError, textOfThrown } from '../tasks/failures.js';
import { type LastingWorkerOptions, workUntilStopped } from '../tasks/lasting-worker.js';
import { recordKey, type Task } from '../tasks/task-records.js';
import type { Chart } from './chart.js';
import { readInstance } from './operations.js';
import { own } from './owner.js';
import { keysOf, PARTITIONS, queueOf, type Result, runs, tasksOf, type Work } from './records.js';
import type { WorkflowWorkerOptions } from './types.js';

const OUTPUT_BYTES_MAX = 1024 * 1024;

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
    run: (task, hold) => invoke(Scope.until(client, hold.signal), chart, task.work as Work),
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
async function invoke(scope: Scope, { name, promises }: Chart, { instance, src, task, input }: Work): Promise<Result> {
  const logic = promises.get(src);
  if (logic === undefined) return { problem: 'the machine of the worker that got it has no such actor' };
  const record = await readInstance(scope, name, instance);
  const actor = createActor(logic, { id: `${name}/${task}`, input });
  const settled = toPromise(actor).then(resultOf, (error: unknown) => ({ error: plainError(error) }));
  actor.start();
  const isLeft = record === undefined || !runs(record.value, task);
  // Stopping the actor aborts the promise's signal, if it still runs.
  return unlessAborted(isLeft ? Promise.resolve({}) : settled, scope.signal).finally(() => actor.stop());
}

/** [safety] A promise that has resolved must not reach `onError`, from where the machine may invoke it anew. */
function resultOf(output: unknown): Result {
  try {
    const result = jsonCopy({ output }, 'its output');
    return fromText(toJson(result)).length > OUTPUT_BYTES_MAX ? { problem: 'its output exceeds 1 MiB' } : result;
  } catch (error) {
    return { problem: textOfThrown(error) };
  }
}

/** [safety] The task's record turns into a letter in one transaction, so its result arrives once. */
function deliveryOf(name: string, { name: task, work, result, failures, endedAtMs }: Task): Op[] {
  const outcome = (result as Result | null) ?? { problem: String(failures.at(-1)?.error) };
  const letter = toJson({ work, ...outcome, atMs: endedAtMs });
  const { inbox } = keysOf(name, (work as Work).instance);
  return [op.delete(recordKey(tasksOf(name), task)), op.put(inbox + task, letter)];
}
