/** A task scheduler: each task is run by one of many workers, is retried after a failure, and can be followed. */
import type { TaskState } from '../../../machines/client/task.machine.js';
import { badRequest, isError, QuorateError } from '../../../common/api/errors.js';
import { CALL_OPTIONS, callOptionsOf, SIGNAL_OPTION } from '../../arguments/option-names.js';
import { checkOptions, type OptionKinds, optionsOf } from '../../arguments/options.js';
import { checkClient, checkSession, isSession, stringOf } from '../../arguments/kinds.js';
import { keyExists, keyMissing, op } from '../../txn.js';
import type { CallOptions, Client, Op } from '../../types.js';
import { isInvalid } from '../../values/codec.js';
import { mirror } from '../../values/mirror.js';
import { withJob, WORKER_OPTIONS, type WorkerOptions } from './job.js';
import { type LastingWorkerOptions, workUntilStopped } from './lasting-worker.js';
import { cancelTask, readTask, readTasks, retryTask } from './operations.js';
import { RECORD_OPTIONS, type RecordOptions, toJson, validOnly } from '../records.js';
import type { Session } from '../session.js';
import {
  claimKey,
  delayClaim,
  isDelay,
  isOpen,
  newTask,
  recordKey,
  STATES,
  type Task,
  taskDecoder,
  wallTimeOf,
} from './task-records.js';
import { Worker } from './task-worker.js';
import { WAIT_OPTIONS, type WaitOptions } from '../../connection/wait.js';
import { atLeast } from '../../arguments/numbers.js';
import { Scope } from '../../scope/scope.js';

/** Options of `schedule`. */
export interface ScheduleOptions extends CallOptions {
  /** The maximum number of attempts; default 3. */
  readonly attemptsMax?: number | undefined;
  /**
   * The wait after the first attempt that throws; default 5,000. It doubles with each further attempt, up to an hour.
   * Unless it is 0, it lasts at least as long as the cluster's shortest lease.
   */
  readonly retryDelayMs?: number | undefined;
  /** The wait before the first attempt; default 0. It too lasts at least as long as the cluster's shortest lease. */
  readonly delayMs?: number | undefined;
  /** The cluster deletes the record this long after the task has finished or failed. By default the record stays. */
  readonly removeAfterMs?: number | undefined;
  /**
   * An attempt fails after this time, and its signal aborts. If `run` has not returned a second later, the worker goes
   * on without it. The default is the worker's limit.
   */
  readonly attemptTimeoutMs?: number | undefined;
}

/** Options of a scheduler's `list`. */
export interface TaskListOptions extends WaitOptions {
  /** Only the tasks in this state. */
  readonly state?: TaskState | undefined;
}

