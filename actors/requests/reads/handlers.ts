/** The handler of each operation that is answered from a member's state. pending-reads.ts decides when it runs. */
import { invariant } from '../../../common/base/invariant.js';
import { limits } from '../../../common/limits.js';
import type { RequestBody, ResultBody, RoutedTo } from '../../../common/operations/registry.js';
import { type Configuration, type Index, revision } from '../../../common/raft-types.js';
import type { WatchEvent } from '../../../common/api/watch-types.js';
import { normalize } from '../../../common/api/ranges.js';
import type { KvStore } from '../../../store/ports.js';
import type { Operation, Result, PendingRequest } from '../../../transport/ports/client-api.js';
import { callBackup, stoppingError } from '../../shared/calls/backup.js';
import { flushNow } from '../../shared/calls/flush-now.js';
import { post, type System } from '../../shared/messages/dispatch.js';
import { archiveNow } from '../../shared/views/backup-schedule.js';
import { membersNow } from '../../shared/views/views.js';
import { committedConfiguration, raftNow } from '../../shared/views/raft.js';
import type { WriteLimits } from '../limits/write-limits.js';
import { listMembers } from '../../shared/responses/member-list.js';
import type { Profiles } from '../status/profiles.js';
import { reportOf } from '../status/report.js';
import type { Context } from '../context.js';
import { statusOf } from '../status/status.js';
import type { Principal } from '../../../common/api/principal.js';
import { authenticate, permissionsOf, renew, rolesOf } from './auth-reads.js';
import { listLocks } from '../status/list-locks.js';
import { deny } from '../../../common/auth/rights.js';
import { usageOf } from '../status/usage.js';
import { findRevision, withStamps } from './time-reads.js';
import type { WatcherSample } from '../../shared/services/traffic-counter.js';
import type { Tally } from '../../../common/api/cost.js';
import { type FollowedStore, readFollowed } from './follow-page.js';

export interface ReadContext extends Context {
  readonly writeLimits: WriteLimits;
  readonly profiles: Profiles;
}

/** An exception fails the request (responder.ts). */
type ReadHandler<Op extends Operation> = (
  body: RequestBody<Op>,
  node: ReadContext,
  applied: Index,
  principal: Principal,
  tally: Tally,
) => ResultBody<Op> | Promise<ResultBody<Op>>;

/** These read no replicated state, so they never wait for it. */
export const withoutState: ReadonlySet<Operation> = new Set(['maintenance.status', 'snapshot.read', 'snapshot.end']);

const handlers: { readonly [Op in RoutedTo<'local' | 'readIndex' | 'leaderRead'>]: ReadHandler<Op> } = {
  'kv.range': (range, { ports }, _applied, _principal, tally) => ports.kv.range(range, tally),
  'kv.txn': (txn, { ports }, _applied, _principal, tally) => ports.kv.read(txn, tally),
  'kv.history': async (query, { ports, system }) => withStamps(archiveNow(system), await ports.kv.keyChanges(query)),
  'kv.revision': ({ time_ms }, { ports, system }) =>
    findRevision(archiveNow(system), time_ms, ports.kv.status.revision),
  'kv.timeline': (position, { ports }) => ports.kv.judge(position),
  'lease.keepalive': ({ ids }, { system }) =>
    new Promise((resolve, reject) => post(system, 'leaseTicker', { type: 'renew', ids, resolve, reject })),
  'lease.timetolive': async (body, { ports, system }) => {
    // Read the keys first: if the lease is still alive afterwards, its expiry cannot have deleted them.
    const keys = body.keys ? await ports.kv.leaseKeys(body.id) : [];
    const lease = await new Promise<ResultBody<'lease.timetolive'>>((resolve, reject) =>
      post(system, 'leaseTicker', { type: 'timeToLive', id: body.id, resolve, reject }),
    );
    return lease.ttl_ms < 0 ? lease : { ...lease, keys };
  },
  'lease.list': (_, { ports }) => ({ leases: Array.from(ports.kv.leases.all(), ({ id }) => id) }),
  'lock.list': ({ prefix }, node, _applied, principal) => listLocks(node, prefix, principal),
  'cluster.list': memberList,
  'maintenance.status': (_, node, applied) => statusOf(node, applied),
  'maintenance.report': ({ try_logins }, node) => reportOf(node, try_logins),
  'maintenance.traffic': async (_, { services, ports, system }, _applied, principal) => {
    // Only root sees the traffic of other users.
    const isOrdinaryUser = principal.type === 'user' && deny(ports.kv, principal, 'root', null) !== null;
    const user = isOrdinaryUser ? principal.name : null;
    const watchers = await new Promise<WatcherSample>((answer) => post(system, 'watchHub', { type: 'sample', answer }));
    return services.traffic.report(user, watchers);
  },
  'maintenance.usage': (_, node, _applied, principal) => usageOf(node, principal),
  'maintenance.profile': (request, { profiles }) => ({ profile: profiles.request(request) }),
  'maintenance.hashkv': (body, { ports, system }) =>
    flushNow(system, ports.kv).then(() => ports.kv.hashKv(body.revision)),
  'maintenance.defragment': async (_, { ports, system }) => {
    await flushNow(system, ports.kv);
    await ports.kv.reclaim();
    return {};
  },
  'snapshot.begin': async (_, { system, settings, status }) => ({
    id: await callBackup<string>(system, (reply) => ({ type: 'begin', reply })),
    member: settings.name,
    is_leader: status.role === 'leader',
  }),
  'snapshot.read': (request, { system, status }) => {
    // A download always has a read waiting, which would delay the shutdown.
    if (status.draining) throw stoppingError();
    return callBackup<ResultBody<'snapshot.read'>>(system, (reply) => ({ type: 'read', request, reply }));
  },
  'snapshot.end': ({ id }, { system }) =>
    callBackup<void>(system, (reply) => ({ type: 'end', id, reply })).then(() => ({})),
  'watch.history': (query, { ports }, _applied, _principal, tally) => readHistory(ports.kv, query, tally),
  'watch.follow': (query, node, _applied, _principal, tally) => readFollowed(followedState(node), query, tally),
  'auth.authenticate': authenticate,
  'auth.renew': (_, node, _applied, principal) => renew(node, principal),
  'auth.status': (_, { ports }) => ({ enabled: ports.kv.auth.enabled, auth_revision: ports.kv.auth.revision }),
  'auth.userget': ({ name }, { ports }) => rolesOf(ports.kv.auth, name),
  'auth.userlist': (_, { ports }) => ({ users: [...ports.kv.auth.users.keys()].sort() }),
  'auth.roleget': ({ role }, { ports }) => permissionsOf(ports.kv.auth, role),
  'auth.rolelist': (_, { ports }) => ({ roles: [...ports.kv.auth.roles.keys()].sort() }),
};

