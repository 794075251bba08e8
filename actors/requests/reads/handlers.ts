/**
 * The handler of each operation that a member answers without writing to the log: reads of keys, leases and users,
 * logins, and maintenance. Begin at the table `handlers`, whose helpers come before it. pending-reads.ts decides when a
 * handler runs, and `applied` is the log index that the state has reached by then.
 */
import type { Tally } from '../../../common/api/cost.js';
import { badRequest, errorOf, noArchive, QuorateError } from '../../../common/api/errors.js';
import { membersOf } from '../../../common/api/members.js';
import type { Principal } from '../../../common/api/principal.js';
import { normalize } from '../../../common/api/ranges.js';
import type { WatchEvent } from '../../../common/api/watch-types.js';
import { type Accounts, ROOT } from '../../../common/auth/accounts.js';
import { isUsableHash } from '../../../common/auth/passwords.js';
import { deny } from '../../../common/auth/rights.js';
import { EMPTY, NUL } from '../../../common/base/bytes.js';
import { invariant } from '../../../common/base/invariant.js';
import { stampFields } from '../../../common/fields/watch-fields.js';
import { limits } from '../../../common/limits.js';
import type { RequestBody, ResultBody, RoutedTo } from '../../../common/operations/registry.js';
import { type Configuration, type Index, revision } from '../../../common/raft-types.js';
import { momentText } from '../../../common/text/moments.js';
import type { KvStore } from '../../../store/ports.js';
import type { Operation, PendingRequest, Result } from '../../../transport/ports/client-api.js';
import { callBackup, stoppingError } from '../../shared/calls/backup.js';
import { flushNow } from '../../shared/calls/flush-now.js';
import { post, type System } from '../../shared/messages/dispatch.js';
import { listMembers } from '../../shared/responses/member-list.js';
import { withoutPeerKey } from '../../shared/services/tokens.js';
import type { WatcherSample } from '../../shared/services/traffic-counter.js';
import { archiveNow, type ArchiveReader } from '../../shared/views/backup-schedule.js';
import { committedConfiguration, raftNow } from '../../shared/views/raft.js';
import { membersNow } from '../../shared/views/views.js';
import type { Context } from '../context.js';
import type { WriteLimits } from '../limits/write-limits.js';
import { listLocks } from '../status/list-locks.js';
import type { Profiles } from '../status/profiles.js';
import { reportOf } from '../status/report.js';
import { statusOf } from '../status/status.js';
import { usageOf } from '../status/usage.js';
import { type FollowedStore, readFollowed } from './follow-page.js';

/* Logins, and the reads of users and roles. */

type Node = Pick<Context, 'ports' | 'services' | 'status'>;

/** In a rolling upgrade some members would reject a JWT. Until all verify them, etcd's clients get our own token. */
function allVerifyJwts({ status: { configuration, reports } }: Node): boolean {
  if (configuration === null) return false;
  return membersOf(configuration).every(({ id }) => reports.some(({ member, jwt }) => member === id && jwt));
}

/** `index` is a log index at which the state has the user. It goes into the token. */
async function authenticate(
  { name, password }: RequestBody<'auth.authenticate'>,
  node: Node,
  index: number,
): Promise<ResultBody<'auth.authenticate'>> {
  const { ports } = node;
  const { tokens } = node.services;
  const { enabled, users, revision } = ports.kv.auth;
  if (!enabled) throw errorOf('AuthNotEnabled');
  if (!tokens.canSign) throw withoutPeerKey();
  const user = users.get(name);
  if (user?.no_password)
    throw new QuorateError('Unknown', 'auth: authentication failed, password was given for no password user');
  // [safety] An empty password never logs in. etcd stores a hash for it too, and a restore from etcd imports that hash.
  if (password === '') throw errorOf('AuthFailed');
  const isPossible = user !== undefined && isUsableHash(user.hash) && password.length <= limits.auth_name_bytes_max;
  if (!isPossible || !(await ports.secrets.compare(password, user.hash))) throw errorOf('AuthFailed');
  // If the password has changed during the comparison, the token is invalid from the start.
  const { password_revision } = user;
  const principal = { type: 'user', name, proof: 'password', password_revision, index } as const;
  return tokens.logIn(principal, revision, allVerifyJwts(node));
}

