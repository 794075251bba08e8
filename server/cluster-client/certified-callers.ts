/** Passes on a user whom the node has verified: directly to that node, or over NATS in a token that the node signs. */
import type { Principal, UserPrincipal } from '../../common/api/principal.js';
import type { OwnNode } from '../../transport/ports/own-node.js';

class Certified {
  readonly type = 'token';
  #token: string;

  constructor(
    readonly user: UserPrincipal,
    private readonly node: Pick<OwnNode, 'vouchFor'>,
    token = '',
  ) {
    this.#token = token;
  }

  /** Empty while the cluster has no users. */
  get token(): string {
    this.#token = this.node.vouchFor(this.user) ?? this.#token;
    return this.#token;
  }
}

/** Returns the function that gives the principal with which a call or a watcher can go over NATS. */
export function certifiedCallers(node: Pick<OwnNode, 'vouchFor'>): (principal: Principal) => Principal {
  const known = new WeakMap<UserPrincipal, Certified>();
  return (principal) => {
    if (principal.type !== 'user') return principal;
    return known.getOrInsertComputed(principal, () => new Certified(principal, node));
  };
}

/**
 * A watcher goes on after its token has expired, but each move to another member creates it again. So the node vouches
 * for the user of a token that is valid now. [safety] The user keeps the revision of its password, so whatever revokes
 * the token revokes the node's tokens too. Those cannot hold the revision of a foreign JWT, so such a JWT is passed on
 * unchanged.
 */
export function outlivingToken(node: Pick<OwnNode, 'vouchFor' | 'identify'>, principal: Principal): Principal {
  if (principal.type !== 'token') return principal;
  const user = node.identify(principal);
  if (user.type !== 'user' || user.jwt_revision !== undefined) return principal;
  return new Certified(user, node, principal.token);
}

/** Undoes `certifiedCallers` and `outlivingToken`. */
export const atOwnNode = (principal: Principal): Principal =>
  principal instanceof Certified ? principal.user : principal;
