/** Decides what a worker stores instead, when the cluster refuses a task's record. The input is never left out. */
import { isTooLarge } from '../../../common/api/errors.js';
import { messageOf } from '../../../common/base/realms.js';
import { isNoSpace } from '../space.js';
import { shortened } from './failures.js';
import { afterAttempt, encodeTask, failuresWith, type Outcome, type Task } from './task-records.js';

export const TOO_LARGE = 'the task is too large';

export const unstoredResult = (error: unknown): Outcome => ({
  failure: { error: `its result cannot be stored: ${messageOf(error)}` },
});

/**
 * The record to try next, which may be refused in turn. Undefined if no other record would help. `claimed` is the
 * record with which the attempt began.
 */
export function insteadOfRefused(claimed: Task, refused: Task, refusal: unknown, now_ms: number): Task | undefined {
  const length = encodeTask(refused).length;
  const ifSmaller = (task: Task): Task | undefined => (encodeTask(task).length < length ? task : undefined);
  const brief = ifSmaller(withoutDetails(refused));
  if (brief !== undefined && isTooLarge(refusal)) return brief;
  if (refused.state === 'Finished') {
    const failed = afterAttempt(claimed, unstoredResult(refusal), now_ms);
    // In a full store, the result is to blame only if a smaller record fits.
    return isNoSpace(refusal) ? ifSmaller(failed) : failed;
  }
  if (!isTooLarge(refusal)) return refused.state === 'Running' ? undefined : brief;
  const failures = failuresWith({ ...refused, failures: [] }, { error: TOO_LARGE });
  const failed: Task = { ...refused, state: 'Failed', failures };
  return refused.state === 'Failed' ? (ifSmaller(failed) ?? ifSmaller(bare(failed))) : failed;
}

function withoutDetails(task: Task): Task {
  const failures = task.failures.map((each) => ({
    attempt: each?.attempt,
    worker: each?.worker,
    error: shortened(String(each?.error)),
  }));
  return { ...task, failures, scheduledAtMs: undefined, dueAtMs: undefined, endedAtMs: undefined };
}

/** Without the fields that a reader fills in. It is smaller than the record that `schedule` was able to store. */
const bare = (task: Task): Task => ({ ...task, worker: undefined, result: undefined, failures: [] }) as unknown as Task;