/** [safety] A user identified by NATS gets no token, because a token would work outside that user's subjects. */
function renew({ ports, services: { tokens } }: Node, principal: Principal): ResultBody<'auth.renew'> {
  const hasToken = ports.kv.auth.enabled && principal.type === 'user' && principal.proof !== 'nats';
  return { token: hasToken && tokens.canExtend ? tokens.issue(principal) : '', ttl_ms: tokens.ttl_ms };
}

function rolesOf({ users }: Accounts, name: string): ResultBody<'auth.userget'> {
  const user = users.get(name);
  if (user === undefined) throw errorOf('UserNotFound');
  return { roles: user.roles };
}

/** As in etcd, the role root shows all keys. */
function permissionsOf({ roles }: Accounts, name: string): ResultBody<'auth.roleget'> {
  const role = roles.get(name);
  if (role === undefined) throw errorOf('RoleNotFound');
  return { perm: name === ROOT ? [{ type: 'readwrite', key: EMPTY, range_end: NUL }] : role.permissions };
}

/* The reads that need the archive: a key's changes with their times and users, and the revision at a time. */

type Page = ResultBody<'kv.history'>;

/** Adds to each event when it happened, and which user caused it. */
async function withStamps(archive: ArchiveReader | undefined, page: Page): Promise<Page> {
  if (archive === undefined) return page;
  const stamps = await archive.stamps(page.events.map(({ kv }) => kv.mod_revision));
  const events = page.events.map((event) => {
    const { time_ms, late, user } = stamps.get(event.kv.mod_revision) ?? {};
    return { ...event, ...stampFields(time_ms, late, user) };
  });
  return { ...page, events, archived: true };
}

/** The error for a time that this member's archive lacks. A client then asks the other members. */
const cannotTell = (why: string): QuorateError => new QuorateError('FailedPrecondition', `quorate: ${why}`);

/** The store's revision at a time. `latest` is its revision now. */
async function findRevision(
  archive: ArchiveReader | undefined,
  time_ms: number,
  latest: number,
): Promise<ResultBody<'kv.revision'>> {
  if (time_ms < 0 || Number.isNaN(new Date(time_ms).getTime())) {
    throw badRequest(`time_ms is ${time_ms}; it must be a time in milliseconds since 1970`);
  }
  if (archive === undefined) throw noArchive();
  // [safety] An error of the archive's disk must not be mistaken for a store error, which stops the node.
  const found = await archive
    .revisionAt(time_ms, latest)
    .catch((error: Error) => Promise.reject(cannotTell(error.message)));
  // The revision is certain only if the next change is known to be after that time. A late stamp is an upper bound.
  const isNextExact = found.next?.late === false;
  if (found.revision < latest && !isNextExact) {
    const known = `at ${momentText(time_ms)} the store was at revision ${found.revision} or later`;
    throw cannotTell(`${known}, but the archive has no exact time for the next change; give a revision`);
  }
  return { revision: revision(latest), revision_then: Math.min(found.revision, latest) };
}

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

/** These operations read no replicated state, so they never wait for it. */
export const withoutState: ReadonlySet<Operation> = new Set(['maintenance.status', 'snapshot.read', 'snapshot.end']);

const handlers: { readonly [Op in RoutedTo<'local' | 'readIndex' | 'leaderRead'>]: ReadHandler<Op> } = {
  'kv.range': (range, { ports }, _applied, _principal, tally) => ports.kv.range(range, tally),
  'kv.txn': (txn, { ports }, _applied, _principal, tally) => ports.kv.read(txn, tally),
  'kv.history': async (query, { ports, system }) => withStamps(archiveNow(system), await ports.kv.keyChanges(query)),
  'kv.revision': ({ time_ms }, { ports, system }) =>
    findRevision(archiveNow(system), time_ms, ports.kv.status.revision),
  'kv.timeline': (position, { ports, services }) => {
    const [time_ms = 0, later_ms = 0] = services.time.middle().map((each) => Math.max(0, Math.floor(each)));
    return { ...ports.kv.judge(position), time_ms, doubt_ms: later_ms - time_ms };
  },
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

/** [safety] A linearizable list shows no change that may still be truncated. Others show Raft's latest view. */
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
