/** Tracks Lock and Campaign calls, which may wait for ever, so that a closing server can end them. */
import type { Clock } from '../../common/base/clock.js';
import { errorOf } from '../../common/api/errors.js';
import type { ClusterPort } from './cluster-port.js';

/** The time that a waiter gets to delete its key. Without a quorum it cannot, and the key stays with its lease. */
const WITHDRAW_MS = 1_000;

export interface LockWaiters {
  readonly contend: ClusterPort['contend'];
  /** Fails those that wait, and all later ones, with an error after which clients try another endpoint. */
  end(): void;
}

export function createLockWaiters(cluster: Pick<ClusterPort, 'contend'>, clock: Clock): LockWaiters {
  const waiting = new Map<AbortController, (error: Error) => void>();
  let isEnded = false;
  return {
    contend: (name, lease, value, { principal, origin, signal }) =>
      new Promise((resolve, reject) => {
        if (isEnded) return reject(errorOf('Stopped'));
        const controller = new AbortController();
        if (signal.aborted) controller.abort();
        signal.addEventListener('abort', () => controller.abort(), { once: true });
        waiting.set(controller, reject);
        cluster
          .contend(name, lease, value, { principal, origin, signal: controller.signal })
          .finally(() => waiting.delete(controller))
          .then(resolve, (error: Error) => reject(isEnded ? errorOf('Stopped') : error));
      }),
    end: () => {
      isEnded = true;
      for (const controller of waiting.keys()) controller.abort();
      if (waiting.size > 0) clock.setTimeout(() => waiting.forEach((fail) => fail(errorOf('Stopped'))), WITHDRAW_MS);
    },
  };
}
