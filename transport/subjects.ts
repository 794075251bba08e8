/**
 * Every NATS subject that Quorate uses, and the rule for the names in them.
 *
 * Clients use the subjects that begin with the cluster's name, and members use those below `_quorate`, so NATS
 * permissions can keep the two apart. An *endpoint* is the end of a client's subject, such as `kv.put`. Of the
 * subscribers in a *queue group*, NATS gives each message to only one.
 */
import { limits } from '../common/limits.js';
import { hex16 } from '../common/base/bytes.js';
import { badRequest } from '../common/api/errors.js';
import type { Drill } from '../common/api/inspection.js';
import { checkMemberName } from '../common/api/members.js';
import type { MemberId } from '../common/raft-types.js';
import type { Declaration } from '../common/operations/operation.js';
import { declarations } from '../common/operations/registry.js';
import type { SessionOperation } from '../common/operations/sessions.js';
import type { Operation } from './ports/client-api.js';

const NAME = new RegExp(`^[A-Za-z0-9_-]{1,${limits.name_length_max}}$`);

/** A cluster's name is one token of a subject. */
const NAME_RULE = '1 to 32 of the characters A-Z a-z 0-9 _ -';

/** Throws InvalidArgument, with the rule in its message, if the name is not valid. */
export function checkName(kind: 'cluster name' | 'member name', name: string): string {
  if (kind === 'member name') return checkMemberName(name);
  if (NAME.test(name)) return name;
  throw badRequest(`${kind} ${JSON.stringify(name.slice(0, 64))} is not valid: it must be ${NAME_RULE}`);
}

/** A member's name as one token of a subject. Each dot becomes `~`, which no name contains. */
export const tokenOf = (member: string): string => member.replaceAll('.', '~');

/* ---- clients --------------------------------------------------------------------------------------------------- */

/** An endpoint of the client API: an operation, a batch, a stream or a drill. */
export type Endpoint = Operation | 'batch' | 'batch.read' | SessionOperation;
type DrillEndpoint = `drill.${Drill}`;

const servedBy = (server: 'leader' | 'member' | 'named'): readonly Operation[] =>
  declarations.filter((each) => each.servedBy === server).map(({ name }) => name);

export const OPERATIONS: readonly Operation[] = [...servedBy('leader'), ...servedBy('member'), ...servedBy('named')];
const OPERATION_SET: ReadonlySet<unknown> = new Set(OPERATIONS);

export const isOperation = (name: unknown): name is Operation => OPERATION_SET.has(name);

/** Only the leader serves these on the cluster's subjects; see nats/client-api.ts for reads. */
export const LEADER_ENDPOINTS: readonly Endpoint[] = [...servedBy('leader'), 'batch'];

/** The leader's endpoints that a follower rejects even when it is addressed by name. */
export const LEADER_ONLY: readonly Endpoint[] = [
  ...declarations
    .filter(
      (each: Declaration) => each.servedBy === 'leader' && (each.effect !== 'read' || each.route({}) !== 'readIndex'),
    )
    .map(({ name }) => name),
  'batch',
];

/** Every member that knows a leader serves these on the cluster's subjects. The watch endpoints are listed together. */
export const MEMBER_ENDPOINTS: readonly Endpoint[] = [
  'batch.read',
  ...servedBy('member').filter((op) => !op.startsWith('watch.')),
  'watch.create',
  ...servedBy('member').filter((op) => op.startsWith('watch.')),
];

export const isDrillEndpoint = (endpoint: Endpoint): endpoint is DrillEndpoint => endpoint.startsWith('drill.');

export const drillOf = (endpoint: DrillEndpoint): Drill => endpoint.slice('drill.'.length) as Drill;

/** `<cluster>.kv.put`, `<cluster>.batch`, …: reaches any member that serves the endpoint. */
export const clusterSubject = (cluster: string, endpoint: Endpoint): string => `${cluster}.${endpoint}`;

/** Served only by members that have had no leader for longer than an election takes. */
export const leaderlessSubject = (cluster: string): string => `${cluster}.leaderless`;

/** Every member responds here with a text for people, if its NATS login allows the subject. */
export const helpSubject = (cluster: string): string => `${cluster}.help`;

/** The start of all subjects of one member. */
export const memberPrefix = (cluster: string, member: string): string => `${cluster}.member.${tokenOf(member)}.`;

/** `<cluster>.member.<name>.kv.put`, …: one member, by name. */
export const memberSubject = (cluster: string, member: string, endpoint: Endpoint): string =>
  `${memberPrefix(cluster, member)}${endpoint}`;

/** No member has this name, so only a foreign wildcard subscription matches. */
export const nobodySubject = (cluster: string): string => memberSubject(cluster, '.nobody', 'maintenance.status');

/** A session's subject at one member: for further messages of a stream, a large answer or a request in pieces. */
export const watchSubject = (cluster: string, member: string, session: string): string =>
  `${memberPrefix(cluster, member)}watch.${session}`;

/** A session's subject as a header carries it: without the cluster's name, which an import may change. */
export const withoutCluster = (subject: string): string => subject.slice(subject.indexOf('.') + 1);

/** The member that a `watchSubject` belongs to. */
export const memberOfWatch = (subject: string): string | undefined => subject.split('.').at(-3)?.replaceAll('~', '.');

