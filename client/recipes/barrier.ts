/** A barrier in etcd's key scheme: waiters are blocked while its key exists. */
import { QuorateError } from '../../common/api/errors.js';
import { checkClient } from '../arguments/kinds.js';
import { callOptionsOf } from '../arguments/option-names.js';
import { optionsOf, refuseOptions } from '../arguments/options.js';
import { clockOf } from '../clock.js';
import { compare, op } from '../txn.js';
import type { CallOptions, Client } from '../types.js';
import { awaitGone } from './locks/lock-queue.js';
import { shutdownOf } from './shutdown.js';
import { retryAcrossRestores, WAIT_OPTIONS, type WaitOptions, withinLimits, withTimeout } from '../connection/wait.js';

/** Blocks all waiters while it is held. */
export interface Barrier {
  /** Raises the barrier. Rejects if it is already held. */
  hold(options?: CallOptions): Promise<void>;
  /** Removes the barrier, which releases all waiters. */
  release(options?: CallOptions): Promise<void>;
  /** Resolves when the barrier is not held, or has been released since the call. */
  wait(options?: WaitOptions): Promise<void>;
}

/** A barrier on `key`. It has no lease: it stays held if its holder dies. */
export function createBarrier(client: Client, key: string): Barrier;
export function createBarrier(client: Client, key: string, surplus?: unknown): Barrier {
  refuseOptions('createBarrier', surplus);
  checkClient('createBarrier', client, key);
  return {
    hold: async (given) => {
      const options = callOptionsOf('barrier.hold', given);
      const free = compare.createRevision(key).equals(0);
      const { succeeded } = await withinLimits(
        client,
        () => client.kv.txn().if(free).then(op.put(key, '')).commit(options),
        options,
      );
      if (!succeeded) throw new QuorateError('FailedPrecondition', `quorate: the barrier ${key} is already held`);
    },
    release: async (given) => {
      const options = callOptionsOf('barrier.release', given);
      await shutdownOf(client).waitFor(withinLimits(client, () => client.kv.delete(key, options), options));
    },
    wait: async (given) => {
      const options = optionsOf('barrier.wait', given, WAIT_OPTIONS);
      const clock = clockOf(client);
      await withTimeout(clock, `the barrier ${key} was not released`, options, (signal) =>
        retryAcrossRestores(clock, signal, async () => {
          const [held] = (await client.kv.get(key, { signal })).kvs;
          // A release counts even if the barrier is raised again before this process learns of it.
          if (held !== undefined) await awaitGone(client, { key, revision: held.createRevision }, signal);
        }),
      );
    },
  };
}
