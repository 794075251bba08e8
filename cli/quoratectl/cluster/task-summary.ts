/** Counts the tasks of a scheduler, and retries failed ones. Loaded on demand. */
import { readTasks, retryTask } from '../../../client/recipes/tasks/operations.js';
import { isCanceled, recordKey, STATES, type Task, taskDecoder } from '../../../client/recipes/tasks/task-records.js';
import type { Client } from '../../../client/types.js';
import { type Decode, isInvalid } from '../../../client/values/codec.js';
import { isError, isTooLarge } from '../../../common/api/errors.js';
import { after } from '../../../common/base/eventually.js';

/** A task without its input and its result, which may be large. */
export interface TaskRow extends Pick<Task, 'name' | 'state' | 'attempt' | 'endedAtMs'> {
  readonly canceled: boolean;
  /** The last failure of a failed task. */
  readonly failure: Partial<Task['failures'][number]> | undefined;
}

export interface TaskSummary {
  readonly prefix: string;
  readonly counts: Readonly<Record<string, number>>;
  /** The latest first. */
  readonly failed: readonly TaskRow[];
  /** The values that are no task records. */
  readonly invalid: readonly { readonly key: string; readonly reason: string }[];
}

/** Retries that are under way at a time. */
const RETRIES_MAX = 128;

/** The shell's completion ends a prefix with a slash, which most schedulers do not have. */
export async function prefixMeantBy(client: Client, typed: string): Promise<string> {
  if (!typed.endsWith('/')) return typed;
  // A narrow permission covers only the right prefix.
  const found = await client.kv.get(recordKey(typed, ''), { prefix: true, countOnly: true }).catch((error: unknown) => {
    if (!isError(error, 'PermissionDenied')) throw error;
  });
  return found?.count ? typed : typed.slice(0, -1);
}

export async function summarize(client: Client, prefix: string): Promise<TaskSummary> {
  const decodeTask = taskDecoder(prefix);
  const decode: Decode<TaskRow> = (bytes, key) =>
    after(decodeTask(bytes, key), (task) => ('value' in task ? { value: rowOf(task.value) } : task));
  const found = await readTasks(client, prefix, { decode });
  const tasks = found.flatMap((record) => (isInvalid(record) ? [] : record));
  const inState = (state: string) => tasks.filter(({ value }) => value.state === state);
  const failed = inState('Failed').sort((a, b) => b.modRevision - a.modRevision);
  return {
    prefix,
    counts: Object.fromEntries(STATES.map((state) => [state, inState(state).length])),
    failed: failed.map(({ value }) => value),
    invalid: found.filter(isInvalid).map(({ key, reason }) => ({ key, reason })),
  };
}

function rowOf(task: Task): TaskRow {
  const { name, state, attempt, endedAtMs, failures } = task;
  const failure = state === 'Failed' ? failures.at(-1) : undefined;
  return { name, state, attempt, endedAtMs, canceled: isCanceled(task), failure };
}

/** Returns the names that it has retried. The others have not failed, or are too large to be written again. */
export async function retryEach(client: Client, prefix: string, names: readonly string[]): Promise<string[]> {
  const retry = (name: string): Promise<boolean> =>
    retryTask(client, prefix, name).catch((error: unknown) => {
      if (!isTooLarge(error)) throw error;
      return false;
    });
  const retried: string[] = [];
  for (let first = 0; first < names.length; first += RETRIES_MAX) {
    const batch = names.slice(first, first + RETRIES_MAX);
    const isRetried = await Promise.all(batch.map(retry));
    retried.push(...batch.filter((_, at) => isRetried[at]));
  }
  return retried;
}
