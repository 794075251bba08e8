/**
 * Logs problems of a shared NATS: congested routes, foreign subscribers and an old server version. Routes are
 * tested only when a member is late or a route was congested. Subscribers are searched for only after new commits.
 */
import { ADVICE, isOldNats, LIGHT_BYTES_PER_S } from '../../common/network/neighbours.js';
import type { Neighbours } from '../../transport/ports/peers.js';
import type { NodePorts } from '../shared/ports.js';

/** The pause between route tests: when no member is late, after congestion, and when a delay had no visible cause. */
const ROUTE_TEST_PAUSE_MS = { calm: 1_000, congested: 5_000, unexplained: 60_000 };
const BETWEEN_SEARCHES_MS = 60_000;
/** A route's queue may still hold what this node sent this long ago. */
const TRAFFIC_KEPT_MS = 5_000;

const OTHER_TRAFFIC = "this node sends little: other programs' traffic fills the route, or its network has stalled";
const OWN_TRAFFIC = "this node's own traffic may fill the route";
const FIND_CLIENT = 'find the busiest client with `quoratectl top`; if NATS is shared, read docs/shared-nats.md';

export class NeighbourLog {
  /** The counts of transferred bytes at the recent ticks, oldest first. */
  #traffic: { readonly at_ms: number; readonly bytes: number }[] = [];
  /** When the last test of the routes ended; Infinity while one runs. */
  #tested_ms = -Infinity;
  #routes: keyof typeof ROUTE_TEST_PAUSE_MS = 'calm';
  #next_search_ms = 0;
  #searchedAtCommit = -1;
  #hasLoggedSubscriber = false;
  #version = '';

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'logger' | 'peers'>,
    private readonly neighbours: Neighbours,
  ) {}

  /** Called once a heartbeat. Only a leader passes its commit index, because one member's search is enough. */
  tick(isMemberLate: boolean, commitIndex: number | undefined): void {
    const now_ms = this.ports.clock.now_ms();
    this.#traffic = this.#traffic.filter(({ at_ms }) => now_ms - at_ms < TRAFFIC_KEPT_MS);
    this.#traffic.push({ at_ms: now_ms, bytes: this.neighbours.transferred_bytes });
    this.#checkVersion();
    if (!isMemberLate && this.#routes === 'unexplained') this.#routes = 'calm';
    const isSuspect = isMemberLate || this.#routes === 'congested';
    if (isSuspect && now_ms - this.#tested_ms >= ROUTE_TEST_PAUSE_MS[this.#routes]) void this.#testRoutes();
    if (commitIndex === undefined || commitIndex === this.#searchedAtCommit || now_ms < this.#next_search_ms) return;
    this.#searchedAtCommit = commitIndex;
    this.#next_search_ms = now_ms + BETWEEN_SEARCHES_MS;
    void this.#searchSubscriber();
  }

  #checkVersion(): void {
    const version = this.neighbours.serverVersion;
    if (version === '' || version === this.#version) return;
    this.#version = version;
    if (!isOldNats(version)) return;
    const fields = { code: 'nats-version-old', nats_version: version, do: ADVICE.upgrade } as const;
    this.ports.logger.info('with this NATS version, a subscriber that hangs can stall the cluster', fields);
  }

  async #testRoutes(): Promise<void> {
    const { clock, logger, peers } = this.ports;
    const server = peers.natsServer?.address;
    const bytes_before = this.#traffic[0]?.bytes ?? 0;
    const bytes = this.neighbours.transferred_bytes - bytes_before;
    const isLight = bytes < (LIGHT_BYTES_PER_S * TRAFFIC_KEPT_MS) / 1_000;
    this.#tested_ms = Infinity;
    const others = await this.neighbours.findCongestedRoutes();
    this.#tested_ms = clock.now_ms();
    this.#routes = others.length > 0 ? 'congested' : 'unexplained';
    if (others.length === 0) return;
    logger.warn('a route between NATS servers is congested', {
      code: 'nats-route-congested',
      why: isLight ? OTHER_TRAFFIC : OWN_TRAFFIC,
      server,
      other_servers: others.join(' '),
      do: isLight ? ADVICE.ownRoute : FIND_CLIENT,
    });
  }

  async #searchSubscriber(): Promise<void> {
    const found = await this.neighbours.findSubscriber();
    const isNew = found !== undefined && !this.#hasLoggedSubscriber;
    this.#hasLoggedSubscriber = found !== undefined;
    if (!isNew) return;
    const fields = { code: 'nats-foreign-subscriber', ...found, do: ADVICE.subscriber } as const;
    this.ports.logger.warn('a foreign subscriber or stream may receive requests, passwords included', fields);
  }
}
