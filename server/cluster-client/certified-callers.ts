/** Passes on the user of a client certificate: to the own node as it is, over NATS in a token that the node signs. */
import type { Principal, UserPrincipal } from '../../common/api/principal.js';
import type { Clock } from '../../common/base/clock.js';
import type { OwnNode } from '../../transport/ports/own-node.js';

class Certified {
  readonly type = 'token';
  #token = '';
  #stale_ms = -Infinity;

  constructor(
    readonly user: UserPrincipal,
    private readonly node: Pick<OwnNode, 'vouchFor'>,
    private readonly clock: Clock,
  ) {}

  /** Empty while the cluster has no users. It is signed when it is first sent, and again at half of its TTL. */
  get token(): string {
    const now_ms = this.clock.now_ms();
    if (now_ms < this.#stale_ms) return this.#token;
    const issued = this.node.vouchFor(this.user);
    if (issued === null) return this.#token;
    this.#stale_ms = now_ms + issued.ttl_ms / 2;
    this.#token = issued.token;
    return this.#token;
  }
}

/** Returns the function that gives the principal with which a call or a watcher can go over NATS. */
export function certifiedCallers(node: Pick<OwnNode, 'vouchFor'>, clock: Clock): (principal: Principal) => Principal {
  const known = new WeakMap<UserPrincipal, Certified>();
  return (principal) => {
    if (principal.type !== 'user') return principal;
    let certified = known.get(principal);
    if (certified === undefined) {
      certified = new Certified(principal, node, clock);
      known.set(principal, certified);
    }
    return certified;
  };
}

/** Undoes `certifiedCallers`. */
export const atOwnNode = (principal: Principal): Principal =>
  principal instanceof Certified ? principal.user : principal;
