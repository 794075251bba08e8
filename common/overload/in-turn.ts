/** The request queue for code that works with promises. */
import type { Job, Lane } from './job.js';
import type { RequestQueue } from './request-queue.js';

/** Calls `start` at once, or when its turn has come. Rejects without calling it if it is shed. */
export function inTurn<Result>(
  queue: RequestQueue,
  lane: Lane,
  job: Omit<Job, 'run' | 'reject'>,
  start: () => Promise<Result>,
): Promise<Result> {
  if (queue.mayStart(lane)) return start();
  return new Promise((resolve, reject) => {
    queue.add(lane, { ...job, run: () => resolve(start()), reject });
  });
}
