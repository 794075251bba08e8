/** Counts the tasks of a scheduler, and retries failed ones. Loaded on demand. */
import { readTasks, retryTask } from '../../../client/recipes/tasks/operations.js';
import { isCanceled, STATES, type Task, taskDecoder } from '../../../client/recipes/tasks/task-records.js';
import { Scope } from '../../../client/scope/scope.js';
import type { Client } from '../../../client/types.js';
import { type Decode, isInvalid } from '../../../client/values/codec.js';
import { isTooLarge } from '../../../common/api/errors.js';
import { after } from '../../../common/base/eventually.js';

/** A task without its input and its result, which may be large. */
export interface TaskRow extends Pick<Task, 'name' | 'state' | 'attempt' | 'dueAtMs' | 'endedAtMs'> {
  readonly canceled: boolean;
  /** The last failure of a failed task. */
  readonly failure: Partial<Task['failures'][number]> | undefined;
}

export interface TaskSummary {
  readonly prefix: string;
  readonly counts: Readonly<Record<string, number>>;
  /** The latest first. */
  readonly failed: readonly TaskRow[];
  /** The tasks that no worker has started although they are due, the longest overdue first. */
  readonly overdue: readonly { readonly name: string; readonly overdue_ms: number }[];
  /** The values that are no task records. */
  readonly invalid: readonly { readonly key: string; readonly reason: string }[];
}

/** A free worker starts a task well within this time. */
const OVERDUE_MS = 1_000;

export async function summarize(client: Client, prefix: string): Promise<TaskSummary> {
  const decodeTask = taskDecoder(prefix);
  const decode: Decode<TaskRow> = (bytes, key) =>
    after(decodeTask(bytes, key), (task) => ('value' in task ? { value: rowOf(task.value) } : task));
  const { earliest_ms } = await Scope.ofCall(client).time();
  const found = await readTasks(client, prefix, { decode });
  const tasks = found.flatMap((record) => (isInvalid(record) ? [] : record));
  const inState = (state: string) => tasks.filter(({ value }) => value.state === state);
  const failed = inState('Failed').sort((a, b) => b.modRevision - a.modRevision);
  const waits = inState('Scheduled').map(({ value }) => ({
    name: value.name,
    overdue_ms: earliest_ms - (value.dueAtMs ?? NaN),
  }));
  return {
    prefix,
    counts: Object.fromEntries(STATES.map((state) => [state, inState(state).length])),
    failed: failed.map(({ value }) => value),
    overdue: waits.filter(({ overdue_ms }) => overdue_ms > OVERDUE_MS).sort((a, b) => b.overdue_ms - a.overdue_ms),
    invalid: found.filter(isInvalid).map(({ key, reason }) => ({ key, reason })),
  };
}

function rowOf(task: Task): TaskRow {
  const { name, state, attempt, dueAtMs, endedAtMs, failures } = task;
  const failure = state === 'Failed' ? failures.at(-1) : undefined;
  return { name, state, attempt, dueAtMs, endedAtMs, canceled: isCanceled(task), failure };
}

/** False unless the task has failed, and is small enough to be written again. */
export const retry = (client: Client, prefix: string, name: string): Promise<boolean> =>
  retryTask(client, prefix, name).catch((error: unknown) => {
    if (!isTooLarge(error)) throw error;
    return false;
  });
