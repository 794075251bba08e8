/** Where the client sends a request and whether it gets a request id, as its operation's declaration implies. */
import { declarationOf } from '../../common/operations/registry.js';
import type { Request } from '../../transport/ports/client-api.js';
import type { Destination } from './destination.js';

export interface Route {
  readonly write: boolean;
  readonly destination: Destination;
}

const leader: Destination = { type: 'leader' };
const anyMember: Destination = { type: 'anyMember' };

/** The request goes to `member`, if one is named. */
export function routeTo({ op, body }: Request, member: string | undefined): Route {
  const declaration = declarationOf(op);
  const route = declaration.route(body);
  const serializable = route === 'local';
  // A read-only transaction is not replicated, so it needs no request id (B-17).
  const write = declaration.effect === 'write' && !serializable && route !== 'readIndex';
  if (!declaration.batched) return { write, destination: { type: 'single', op, member } };
  if (member !== undefined) return { write, destination: { type: 'member', member, serializable } };
  return { write, destination: serializable ? anyMember : leader };
}

/** For the etcd API, which names a `member` unless the request has to be forwarded to the leader. */
export function routeFrom(member: string | undefined, request: Request): Route {
  const declaration = declarationOf(request.op);
  const route = declaration.route(request.body);
  const isForwarded = declaration.servedBy === 'leader' && route !== 'local' && route !== 'transfer';
  return routeTo(request, isForwarded ? undefined : member);
}