/** Schedules tasks and runs them. A task may run again after its worker has died. */
export interface TaskScheduler<Work = unknown> {
  /** Rejects when there is a task of that name. */
  schedule(name: string, work: Work, options?: ScheduleOptions): Promise<void>;
  /** The task's current record; undefined if there is none. Rejects if the value is not a task. */
  task(name: string, options?: CallOptions): Promise<Task<Work> | undefined>;
  /**
   * Deletes the task's record, and resolves with whether there was one. An attempt that is under way goes on, but its
   * outcome is discarded.
   */
  delete(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * The task now and after each change, until it is finished or has failed. Intermediate states may be skipped. Throws
   * if the task is deleted before that.
   */
  follow(name: string, options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<Task<Work>>;
  /**
   * Runs scheduled tasks until `options.signal` aborts, and carries on after an outage or a restore. It waits
   * while the store is full. Rejects if it may not write a record, or when the client closes.
   */
  work(options: LastingWorkerOptions<Work>): Promise<void>;
  /** Like `work` without a session, but it also resolves when the session ends, as after a long outage. */
  work(session: Session, options: WorkerOptions<Work>): Promise<void>;
  /** The tasks, the oldest first. It reads every record, so do not call it for each task. */
  list(options?: TaskListOptions): Promise<Task<Work>[]>;
  /**
   * Schedules a failed or canceled task again, with one more attempt if it has none left. Resolves with false if there
   * is no such task.
   */
  retry(name: string, options?: CallOptions): Promise<boolean>;
  /**
   * Ends a task as `Failed` with `canceled: true`, and aborts the signal of its running attempt. Resolves with false if
   * the task has ended already, or does not exist.
   */
  cancel(name: string, options?: CallOptions): Promise<boolean>;
}

const SCHEDULE_OPTIONS: OptionKinds<ScheduleOptions> = {
  attemptsMax: 'number',
  retryDelayMs: 'number',
  delayMs: 'number',
  removeAfterMs: 'number',
  attemptTimeoutMs: 'number',
  ...CALL_OPTIONS,
};

const LIST_OPTIONS: OptionKinds<TaskListOptions> = { state: STATES, ...WAIT_OPTIONS };

const DEFAULT_ATTEMPTS = 3;

const taskName = (given: string): string => stringOf('the name of the task', given);

/**
 * The tasks below `<prefix>/`. Workers and `follow` skip values that are no task records. `Work` is the type of
 * `task.work`; it is not checked at run time.
 */
export function createTaskScheduler<Work = unknown>(
  client: Client,
  prefix: string,
  records?: RecordOptions,
): TaskScheduler<Work>;
export function createTaskScheduler(client: Client, prefix: string, records: RecordOptions = {}): TaskScheduler {
  checkClient('createTaskScheduler', client, prefix);
  records = optionsOf('createTaskScheduler', records, RECORD_OPTIONS);
  return {
    schedule: createSchedule(client, prefix),
    task: async (name, call) => {
      const scope = Scope.ofCall(client, callOptionsOf('task', call));
      return (await readTask(scope, prefix, taskName(name)))?.value;
    },
    list: (options) => list(client, prefix, records, options),
    retry: async (name, call) => retryTask(client, prefix, taskName(name), callOptionsOf('retry', call)),
    cancel: async (name, call) => cancelTask(client, prefix, taskName(name), callOptionsOf('cancel', call)),
    delete: async (name, given) => {
      const scope = Scope.ofCall(client, callOptionsOf('delete', given));
      const key = recordKey(prefix, taskName(name));
      // [safety] Without its claim, a worker cannot write the record again.
      const deletes = [op.delete(key), op.delete(claimKey(prefix, name))];
      return (await scope.commit([keyExists(key)], deletes)).succeeded;
    },
    async *follow(name, options) {
      const { signal } = optionsOf('follow', options, SIGNAL_OPTION);
      const key = recordKey(prefix, taskName(name));
      const what = `the state of the task ${JSON.stringify(key)}`;
      const steps = mirror(client, { what, key, prefix: false, decode: taskDecoder(prefix), signal });
      for await (const { changes, isNewHistory } of steps) {
        for (const { before, now } of changes) {
          const isDeleted = now === undefined && !isNewHistory && before !== undefined && !isInvalid(before);
          if (isDeleted) throw new QuorateError('Aborted', `quorate: the task "${name}" was deleted`);
          const task = validOnly(now, records)?.value;
          if (task === undefined) continue;
          const hasEnded = !isOpen(task);
          yield task;
          if (hasEnded) return;
        }
      }
    },
    work: (first: Session | LastingWorkerOptions, options?: WorkerOptions) =>
      options === undefined && !isSession(first)
        ? workUntilStopped(client, prefix, first as LastingWorkerOptions, records)
        : workOn(first as Session, prefix, options as WorkerOptions, records),
  };
}

/** Resolves when `options.signal` has aborted or the session has ended. */
async function workOn(session: Session, prefix: string, options: WorkerOptions, records: RecordOptions): Promise<void> {
  checkSession('work', session);
  checkOptions('work', options, WORKER_OPTIONS);
  await withJob(session.client, prefix, options, records, (job) => new Worker(job, session).run());
}

async function list(client: Client, prefix: string, records: RecordOptions, options?: TaskListOptions) {
  const { state, ...call } = optionsOf('list', options, LIST_OPTIONS);
  const keeps = (task: Task): boolean => state === undefined || task.state === state;
  const found = await readTasks(client, prefix, { decode: taskDecoder(prefix), keeps }, call);
  const entries = found.flatMap((record) => validOnly(record, records) ?? []);
  return entries.sort((a, b) => a.createRevision - b.createRevision).map(({ value }) => value);
}

/**
 * A claim is a new key, so a backlog that has reached a limit on keys waits until somebody makes space. Tasks that
 * remove themselves are meant to need nobody. So their transaction has a put of a claim in a branch that never runs. A
 * limit counts that put anyway, and so leaves space for one claim.
 */
function createSchedule(client: Client, prefix: string): TaskScheduler['schedule'] {
  let mayWriteClaims = true;
  return async (givenName, work, options) => {
    const name = taskName(givenName);
    const given = optionsOf('schedule', options, SCHEDULE_OPTIONS);
    const { attemptsMax = DEFAULT_ATTEMPTS, retryDelayMs, delayMs, removeAfterMs, attemptTimeoutMs, ...call } = given;
    if (!Number.isInteger(attemptsMax) || attemptsMax < 1) {
      throw badRequest(`client: attemptsMax is ${attemptsMax}; it must be a whole number, 1 or more`);
    }
    if (attemptTimeoutMs !== undefined) atLeast(1, 'attemptTimeoutMs', attemptTimeoutMs);
    const delay_ms = durationOf('delayMs', delayMs) ?? 0;
    const now_ms = wallTimeOf(client);
    const settings = {
      attemptsMax,
      retryDelayMs: durationOf('retryDelayMs', retryDelayMs),
      removeAfterMs: durationOf('removeAfterMs', removeAfterMs),
      attemptTimeoutMs,
      scheduledAtMs: now_ms,
      dueAtMs: now_ms + delay_ms,
    };
    const isNew = keyMissing(recordKey(prefix, name));
    const record = op.put(recordKey(prefix, name), toJson(newTask(name, work, settings), 'the input of a task'));
    const puts = delay_ms === 0 ? [record] : [record, delayClaim(prefix, name, delay_ms)];
    const spareClaim = op.txn([isNew], [op.put(claimKey(prefix, ''), '')]);
    const scope = Scope.ofCall(client, call).with({ line: prefix });
    const commit = (...otherwise: readonly Op[]) => scope.commit([isNew], puts, otherwise);
    const leavesSpace = mayWriteClaims && settings.removeAfterMs !== undefined && delay_ms === 0;
    const { succeeded } = await (leavesSpace ? commit(spareClaim) : commit()).catch((error: unknown) => {
      if (!leavesSpace || !isError(error, 'PermissionDenied')) throw error;
      // A producer's permission may cover only the records.
      mayWriteClaims = false;
      return commit();
    });
    if (!succeeded) throw new QuorateError('FailedPrecondition', `quorate: a task named "${name}" already exists`);
  };
}

function durationOf(option: string, given: number | undefined): number | undefined {
  if (isDelay(given ?? 0)) return given;
  throw badRequest(`client: ${option} is ${given}; it must be a whole number of milliseconds, 0 or more`);
}
