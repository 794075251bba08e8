/** Decides from measured round trips whether another server is nearer than the one in use. */
import type { ServerInfo } from 'nats';
import type { Server, Sighting } from './server-pool.js';

/** Smaller differences are noise, or not worth a move. */
const MARGIN_MS = 0.4;
const MARGIN_SHARE = 0.25;

export const isClearlyLess = (near_ms: number, far_ms: number): boolean =>
  near_ms * (1 + MARGIN_SHARE) + MARGIN_MS < far_ms;

interface Candidate extends Sighting {
  readonly server: Server;
}

/** Load only ever adds to a round trip, so the shortest one of each server counts. */
export class Distances {
  #own_ms = Infinity;
  #furthest_ms = 0;
  #hasGaps = false;
  readonly #candidates: Map<Server, Sighting | undefined>;

  /** `others` are in the order of preference among equals. */
  constructor(
    private readonly own: Partial<ServerInfo>,
    others: readonly Server[],
  ) {
    this.#candidates = new Map(others.map((server) => [server, undefined]));
  }

  /** The servers that are still worth measuring. */
  get candidates(): readonly Server[] {
    return [...this.#candidates.keys()];
  }

  get furthest_ms(): number {
    return Math.max(this.#own_ms, this.#furthest_ms);
  }

  /** Every server was measured, and none is nearer. So only a change of the servers can give another result. */
  get isFinal(): boolean {
    return !this.#hasGaps && this.#candidates.size === 0;
  }

  addOwn(round_trip_ms: number): void {
    this.#own_ms = Math.min(this.#own_ms, round_trip_ms);
  }

  /** A server is out if it does not greet, or if its id changes: it has restarted, or it is a load balancer. */
  add(server: Server, sighting: Sighting | undefined): void {
    const earlier = this.#candidates.get(server) ?? sighting;
    const isSame = sighting !== undefined && sighting.info.server_id === earlier?.info.server_id;
    if (!isSame || !this.#mayReplaceOwn(server, sighting.info)) {
      this.#candidates.delete(server);
      this.#hasGaps ||= sighting?.info.server_id !== this.own.server_id;
      return;
    }
    const round_trip_ms = Math.min(sighting.round_trip_ms, earlier?.round_trip_ms ?? Infinity);
    this.#candidates.set(server, { ...sighting, round_trip_ms });
  }

  /** Drops the servers that are not clearly nearer than the one in use. */
  narrow(): void {
    for (const { server, round_trip_ms } of this.#measured()) {
      this.#furthest_ms = Math.max(this.#furthest_ms, round_trip_ms);
      if (!isClearlyLess(round_trip_ms, this.#own_ms)) this.#candidates.delete(server);
    }
  }

  /** Nearest first. Those that are about as near as the nearest keep their order. */
  ranked(): readonly Server[] {
    const all = this.#measured();
    const least_ms = Math.min(...all.map(({ round_trip_ms }) => round_trip_ms));
    const rank = ({ round_trip_ms }: Candidate): number => (isClearlyLess(least_ms, round_trip_ms) ? round_trip_ms : 0);
    return all.sort((a, b) => rank(a) - rank(b)).map(({ server }) => server);
  }

  #measured(): Candidate[] {
    return [...this.#candidates].flatMap(([server, sighting]) => (sighting ? [{ ...sighting, server }] : []));
  }

  /** A server names those that it has routes to. A discovered address may belong to another system here. */
  #mayReplaceOwn({ isConfigured }: Server, info: Partial<ServerInfo>): boolean {
    const { server_id, cluster, connect_urls = [], tls_required } = info;
    // [safety] A move must not send the password and the data in plain text.
    if (this.own.tls_required === true && tls_required !== true) return false;
    if (server_id === this.own.server_id) return false;
    if (cluster !== this.own.cluster) return isConfigured;
    return (this.own.connect_urls ?? []).every((url) => connect_urls.includes(url));
  }
}
