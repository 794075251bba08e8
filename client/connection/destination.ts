/**
 * Chooses the destination of a request, and the NATS subject for a destination. A subject ends in an *endpoint*:
 * `batch` takes reads and writes in order, `batch.read` takes only reads, and an operation's own takes one request.
 */
import type { Operation, Request } from '../../transport/ports/client-api.js';
import { clusterSubject, memberSubject, replicaRoot } from '../../transport/subjects.js';
import { declarationOf, endpointOf, isWrite, routeOf } from '../../common/operations/registry.js';

export type Destination =
  /** The leader: writes and linearizable reads, in the order issued. */
  | { readonly type: 'leader' }
  /** Any member: serializable reads. `preferred` gets them unless it is silent. */
  | { readonly type: 'anyMember'; readonly preferred?: string }
  /** A member that is nearer than the leader: linearizable reads. They go to the leader if it fails. */
  | { readonly type: 'near'; readonly member: string }
  /** One member by name. */
  | { readonly type: 'member'; readonly member: string; readonly endpoint: 'batch' | 'batch.read' }
  /** An operation that is not batched. It goes to a named member, or to any member. */
  | { readonly type: 'single'; readonly op: Operation; readonly member: string | undefined };

export const TO_LEADER: Destination = { type: 'leader' };
const TO_ANY_MEMBER: Destination = { type: 'anyMember' };

/** Where a client sends a request: to `member` if the caller names one, and else to whichever member can serve it. */
export function destinationOf(request: Request, member?: string): Destination {
  const { op } = request;
  if (!declarationOf(op).batched) return { type: 'single', op, member };
  const isSerializable = routeOf(request) === 'local';
  if (member !== undefined) return { type: 'member', member, endpoint: isSerializable ? 'batch.read' : 'batch' };
  return isSerializable ? TO_ANY_MEMBER : TO_LEADER;
}

/** Where the etcd API of `member` sends a request: to that member, unless only the leader can serve it. */
export function forwardingDestination(request: Request, member: string | undefined): Destination {
  const route = routeOf(request);
  // Any member serves a serializable read. As in etcd, a transfer of leadership must be sent to the leader itself.
  if (route === 'local' || route === 'transfer') return destinationOf(request, member);
  const needsLeader = declarationOf(request.op).servedBy === 'leader';
  return destinationOf(request, needsLeader ? undefined : member);
}

/** True for writes. A read-only transaction takes a read's route, `local` or `readIndex`, and needs no request id. */
export function needsRequestId(request: Request): boolean {
  const route = routeOf(request);
  return isWrite(request) && route !== 'local' && route !== 'readIndex';
}

/**
 * These reads stay linearizable at `batch.read`, which needs no further permission.
 */
const LINEARIZABLE_AT_BATCH_READ: readonly Operation[] = ['kv.history', 'kv.revision', 'kv.timeline'];

/** Where a linearizable read goes if the client cannot use the endpoint `batch`. Other requests are unaffected. */
export function unbatchedDestination(op: Operation, destination: Destination): Destination {
  if (endpointAt(destination) !== 'batch') return destination;
  const member = memberOf(destination);
  if (op === 'kv.range') return { type: 'single', op, member };
  if (!LINEARIZABLE_AT_BATCH_READ.includes(op)) return destination;
  return member === undefined ? TO_ANY_MEMBER : { type: 'member', member, endpoint: 'batch.read' };
}

/** The key of a destination's queue in `SendQueues`. */
export function sendQueueName(destination: Destination): string {
  switch (destination.type) {
    case 'leader':
      return 'leader';
    case 'anyMember':
      return `any ${destination.preferred ?? ''}`;
    case 'near':
      return `near ${destination.member}`;
    case 'member':
      return `${destination.endpoint} ${destination.member}`;
    case 'single':
      return `${destination.op} ${destination.member ?? ''}`;
  }
}

const memberOf = (destination: Destination): string | undefined =>
  'member' in destination ? destination.member : undefined;

export const namesMember = (destination: Destination): boolean => memberOf(destination) !== undefined;

interface Route {
  readonly cluster: string;
  readonly replica?: string | undefined;
}

/** The prefix of the cluster, or of the client's replica if it has one. A request for a named member bypasses that. */
export const subjectPrefixOf = ({ cluster, replica }: Route, destination: Destination): string =>
  replica === undefined || namesMember(destination) ? cluster : replicaRoot(cluster, replica);

export const isViaReplica = ({ replica }: Route, destination: Destination): boolean =>
  replica !== undefined && !namesMember(destination);

/** `chosen` is the member picked for this attempt at `anyMember`. Without one, NATS picks. */
export function subjectOf(prefix: string, destination: Destination, chosen: string | undefined): string {
  const member = destination.type === 'anyMember' ? chosen : memberOf(destination);
  const endpoint = endpointAt(destination);
  return member === undefined ? clusterSubject(prefix, endpoint) : memberSubject(prefix, member, endpoint);
}

function endpointAt(destination: Destination) {
  switch (destination.type) {
    case 'leader':
      return 'batch';
    case 'anyMember':
    case 'near':
      return 'batch.read';
    case 'member':
      return destination.endpoint;
    case 'single':
      return endpointOf(destination.op);
  }
}
