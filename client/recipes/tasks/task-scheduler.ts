/** A task scheduler: each task is run by one of many workers, is retried after a failure, and can be followed. */
import type { TaskState } from '../../../machines/client/task.machine.js';
import { QuorateError } from '../../../common/api/errors.js';
import { callOptionsOf, SIGNAL_OPTION } from '../../arguments/option-names.js';
import { checkOptions, type OptionKinds, optionsOf } from '../../arguments/options.js';
import { checkClient, checkSession, isSession } from '../../arguments/kinds.js';
import type { CallOptions, Client } from '../../types.js';
import { isInvalid } from '../../values/codec.js';
import { mirror } from '../../values/mirror.js';
import { withJob, WORKER_OPTIONS, type WorkerOptions } from './job.js';
import { type LastingWorkerOptions, workUntilStopped } from './lasting-worker.js';
import { cancelTask, deleteTask, readTask, readTasks, retryTask } from './operations.js';
import { RECORD_OPTIONS, type RecordOptions, validOnly } from '../records.js';
import { JOINING_OPTIONS, type JoiningOptions, type ScheduleOptions, Scheduling } from './scheduling.js';
import type { Session } from '../session.js';
import { isOpen, recordKey, STATES, type Task, taskDecoder, taskName } from './task-records.js';
import { Worker } from './task-worker.js';
import { WAIT_OPTIONS, type WaitOptions } from '../../connection/wait.js';
import { Scope } from '../../scope/scope.js';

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
  cancel(name: string, options?: JoiningOptions): Promise<boolean>;
}

const LIST_OPTIONS: OptionKinds<TaskListOptions> = { state: STATES, ...WAIT_OPTIONS };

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
  const scheduling = new Scheduling(client, prefix);
  return {
    schedule: (name, work, options) => scheduling.schedule(name, work, options),
    task: async (name, call) => {
      const scope = Scope.ofCall(client, callOptionsOf('task', call));
      return (await readTask(scope, prefix, taskName(name)))?.task;
    },
    list: (options) => list(client, prefix, records, options),
    retry: async (name, call) => retryTask(client, prefix, taskName(name), callOptionsOf('retry', call)),
    cancel: async (name, call) =>
      cancelTask(client, prefix, taskName(name), optionsOf('cancel', call, JOINING_OPTIONS)),
    delete: async (name, call) => deleteTask(client, prefix, taskName(name), callOptionsOf('delete', call)),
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
