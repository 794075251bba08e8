/** Stores a new task: by itself, or as a part of a program's transaction. */
import { badRequest, isError, QuorateError } from '../../../common/api/errors.js';
import { isDate } from '../../../common/base/realms.js';
import { describe } from '../../arguments/kinds.js';
import { atLeast } from '../../arguments/numbers.js';
import { CALL_OPTIONS } from '../../arguments/option-names.js';
import { type OptionKinds, optionsOf } from '../../arguments/options.js';
import { Scope } from '../../scope/scope.js';
import { keyMissing, op } from '../../txn.js';
import type { CallOptions, Client, Op } from '../../types.js';
import { jsonCopy } from '../records.js';
import { scopeOfStm, type Stm } from '../stm-run.js';
import { claimKey, delayClaim, encodeTask, isDelay, newTask, recordKey, taskName, timeOf } from './task-records.js';

/** Options of the calls that can be a part of a transaction. */
export interface JoiningOptions extends CallOptions {
  /** Of a running `transact`. The call then takes effect when that commits, together with its other writes. */
  readonly stm?: Stm | undefined;
}

export const JOINING_OPTIONS: OptionKinds<JoiningOptions> = { stm: 'object', ...CALL_OPTIONS };

/** Options of `schedule`. */
export interface ScheduleOptions extends JoiningOptions {
  /** The maximum number of attempts; default 3. */
  readonly attemptsMax?: number | undefined;
  /** The wait after the first attempt that throws; default 5,000. It doubles with each attempt, up to an hour. */
  readonly retryDelayMs?: number | undefined;
  /** The wait before the first attempt; default 0. */
  readonly delayMs?: number | undefined;
  /** In place of `delayMs`: the moment of the first attempt, by the clocks of the cluster. */
  readonly at?: Date | undefined;
  /** The cluster deletes the record this long after the task has finished or failed. By default the record stays. */
  readonly removeAfterMs?: number | undefined;
  /**
   * An attempt fails after this time, and its signal aborts. If `run` has not returned a second later, the worker goes
   * on without it. The default is the worker's limit.
   */
  readonly attemptTimeoutMs?: number | undefined;
}

const OPTIONS: OptionKinds<ScheduleOptions> = {
  attemptsMax: 'number',
  retryDelayMs: 'number',
  delayMs: 'number',
  at: 'any',
  removeAfterMs: 'number',
  attemptTimeoutMs: 'number',
  ...JOINING_OPTIONS,
};

const DEFAULT_ATTEMPTS = 3;

export class Scheduling {
  /** A producer's permission may cover only the records. */
  #mayWriteClaims = true;

  constructor(
    private readonly client: Client,
    private readonly prefix: string,
  ) {}

  async schedule(givenName: string, givenWork: unknown, given: ScheduleOptions | undefined): Promise<void> {
    const { client, prefix } = this;
    const name = taskName(givenName);
    const options = optionsOf('schedule', given, OPTIONS);
    const settings = settingsOf(options);
    const { delay_ms, at_ms } = whenOf(options);
    // The program may change its input while the cluster's time is read.
    const { work } = jsonCopy({ work: givenWork }, 'the input of a task');
    const { stm } = options;
    const scope = stm ? scopeOfStm(stm, client) : Scope.ofCall(client, options).with({ line: prefix });
    const waits = delay_ms > 0 || at_ms !== undefined;
    const key = recordKey(prefix, name);
    // The read comes first, so that `transact` notices a call that its function has not awaited.
    if (stm !== undefined && (await stm.get(key)) !== undefined) throw existsError(name);
    const now = waits ? await scope.time() : undefined;
    // [safety] A task whose two times are equal starts at once, so `at` must not meet a time that is still ahead.
    const scheduledAtMs = now !== undefined && delay_ms > 0 ? now.latest_ms : timeOf(client);
    const dueAtMs = at_ms ?? scheduledAtMs + delay_ms;
    const record = encodeTask(newTask(name, work, { ...settings, scheduledAtMs, dueAtMs }));
    if (stm !== undefined) {
      stm.put(key, record);
      if (waits) stm.put(claimKey(prefix, name), '');
      return;
    }
    const puts = waits ? [op.put(key, record), delayClaim(prefix, name)] : [op.put(key, record)];
    const leavesSpace = settings.removeAfterMs !== undefined && !waits;
    if (!(await this.#create(scope, key, puts, leavesSpace))) throw existsError(name);
  }

  /**
   * A claim is a new key, so a backlog that has reached a limit on keys waits until somebody makes space. Tasks that
   * remove themselves are meant to need nobody. So their transaction has a put of a claim in a branch that never runs.
   * A limit counts that put anyway, and so leaves space for one claim.
   */
  async #create(scope: Scope, key: string, puts: readonly Op[], leavesSpace: boolean): Promise<boolean> {
    const isNew = keyMissing(key);
    if (!leavesSpace || !this.#mayWriteClaims) return (await scope.commit([isNew], puts)).succeeded;
    const spareClaim = op.txn([isNew], [op.put(claimKey(this.prefix, ''), '')]);
    try {
      return (await scope.commit([isNew], puts, [spareClaim])).succeeded;
    } catch (error) {
      if (!isError(error, 'PermissionDenied')) throw error;
      this.#mayWriteClaims = false;
      return this.#create(scope, key, puts, false);
    }
  }
}

function settingsOf({
  attemptsMax = DEFAULT_ATTEMPTS,
  retryDelayMs,
  removeAfterMs,
  attemptTimeoutMs,
}: ScheduleOptions) {
  if (!Number.isInteger(attemptsMax) || attemptsMax < 1) {
    throw badRequest(`client: attemptsMax is ${attemptsMax}; it must be a whole number, 1 or more`);
  }
  if (attemptTimeoutMs !== undefined) atLeast(1, 'attemptTimeoutMs', attemptTimeoutMs);
  return {
    attemptsMax,
    retryDelayMs: durationOf('retryDelayMs', retryDelayMs),
    removeAfterMs: durationOf('removeAfterMs', removeAfterMs),
    attemptTimeoutMs,
  };
}

function whenOf({ delayMs, at }: ScheduleOptions): { delay_ms: number; at_ms?: number } {
  if (at == null) return { delay_ms: durationOf('delayMs', delayMs) ?? 0 };
  if (delayMs !== undefined) throw badRequest('client: schedule was given both at and delayMs; give one of them');
  if (isDate(at) && !Number.isNaN(at.getTime())) return { delay_ms: 0, at_ms: at.getTime() };
  const given = isDate(at) ? 'an invalid Date' : describe(at);
  throw badRequest(`client: the option at of schedule is ${given}; it must be a valid Date`);
}

export function durationOf(option: string, given: number | undefined): number | undefined {
  if (isDelay(given ?? 0)) return given;
  throw badRequest(`client: ${option} is ${given}; it must be a whole number of milliseconds, 0 or more`);
}

const existsError = (name: string): QuorateError =>
  new QuorateError('FailedPrecondition', `quorate: a task named "${name}" already exists`);
