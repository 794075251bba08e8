/** A barrier in etcd's key scheme: waiters are blocked while its key exists. */
import { QuorateError } from '../../common/api/errors.js';
import { checkClient } from '../arguments/kinds.js';
import { callOptionsOf } from '../arguments/option-names.js';
import { optionsOf, refuseOptions } from '../arguments/options.js';
import { compare, op } from '../txn.js';
import type { CallOptions, Client } from '../types.js';
import { awaitGone } from './locks/lock-queue.js';
import { WAIT_OPTIONS, type WaitOptions } from '../connection/wait.js';
import { shutdownOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';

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
      const scope = Scope.ofCall(client, callOptionsOf('barrier.hold', given));
      const { succeeded } = await scope.commit([compare.createRevision(key).equals(0)], [op.put(key, '')]);
      if (!succeeded) throw new QuorateError('FailedPrecondition', `quorate: the barrier ${key} is already held`);
    },
    release: async (given) => {
      const scope = Scope.ofCall(client, callOptionsOf('barrier.release', given));
      await shutdownOf(client).waitFor(scope.send(({ kv }, call) => kv.delete(key, call)));
    },
    wait: async (given) => {
      const options = optionsOf('barrier.wait', given, WAIT_OPTIONS);
      await Scope.ofWait(client, `the barrier ${key} was not released`, options, (scope) =>
        scope.startOver(async () => {
          const [held] = (await scope.get(key)).kvs;
          // A release counts even if the barrier is raised again before this process learns of it.
          if (held !== undefined) await awaitGone(scope, { key, revision: held.createRevision });
        }),
      );
    },
  };
}