/** One token of a subject, without wildcards. */
export const isNatsUserName = (name: string): boolean => /^[^\s.*>\p{Cc}]+$/u.test(name);

/** Takes the place of the cluster's name in the subjects of a NATS user. Clients of `<cluster>.>` cannot reach it. */
export const userRoot = (cluster: string, user: string): string => `_quorate.${cluster}.as.${user}`;

/** The user of a subject below a `userRoot`, and the same subject below the cluster's name. Null for any other. */
export function splitUserSubject(given: string): { readonly user: string; readonly subject: string } | null {
  const [, cluster, user, rest] = /^_quorate\.([^.]+)\.as\.([^.]+)\.(.+)$/s.exec(given) ?? [];
  return user === undefined ? null : { user, subject: `${cluster}.${rest}` };
}

/**
 * On the subjects of NATS users, all members serve only these endpoints, which carry the load. The leader serves the
 * rest of `MEMBER_ENDPOINTS` there, so that a node needs few subscriptions.
 */
export const SHARED_FOR_USERS: readonly Endpoint[] = ['batch.read', 'watch.create', 'watch.history'];

/** The reply subjects of a NATS user's requests are below it. */
export const userInbox = (user: string): string => `_INBOX.${user}`;

/** The event feed: a key's tokens (machines/event-feed.ts). */
export const eventSubject = (cluster: string, tokens: readonly string[]): string =>
  `${cluster}.events.${tokens.join('.')}`;

/** The event feed's heartbeat, once a second. */
export const beatSubject = (cluster: string): string => `${cluster}.beat`;

/**
 * The queue group of one term's leader. [safety] Terms never share a group, so no request crosses from one to the
 * next.
 */
export const leaderGroup = (member: string, term: number): string => `${member}-${term}`;

/** The queue group of the members that know a leader. */
export const MEMBERS_GROUP = 'members';

/* ---- replicas -------------------------------------------------------------------------------------------------- */

/** Takes the place of the cluster's name. [safety] No request that is meant for a member has such a subject. */
export const replicaRoot = (cluster: string, replica: string): string => `${cluster}.replica.${tokenOf(replica)}`;

/** Every replica answers here with its status. */
export const replicasSubject = (cluster: string): string => `${cluster}.replicas`;

/* ---- peers ----------------------------------------------------------------------------------------------------- */

export const CHANNELS = ['control', 'bulk', 'snapshot'] as const;
export type Channel = (typeof CHANNELS)[number];

export const peerSubject = (cluster: string, id: MemberId, channel: Channel): string =>
  `_quorate.${cluster}.peer.${hex16(id)}.${channel}`;

export const bootstrapSubject = (cluster: string, name: string): string => `_quorate.${cluster}.birth.${tokenOf(name)}`;

export const JOIN_ROUTES = ['join.request', 'join.answer'] as const;
export type JoinRoute = (typeof JOIN_ROUTES)[number];

/** All nodes subscribe to both. The subject shows which side sent a frame that cannot be verified. */
export const joinSubject = (cluster: string, route: JoinRoute): string => `_quorate.${cluster}.${route}`;

/** Members exchange client URLs here. */
export const addressesSubject = (cluster: string, id: MemberId): string => `_quorate.${cluster}.addresses.${hex16(id)}`;

/** Like `addressesSubject`, for state hashes. */
export const hashesSubject = (cluster: string, id: MemberId): string => `_quorate.${cluster}.hashes.${hex16(id)}`;

/** Like `addressesSubject`, for reports of the backup schedule. */
export const backupsSubject = (cluster: string, id: MemberId): string => `_quorate.${cluster}.backups.${hex16(id)}`;

/** A connection sends itself a message here to check that it works. */
export const probeSubject = (cluster: string, id: MemberId, what: Channel | 'door' | 'leader', nonce: string): string =>
  `_quorate.${cluster}.probe.${hex16(id)}.${what}.${nonce}`;

/* ---- answers --------------------------------------------------------------------------------------------------- */

/** The inbox prefix of the nodes' etcd API. Nodes are already permitted to subscribe below it. */
export const etcdApiInbox = (cluster: string): string => `_quorate.${cluster}.door`;

/**
 * Whether a node may publish an answer to this subject. NATS does not check the reply subject of a message, so without
 * this a client could make a node publish what the client itself may not: events, frames between members, requests.
 */
export function takesAnswers(cluster: string, reply: string): boolean {
  if (reply.startsWith(`${etcdApiInbox(cluster)}.`)) return true;
  return !['$', '_quorate.', `${cluster}.`].some((prefix) => reply.startsWith(prefix));
}

/** Nodes with embedded NATS servers exchange their peer URLs here. */
export const greetingsSubject = (cluster: string): string => `_quorate.${cluster}.greetings`;

/** NATS has replaced the reply subject of a request that came through another account's import. */
export const isImported = (reply: string): boolean => reply.startsWith('_R_.');

/** Whether `reply` is the inbox with which a starting node asks which cluster serves under its name. */
export const isDiscoveryInbox = (cluster: string, reply: string): boolean =>
  reply.startsWith(`_quorate.${cluster}.probe.`);

/** Whether `reply` is such an inbox of another cluster's node. */
export const isInboxOfOtherCluster = (cluster: string, reply: string): boolean =>
  /^_quorate\.[^.]+\.probe\./.test(reply) && !isDiscoveryInbox(cluster, reply);