/** Returns a promise only if the handler has to wait. */
export function handleRead(
  { request: { op, body }, principal }: PendingRequest,
  node: ReadContext,
  applied: Index,
  tally: Tally,
): Result | Promise<Result> {
  const handler = (handlers as Partial<Record<Operation, ReadHandler<Operation>>>)[op];
  invariant(handler !== undefined, 'a read has a handler', { op });
  const found = handler(body, node, applied, principal, tally);
  return found instanceof Promise
    ? found.then((fetched) => ({ op, body: fetched }) as Result)
    : ({ op, body: found } as Result);
}

/** [safety] A linearizable list shows no change that may still be truncated. A local one shows Raft's latest view. */
function memberList({ linearizable }: RequestBody<'cluster.list'>, node: ReadContext): ResultBody<'cluster.list'> {
  const { settings, status, system } = node;
  const configuration = linearizable ? committedMembers(system) : status.configuration;
  if (configuration === null) return { members: [] };
  const gossip = { reports: status.reports, catchUp: membersNow(system)?.catchUp() ?? new Map() };
  return { members: listMembers(settings.cluster_name, configuration, gossip) };
}

/** The latest committed configuration, which is never older than the applied state. */
function committedMembers(system: System): Configuration | null {
  const raft = raftNow(system);
  return raft === undefined ? null : committedConfiguration(raft.context);
}

const followedState = ({ cluster, ports: { kv } }: ReadContext): FollowedStore => ({
  kv,
  cluster,
  numbering: 0n,
  latest: () => ({ timeline: kv.timelineOf(kv.applied.revision) ?? 0, revision: kv.applied.revision }),
  hasReached: (position) => kv.judge(position).verdict === 'valid',
});

/** The events of whole revisions, as many as fit in one response. */
export async function readHistory(
  kv: KvStore,
  query: RequestBody<'watch.history'>,
  tally?: Tally,
): Promise<ResultBody<'watch.history'>> {
  const found = await kv.history({
    ranges: normalize(query.ranges),
    from: Math.max(1, query.start_revision),
    prev_kv: query.prev_kv,
    tally,
    bytes_max: limits.watch_read_bytes,
    revisions_max: query.limit > 0 ? Math.min(query.limit, limits.watch_read_revisions) : limits.watch_read_revisions,
  });
  return {
    revision: revision(found.revision),
    // Not `flatMap`, which is slow for a revision of a million events.
    events: found.revisions.reduce<readonly WatchEvent[]>((all, { events }) => all.concat(events), []),
    more: found.upTo < found.revision,
    next_revision: Math.max(query.start_revision, found.upTo + 1),
  };
}
