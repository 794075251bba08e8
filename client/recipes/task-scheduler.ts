/** A task scheduler: each task is run by one of many workers, is retried after a failure, and can be followed. */
import { badRequest, QuorateError } from '../../common/api/errors.js';
import { CALL_OPTIONS, SIGNAL_OPTION } from '../arguments/option-names.js';
import { type OptionNames, optionsOf } from '../arguments/options.js';
import { checkClient } from '../arguments/kinds.js';
import { keyMissing, op } from '../txn.js';
import type { CallOptions, Client } from '../types.js';
import { decodeEntry, isInvalid } from '../values/codec.js';
import { mirror } from '../values/mirror.js';
import { RECORD_OPTIONS, type RecordOptions, validOnly } from './records.js';
import type { Session } from './session.js';
import { encodeTask, isOpen, newTask, recordKey, type Task, taskDecoder } from './task-records.js';
import { type WorkerOptions, workOn } from './task-worker.js';
import { withinLimits } from '../connection/wait.js';

/** Options of `schedule`. */
export interface ScheduleOptions extends CallOptions {
  /** The maximum number of attempts; default 3. */
  readonly attemptsMax?: number | undefined;
}

/** Schedules tasks and runs them. A task may run again after its worker has died. */
export interface TaskScheduler {
  /** Rejects when there is a task of that name. */
  schedule(name: string, work: unknown, options?: ScheduleOptions): Promise<void>;
  /** The task's current record; undefined if there is none. Rejects if the value is no task. */
  task(name: string, options?: CallOptions): Promise<Task | undefined>;
  /** The task now and after each change, until it is finished or has failed. Intermediate states may be skipped. */
  follow(name: string, options?: { readonly signal?: AbortSignal | undefined }): AsyncIterable<Task>;
  /** Runs scheduled tasks until `options.signal` aborts or the session ends. Rejects if it cannot write a record. */
  work(session: Session, options: WorkerOptions): Promise<void>;
}

const SCHEDULE_OPTIONS: OptionNames<ScheduleOptions> = { attemptsMax: true, ...CALL_OPTIONS };

const DEFAULT_ATTEMPTS = 3;

/** The tasks below `<prefix>/`. Workers and `follow` skip values that are no task records. */
export function createTaskScheduler(client: Client, prefix: string, records: RecordOptions = {}): TaskScheduler {
  checkClient('createTaskScheduler', client, prefix);
  records = optionsOf('createTaskScheduler', records, RECORD_OPTIONS);
  return {
    schedule: async (name, work, options) => {
      const { attemptsMax = DEFAULT_ATTEMPTS, ...call } = optionsOf('schedule', options, SCHEDULE_OPTIONS);
      if (!Number.isInteger(attemptsMax) || attemptsMax < 1) {
        throw badRequest(`client: attemptsMax is ${attemptsMax}; it must be a whole number from 1`);
      }
      const key = recordKey(prefix, name);
      const put = op.put(key, encodeTask(newTask(name, work, attemptsMax)));
      const { succeeded } = await withinLimits(
        client,
        () => client.kv.txn().if(keyMissing(key)).then(put).commit(call),
        call,
      );
      if (!succeeded) throw new QuorateError('FailedPrecondition', `quorate: a task named "${name}" is there already`);
    },
    task: async (name, call) => {
      const { kvs } = await withinLimits(client, () => client.kv.get(recordKey(prefix, name), call), call);
      const record = kvs[0] && (await decodeEntry(taskDecoder(prefix), kvs[0]));
      if (record === undefined || !isInvalid(record)) return record?.value;
      throw badRequest(`client: ${record.key} is no task: ${record.reason}`);
    },
    async *follow(name, options) {
      const { signal } = optionsOf('follow', options, SIGNAL_OPTION);
      const key = recordKey(prefix, name);
      for await (const { changes } of mirror(client, { key, prefix: false, decode: taskDecoder(prefix), signal })) {
        for (const { now } of changes) {
          const task = validOnly(now, records)?.value;
          if (task === undefined) continue;
          yield task;
          if (!isOpen(task)) return;
        }
      }
    },
    work: (session, options) => workOn(session, prefix, options, records),
  };
}
