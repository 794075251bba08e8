/** Counts the tasks of a scheduler, and retries failed ones. Loaded on demand. */
import { retryTask } from '../recipes/tasks/operations.js';
import { isCanceled, recordKey, STATES, type Task, taskDecoder } from '../recipes/tasks/task-records.js';
import type { Client } from '../types.js';
import { type Decode, type Decoded, isInvalid } from '../values/codec.js';
import { isTooLarge } from '../../common/api/errors.js';
import { after } from '../../common/base/eventually.js';
import { longestOverdue, type Overdue, type Summarizer } from './summarize.js';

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
  readonly failed: readonly (TaskRow & { readonly revision: number })[];
  /** The tasks that no worker has started although they are due, the longest overdue first. */
  readonly overdue: readonly Overdue[];
  /** The values that are no task records. */
  readonly invalid: readonly { readonly key: string; readonly reason: string }[];
}

/** A free worker starts a task well within this time. */
const OVERDUE_MS = 1_000;

export function taskSummarizer(prefix: string): Summarizer<TaskRow, TaskSummary> {
  const decodeTask = taskDecoder(prefix);
  const decode: Decode<TaskRow> = (bytes, key) =>
    after(decodeTask(bytes, key), (task) => ('value' in task ? { value: rowOf(task.value) } : task));
  return {
    source: { key: recordKey(prefix, ''), prefix: true, decode },
    summaryOf: (found, now_ms) => summaryOf(prefix, found, now_ms),
  };
}

function summaryOf(prefix: string, found: readonly Decoded<TaskRow>[], now_ms: number): TaskSummary {
  const tasks = found.flatMap((record) => (isInvalid(record) ? [] : record));
  const byState = Map.groupBy(tasks, ({ value }) => value.state);
  const inState = (state: Task['state']) => byState.get(state) ?? [];
  const failed = inState('Failed').sort((a, b) => b.modRevision - a.modRevision);
  const waits = inState('Scheduled').map(({ value }) => ({
    name: value.name,
    overdue_ms: now_ms - (value.dueAtMs ?? NaN),
  }));
  return {
    prefix,
    counts: Object.fromEntries(STATES.map((state) => [state, inState(state).length])),
    failed: failed.map(({ value, modRevision }) => ({ ...value, revision: modRevision })),
    overdue: longestOverdue(waits, OVERDUE_MS),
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
