/** How tasks are stored: a record for each, and a claim key of the worker that runs it. Times are the cluster's. */
import type { TaskState } from '../../../machines/client/task.machine.js';
import { limits } from '../../../common/limits.js';
import { nameOf } from '../../arguments/kinds.js';
import { PLAUSIBLE_TTL_MS } from '../../convert/requests.js';
import { compare, keyExists, op } from '../../txn.js';
import type { Op } from '../../types.js';
import type { Decode } from '../../values/codec.js';
import type { Entry } from '../../values/types.js';
import { jsonCopy, toJson, recordDecoder } from '../records.js';
import { hiddenOf } from '../../hidden.js';

/** An attempt at a task that threw, or whose worker died. */
export interface FailedAttempt {
  readonly attempt: number;
  readonly worker: string;
  /** The error's message, up to 8,192 characters. */
  readonly error: string;
  /** The errors behind it, from `cause` and `errors`; at most 8. Only a task's last three failures keep them. */
  readonly causes?: readonly string[] | undefined;
  /** Where it was thrown. Only a task's last three failures keep that. */
  readonly stack?: string | undefined;
}

/** Why an attempt has failed. */
export type Failure = Omit<FailedAttempt, 'attempt' | 'worker'>;

/** After a final failure, no further attempt follows. */
export type Outcome = { readonly result: unknown } | { readonly failure: Failure; readonly isFinal?: boolean };

/** A task's record. */
export interface Task<Work = unknown> {
  readonly name: string;
  readonly state: TaskState;
  /** The task's input: any JSON value. */
  readonly work: Work;
  /** The number of the attempt that is under way or was the last; 0 before the first. */
  readonly attempt: number;
  readonly attemptsMax: number;
  /** As given to `schedule`. */
  readonly retryDelayMs?: number | undefined;
  /** As given to `schedule`. */
  readonly removeAfterMs?: number | undefined;
  /** As given to `schedule`. */
  readonly attemptTimeoutMs?: number | undefined;
  /** The current or last worker. */
  readonly worker: string | null;
  readonly failures: readonly FailedAttempt[];
  /** The task's output, once it is finished. */
  readonly result: unknown;
  /** Whether `cancel` has ended the task. Its state is then `Failed`. */
  readonly canceled?: boolean | undefined;
  /** When it was scheduled, in milliseconds since 1970. Records from before 0.11.0 have none of the three times. */
  readonly scheduledAtMs?: number | undefined;
  /** When its next attempt is due, or its last attempt was. */
  readonly dueAtMs?: number | undefined;
  /** When it finished or failed for good. */
  readonly endedAtMs?: number | undefined;
}

type Settings = 'attemptsMax' | 'retryDelayMs' | 'removeAfterMs' | 'attemptTimeoutMs' | 'scheduledAtMs' | 'dueAtMs';

export const taskName = (given: string): string => nameOf('the name of the task', given);

export const recordKey = (prefix: string, name: string): string => `${prefix}/task/${name}`;
/** Attached to the worker's lease, so that it is deleted when the worker dies. */
export const claimKey = (prefix: string, name: string): string => `${prefix}/claim/${name}`;

export const newTask = (name: string, work: unknown, settings: Pick<Task, Settings>): Task => ({
  name,
  state: 'Scheduled',
  work,
  attempt: 0,
  ...settings,
  worker: null,
  failures: [],
  result: null,
});

export const isOpen = ({ state }: Task): boolean => state !== 'Finished' && state !== 'Failed';

export const isCanceled = ({ state, canceled }: Task): boolean => state === 'Failed' && canceled === true;

const DEFAULT_RETRY_DELAY_MS = 5_000;
const DOUBLED_DELAY_MS_MAX = 3_600_000;

export const isDelay = (given: unknown): boolean => Number.isSafeInteger(given) && (given as number) >= 0;

/** How long to wait after the task's last attempt, if another follows. */
function retryDelayOf({ state, attempt, retryDelayMs = DEFAULT_RETRY_DELAY_MS }: Task): number {
  if (state !== 'Scheduled' || retryDelayMs === 0) return 0;
  return Math.max(retryDelayMs, Math.min(retryDelayMs * 2 ** (attempt - 1), DOUBLED_DELAY_MS_MAX));
}

/** When an open task may start. 0 if it has no delay, because its times are then those of a clock that may be wrong. */
export function startOf(task: Task): number {
  const { state, attempt, scheduledAtMs, dueAtMs } = task;
  const isDelayed = attempt === 0 ? state === 'Scheduled' && dueAtMs !== scheduledAtMs : retryDelayOf(task) > 0;
  return isDelayed && typeof dueAtMs === 'number' ? dueAtMs : 0;
}

export const encodeTask = (task: Task): string => toJson(task);

/** [safety] A program gets only copies, so that its changes never reach the stored record. */
export const copyOf = (task: Task): Task => jsonCopy(task);

/** Workers and followers skip a record in any other state, so none can be added. */
export const STATES: readonly TaskState[] = ['Scheduled', 'Starting', 'Running', 'Finished', 'Failed'];

