/**
 * The rights that etcd's API asks for where Quorate's operation asks for none (B-86). Nodes of earlier versions know
 * no `auth.*` operation, so none is sent for a check before auth is known to have been enabled.
 */
import { isError } from '../../../machines/common/api/errors.js';
import { ANONYMOUS } from '../../../machines/common/api/principal.js';
import type { ServiceContext } from '../service-context.js';
import type { Caller } from '../service-types.js';

export interface CallerChecks {
  /** True if auth is disabled. False if it is enabled, or has been. */
  isOpenToAll(caller: Caller): Promise<boolean>;
  requireUser(caller: Caller): Promise<void>;
  requireRoot(caller: Caller): Promise<void>;
}

export function callerChecks(context: ServiceContext): CallerChecks {
  let wasEnabled = false;
  const listMembers = async (caller: Caller, linearizable: boolean): Promise<void> =>
    void (await context.request({ op: 'cluster.list', body: { linearizable } }, caller));
  const isOpenToAll = async ({ remaining_ms, requireLeader, signal, connection }: Caller): Promise<boolean> => {
    try {
      if (!wasEnabled)
        await listMembers({ principal: ANONYMOUS, remaining_ms, requireLeader, signal, connection }, true);
    } catch (error) {
      if (!isError(error, 'UserEmpty')) throw error;
      wasEnabled = true;
    }
    return !wasEnabled;
  };
  return {
    isOpenToAll,
    requireUser: (caller) => listMembers(caller, false),
    requireRoot: async (caller) => {
      if (!(await isOpenToAll(caller))) await context.request({ op: 'auth.status', body: {} }, caller);
    },
  };
}
