/** Passes on the user of a client certificate: to the own node as it is, over NATS in a token that the node signs. */
import type { Principal, UserPrincipal } from '../../common/api/principal.js';
import type { OwnNode } from '../../transport/ports/own-node.js';

class Certified {
  readonly type = 'token';
  #token = '';

  constructor(
    readonly user: UserPrincipal,
    private readonly node: Pick<OwnNode, 'vouchFor'>,
  ) {}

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
    let certified = known.get(principal);
    if (certified === undefined) {
      certified = new Certified(principal, node);
      known.set(principal, certified);
    }
    return certified;
  };
}

/** Undoes `certifiedCallers`. */
export const atOwnNode = (principal: Principal): Principal =>
  principal instanceof Certified ? principal.user : principal;