export const taskDecoder = (prefix: string): Decode<Task> =>
  recordDecoder<Task>((fields, key) => {
    const { state, attempt, attemptsMax, retryDelayMs = 0, worker = null, result = null } = fields;
    // A record from before 0.11.0 may have a number here.
    const name = typeof fields['name'] === 'number' ? String(fields['name']) : fields['name'];
    const failures = fields['failures'] ?? [];
    // A copied record is invalid. A worker would claim it under the original's name, fail, and never reach later tasks.
    if (typeof name !== 'string' || recordKey(prefix, name) !== key)
      return '"name" must match the last part of the key';
    if (!STATES.includes(state as TaskState)) return `"state" must be one of ${STATES.join(', ')}`;
    if (![attempt, attemptsMax].every(Number.isInteger)) return '"attempt" and "attemptsMax" must be whole numbers';
    if (!isDelay(retryDelayMs)) return '"retryDelayMs" must be a whole number, 0 or more';
    if (worker !== null && typeof worker !== 'string') return '"worker" must be a string or null';
    return Array.isArray(failures)
      ? ({ ...fields, name, worker, failures, result } as unknown as Task)
      : '"failures" must be an array';
  });

export const WORKER_GONE = 'the worker is gone';
/** Earlier failures keep only their message, so that a record with many attempts stays small. */
const DETAILED_FAILURES_MAX = 3;

/** Of an unclaimed task: whether the worker of its last attempt has died. */
const isAbandoned = ({ state }: Task): boolean => state === 'Starting' || state === 'Running';

/** Of an unclaimed task: whether it has an attempt left, and may have killed its last worker. */
export const isSuspect = (task: Task): boolean =>
  task.attempt < task.attemptsMax && (isAbandoned(task) || task.failures.at(-1)?.error === WORKER_GONE);

export const hasLostWorkerBefore = ({ failures }: Task): boolean =>
  failures.some((failure) => failure?.error === WORKER_GONE);

/** The task's failures, followed by that of its current attempt. */
export function failuresWith(task: Task, failure: Failure): FailedAttempt[] {
  const all = [...task.failures, { attempt: task.attempt, worker: task.worker ?? '?', ...failure }];
  const firstDetailed = all.length - DETAILED_FAILURES_MAX;
  return all.map((each, at) => (at < firstDetailed ? { ...each, causes: undefined, stack: undefined } : each));
}

/** The record after `worker` has claimed the task. An attempt whose worker is gone counts as failed. */
export function claimedBy(task: Task, worker: string): Task {
  const failures = isAbandoned(task) ? failuresWith(task, { error: WORKER_GONE }) : task.failures;
  if (isAbandoned(task) && task.attempt >= task.attemptsMax) return { ...task, state: 'Failed', failures };
  return { ...task, state: 'Starting', attempt: task.attempt + 1, worker, failures };
}

/** The record after an attempt has ended: finished, failed for good, or scheduled again. */
export function afterAttempt(task: Task, outcome: Outcome, now_ms: number): Task {
  if ('result' in outcome) return { ...task, state: 'Finished', result: outcome.result, endedAtMs: now_ms };
  const failures = failuresWith(task, outcome.failure);
  const isLast = outcome.isFinal === true || task.attempt >= task.attemptsMax;
  if (isLast) return { ...task, state: 'Failed', failures, endedAtMs: now_ms };
  const scheduled: Task = { ...task, state: 'Scheduled', failures };
  return { ...scheduled, dueAtMs: now_ms + retryDelayOf(scheduled) };
}

export function afterCancel(task: Task, now_ms: number): Task {
  const outcome = { failure: { error: 'the task was canceled' }, isFinal: true };
  return { ...afterAttempt(task, outcome, now_ms), canceled: true };
}

/** The task keeps its failures and the attempts that it had left, and gets one more if it had none. */
export function afterRetry(task: Task, now_ms: number): Task {
  const attemptsMax = Math.max(task.attemptsMax, task.attempt + 1);
  return { ...task, state: 'Scheduled', attemptsMax, canceled: undefined, dueAtMs: now_ms, endedAtMs: undefined };
}

/** A time for a record that only informs. */
export const timeOf = (client: object): number => hiddenOf(client).time.estimate().earliest_ms;

/** A claim that belongs to nobody. It keeps a delayed task from the workers of 0.11.0, which would run it at once. */
export const delayClaim = (prefix: string, name: string): Op => op.put(claimKey(prefix, name), '');

/** Whether a worker may replace the claim when it is due. That of 0.11.0 has a lease, and came with the record. */
export const isDelayClaim = (claim: Entry<unknown>, record: Entry<Task>): boolean =>
  claim.lease === 0n || (claim.modRevision === record.modRevision && startOf(record.value) > 0);

/** The options of the record's put. That of a finished or failed task expires after its `removeAfterMs`. */
export function expiryOf(task: Task): { readonly ttlMs?: number } {
  if (isOpen(task) || !isDelay(task.removeAfterMs)) return {};
  return { ttlMs: Math.min(Math.max(task.removeAfterMs ?? 0, PLAUSIBLE_TTL_MS), limits.lease_ttl_ms_max) };
}

export const putRecord = (prefix: string, task: Task): Op =>
  op.put(recordKey(prefix, task.name), encodeTask(task), expiryOf(task));

/** Deletes a task unread, unless it is new. If a worker runs it, a canceled record stays briefly, to abort it. */
export function dropIfBegun(prefix: string, name: string): Op {
  const key = recordKey(prefix, name);
  const claim = claimKey(prefix, name);
  const canceled = putRecord(prefix, afterCancel(newTask(name, null, { attemptsMax: 1, removeAfterMs: 0 }), 0));
  const drop = op.txn([keyExists(claim)], [canceled, op.delete(claim)], [op.delete(key)]);
  return op.txn([compare.version(key).greater(1)], [drop]);
}
