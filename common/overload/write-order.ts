/**
 * A client's writes keep their order under load, with one exception: a request that renews a registration or a lock
 * passes its client's puts. It passes no other write, which may be the one that deletes the key or gives the lock up.
 */
import { declarationOf, type Operation } from '../operations/registry.js';
import type { Job } from './job.js';

export const renews = (op: Operation): boolean => declarationOf(op).urgent === 'renews';

export type Order = Pick<Job, 'goesFirst' | 'isBarrier'>;

/** For the job of a write. */
export function orderOf(op: Operation): Order {
  const goesFirst = declarationOf(op).urgent !== undefined;
  return { goesFirst, isBarrier: op !== 'kv.put' && !renews(op) };
}
