/** Signs tokens, and recognises those that clients send. */
import { QuorateError } from '../../machines/common/api/errors.js';
import type { Principal, UserPrincipal } from '../../machines/common/api/principal.js';
import { readToken, type Sign, writeToken } from '../../machines/common/auth/tokens.js';
import { limits } from '../../machines/common/limits.js';
import type { ClusterId } from '../../machines/common/raft-types.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import type { NodePorts } from '../ports.js';

export const withoutPeerKey = (): QuorateError =>
  new QuorateError(
    'FailedPrecondition',
    'quorate: tokens are signed with the peer key, and this member has none: start every member with --peer-key-file',
  );

export class Tokens {
  /** The tokens in use here. */
  readonly #used = new Map<string, { readonly user: UserPrincipal; expires_ms: number }>();
  readonly #sign: Sign | null;

  constructor(
    private readonly ports: Pick<NodePorts, 'secrets' | 'clock' | 'kv'>,
    cluster: ClusterId,
    readonly ttl_ms: number,
  ) {
    // [safety] A restored cluster has another id, so no token outlives a restore.
    this.#sign = ports.secrets.signerFor(cluster);
  }

  get canSign(): boolean {
    return this.#sign !== null;
  }

  /** Throws without a peer key. */
  issue(user: UserPrincipal): string {
    if (this.#sign === null) throw withoutPeerKey();
    return writeToken({ user, expires_ms: this.ports.clock.wall_ms() + this.ttl_ms }, this.#sign);
  }

  readonly vouchFor: OwnNode['vouchFor'] = (user) =>
    this.canSign && this.ports.kv.auth.isInUse ? { token: this.issue(user), ttl_ms: this.ttl_ms } : null;

  /** Replaces a valid token by its user. As in etcd, each use extends it. Any other principal stays as it is. */
  readonly identify = (principal: Principal): Principal => {
    if (principal.type !== 'token' || this.#sign === null) return principal;
    const { token } = principal;
    const now_ms = this.ports.clock.wall_ms();
    const known = this.#used.get(token);
    const use = known ?? readToken(token, this.#sign);
    if (use === null || use.expires_ms <= now_ms) return principal;
    const expires_ms = Math.max(use.expires_ms, now_ms + this.ttl_ms);
    if (known !== undefined) known.expires_ms = expires_ms;
    else this.#remember(token, { user: use.user, expires_ms });
    return use.user;
  };

  /** When the table is full, the half that was used last stays. */
  #remember(token: string, use: { readonly user: UserPrincipal; expires_ms: number }): void {
    if (this.#used.size >= limits.tokens_remembered_max) {
      const byExpiry = [...this.#used].sort(([, a], [, b]) => a.expires_ms - b.expires_ms);
      for (const [old] of byExpiry.slice(0, byExpiry.length / 2)) this.#used.delete(old);
    }
    this.#used.set(token, use);
  }
}
