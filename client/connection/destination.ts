/** Where the client sends a request: its destination, and the NATS subject of that. */
import type { Operation, Request } from '../../transport/ports/client-api.js';
import { clusterSubject, memberSubject, replicaRoot } from '../../transport/subjects.js';
import { declarationOf } from '../../common/operations/registry.js';

export type Destination =
  /** The leader: writes and linearizable reads, in the order issued. */
  | { readonly type: 'leader' }
  /** Any member: serializable reads. */
  | { readonly type: 'anyMember' }
  /** One member by name. */
  | { readonly type: 'member'; readonly member: string; readonly serializable: boolean }
  /** An operation that is not batched, at one member or at any. */
  | { readonly type: 'single'; readonly op: Operation; readonly member: string | undefined };

/** The destination of a linearizable read when batches are not allowed. Other requests keep theirs. */
export function unbatchedDestination(op: Operation, destination: Destination): Destination {
  const batched = destination.type === 'leader' || (destination.type === 'member' && !destination.serializable);
  if (batched && (op === 'kv.history' || op === 'kv.revision' || op === 'kv.timeline')) {
    // `batch.read` keeps it linearizable and needs no further permission. An older node refuses it there, where on the
    // operation's own subject it would be silent.
    return destination.type === 'leader' ? { type: 'anyMember' } : { ...destination, serializable: true };
  }
  if (op !== 'kv.range' || !batched) return destination;
  return { type: 'single', op, member: destination.type === 'leader' ? undefined : destination.member };
}

/** The key of a destination's queue in `ConnectionState.queues`. */
export function sendQueueName(destination: Destination): string {
  switch (destination.type) {
    case 'leader':
    case 'anyMember':
      return destination.type;
    case 'member':
      return `${destination.serializable ? 'read' : 'ask'} ${destination.member}`;
    case 'single':
      return `${destination.op} ${destination.member ?? ''}`;
  }
}

/** What the subjects of a client begin with. A request that names a member bypasses the client's replica. */
export function rootOf(
  { cluster, replica }: { readonly cluster: string; readonly replica?: string | undefined },
  destination: Destination,
): string {
  const namesMember = 'member' in destination && destination.member !== undefined;
  return replica === undefined || namesMember ? cluster : replicaRoot(cluster, replica);
}

/** `chosen` is the member that this attempt at `anyMember` goes to, if one is known. */
export function subjectOf(cluster: string, destination: Destination, chosen: string | undefined): string {
  switch (destination.type) {
    case 'leader':
      return clusterSubject(cluster, 'batch');
    case 'anyMember':
      return chosen === undefined
        ? clusterSubject(cluster, 'batch.read')
        : memberSubject(cluster, chosen, 'batch.read');
    case 'member':
      return memberSubject(cluster, destination.member, destination.serializable ? 'batch.read' : 'batch');
    case 'single': {
      const { op, member } = destination;
      return member === undefined ? clusterSubject(cluster, op) : memberSubject(cluster, member, op);
    }
  }
}

/* ---- the destination that an operation's declaration implies ----------------------------------------------------- */

export interface Route {
  /** The request is replicated, so it gets a request id. */
  readonly write: boolean;
  readonly destination: Destination;
}

export const TO_LEADER: Destination = { type: 'leader' };
const TO_ANY_MEMBER: Destination = { type: 'anyMember' };

/** The request goes to `member`, if one is named. */
export function routeTo({ op, body }: Request, member: string | undefined): Route {
  const declaration = declarationOf(op);
  const route = declaration.route(body);
  const serializable = route === 'local';
  // A read-only transaction is not replicated, so it needs no request id (B-17).
  const write = declaration.effect === 'write' && !serializable && route !== 'readIndex';
  if (!declaration.batched) return { write, destination: { type: 'single', op, member } };
  if (member !== undefined) return { write, destination: { type: 'member', member, serializable } };
  return { write, destination: serializable ? TO_ANY_MEMBER : TO_LEADER };
}

/** For the etcd API, which names a `member` unless the request has to be forwarded to the leader. */
export function routeFrom(member: string | undefined, request: Request): Route {
  const declaration = declarationOf(request.op);
  const route = declaration.route(request.body);
  const isForwarded = declaration.servedBy === 'leader' && route !== 'local' && route !== 'transfer';
  return routeTo(request, isForwarded ? undefined : member);
}
