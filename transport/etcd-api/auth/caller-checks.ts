/**
 * Checks the permissions that etcd's API requires where Quorate's operation requires none (B-86). A check sends an
 * `auth.*` request only once auth is known to have been enabled.
 */
import { isError, isRefusal } from '../../../common/api/errors.js';
import { ANONYMOUS, type Principal } from '../../../common/api/principal.js';
import { isCertified } from '../connections.js';
import type { ServiceContext } from '../service-context.js';
import type { Caller } from '../service-types.js';
import { refusalFor } from './refusals.js';

export interface CallerChecks {
  /** True if auth is disabled. False if it is enabled, or has been. */
  isOpenToAll(caller: Caller): Promise<boolean>;
  /**
   * Guards the status, which over NATS is open to all. A status matters most during an outage, so the call passes if no
   * member can check the user.
   */
  requireUser(caller: Caller): Promise<void>;
  requireRoot(caller: Caller): Promise<void>;
}

const LIST = { op: 'cluster.list', body: { linearizable: false } } as const;
const USER_CHECK_MS = 2_000;

export function callAs(principal: Principal, { remaining_ms, requireLeader, signal, connection }: Caller): Caller {
  return { principal, remaining_ms, requireLeader, signal, connection };
}

export function callerChecks(context: ServiceContext): CallerChecks {
  let wasEnabled = false;
  const isOpenToAll = async (caller: Caller): Promise<boolean> => {
    try {
      // An anonymous request fails with `UserEmpty` if auth is enabled.
      if (!wasEnabled) await context.request({ ...LIST, body: { linearizable: true } }, callAs(ANONYMOUS, caller));
    } catch (error) {
      if (!isError(error, 'UserEmpty')) throw error;
      wasEnabled = true;
    }
    return !wasEnabled;
  };
  /** The request names no member, so that another member responds while this node is still joining. */
  const requireUser = async ({ principal, remaining_ms }: Caller): Promise<void> => {
    if (isCertified(principal)) return;
    const timeout_ms = Math.max(1, Math.min(USER_CHECK_MS, Math.floor(remaining_ms / 2)));
    await context.cluster.request(LIST, { principal, timeout_ms }).catch((error: unknown) => {
      if (isRefusal(error)) throw refusalFor(principal, error);
    });
  };
  return {
    isOpenToAll,
    requireUser,
    requireRoot: async (caller) => {
      // Only root may list the roles, so the request is the check.
      if (!(await isOpenToAll(caller))) await context.request({ op: 'auth.rolelist', body: {} }, caller);
    },
  };
}
