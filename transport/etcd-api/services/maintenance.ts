/** etcd's Maintenance service. */
import { badRequest, isRefusal, QuorateError } from '../../../common/api/errors.js';
import { hasNoSpace, isCorrupt } from '../../../common/operations/status.js';
import { refusalFor } from '../auth/refusals.js';
import { isCertified } from '../connections.js';
import type { Caller, Service } from '../service-types.js';
import { type ServiceContext, resultOf } from '../service-context.js';
import { fromId, type Int64, toId } from '../int64.js';
import { declaredMethods } from './declared-methods.js';
import { snapshotMethod } from './snapshot.js';

interface AlarmMessage {
  readonly action: number;
  readonly memberID: Int64;
  readonly alarm: number;
}

const ALARM_GET = 0;
const ALARM_ACTIVATE = 1;
const ALARM_DEACTIVATE = 2;
const ALARM_NONE = 0;
const ALARM_NOSPACE = 1;
const ALARM_CORRUPT = 2;

/** Rewriting a large store takes longer than other requests may. */
const DEFRAGMENT_MS_MAX = 600_000;

const USER_CHECK_MS = 2_000;

/**
 * etcd shows its status only to a user, while ours is open to all (B-86). Only a user may list the members, so that
 * request is the check. A status matters most during an outage, so the call passes if no member responds.
 */
async function requireUser({ cluster }: ServiceContext, { principal, remaining_ms }: Caller): Promise<void> {
  if (isCertified(principal)) return;
  const timeout_ms = Math.max(1, Math.min(USER_CHECK_MS, Math.floor(remaining_ms / 2)));
  try {
    // The request names no member, so that another one responds while this node is still joining.
    await cluster.request({ op: 'cluster.list', body: { linearizable: false } }, { principal, timeout_ms });
  } catch (error) {
    if (isRefusal(error)) throw refusalFor(principal, error);
  }
}

/** Only root may list the roles, so that request is the check. */
const requireRoot = (context: ServiceContext, caller: Caller) =>
  context.request({ op: 'auth.rolelist', body: {} }, caller);

export const maintenanceService = (context: ServiceContext, isLearner: () => boolean): Service => ({
  name: 'etcdserverpb.Maintenance',
  unary: {
    Status: async (_message, caller) => {
      const answered = await context.request({ op: 'maintenance.status', body: {} }, caller);
      await requireUser(context, caller);
      const status = resultOf(answered, 'maintenance.status');
      return {
        header: context.header(answered.header, status.revision),
        version: context.version,
        dbSize: status.db_size,
        leader: fromId(status.leader),
        raftIndex: status.raft_index,
        raftTerm: status.raft_term,
        raftAppliedIndex: status.raft_applied_index,
        errors: status.errors,
        dbSizeInUse: status.db_size_in_use,
        ...(status.is_learner ? { isLearner: true } : {}),
        storageVersion: status.storage_version,
        dbSizeQuota: status.db_size_quota,
        downgradeInfo: {},
      };
    },
    /** etcd hashes its database file. Here it is the hash of the revisions, which is all that members must share. */
    Hash: async (_message, caller) => {
      const answered = await context.request({ op: 'maintenance.hashkv', body: { revision: 0 } }, caller);
      return { header: context.header(answered.header), hash: resultOf(answered, 'maintenance.hashkv').hash };
    },
    /** An alarm clears only when its cause is gone. Disarming it earlier lists it, but it is raised again at once. */
    Alarm: async ({ action, memberID, alarm }: AlarmMessage, caller) => {
      await (action === ALARM_GET ? requireUser(context, caller) : requireRoot(context, caller));
      if (action === ALARM_ACTIVATE)
        throw new QuorateError('Unimplemented', 'quorate: raising an alarm is not implemented');
      if (action !== ALARM_GET && action !== ALARM_DEACTIVATE) {
        throw badRequest(`alarm: action is ${action}; it must be 0 (get), 1 (activate) or 2 (deactivate)`);
      }
      const answered = await context.request({ op: 'maintenance.status', body: {} }, caller);
      const header = context.header(answered.header);
      const status = resultOf(answered, 'maintenance.status');
      const active = [...(hasNoSpace(status) ? [ALARM_NOSPACE] : []), ...(isCorrupt(status) ? [ALARM_CORRUPT] : [])];
      const isMeant = (each: number): boolean =>
        action === ALARM_GET
          ? alarm === ALARM_NONE || alarm === each
          : alarm === each && toId(memberID) === answered.header.member_id;
      const alarms = active.filter(isMeant).map((each) => ({ memberID: header['member_id'], alarm: each }));
      return alarms.length > 0 ? { header, alarms } : { header };
    },
    /** etcd's answer has no header. */
    Defragment: async (_message, caller) => {
      await context.request({ op: 'maintenance.defragment', body: {} }, caller, DEFRAGMENT_MS_MAX);
      return {};
    },
    Downgrade: () => Promise.reject(new QuorateError('Unimplemented', 'quorate: a downgrade is not implemented')),
    ...declaredMethods(context, 'Maintenance'),
  },
  streams: { Snapshot: snapshotMethod(context, isLearner) },
});
