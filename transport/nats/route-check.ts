/** Finds out whether a connection's server has lost its routes to the cluster, and then moves to another. */
import type { NatsConnection } from 'nats';
import { type Clock, orTimeout } from '../../common/base/clock.js';
import { type ClientLink, LinkError } from '../ports/link.js';
import { Backoff } from '../ports/reconnect-policy.js';
import { diallerOf, visitOther } from './connection.js';
import { jitter } from './dialler.js';
import { NatsLink } from './link/nats-link.js';

export interface Search {
  /** Whether the cluster is out of reach at the connection's own server. */
  isCutOff(): Promise<boolean>;
  /** Whether it is within reach over a link to another server. */
  isReached(link: ClientLink): Promise<boolean>;
}

/**
 * "No responders" alone proves nothing: the cluster may be down, and a move would put open writes in doubt. So the
 * connection stays until another server is seen to reach the cluster. Each round visits one, which costs a login.
 */
export class RouteCheck {
  /** What was last reported, if that was after the present round began. */
  #search: Search | undefined;
  #isRunning = false;
  #isClosed = false;
  #endPause = (): void => undefined;

  /** `newInbox` names the inbox of a visit. */
  constructor(
    private readonly nats: NatsConnection,
    private readonly newInbox: () => string,
    private readonly clock: Clock,
  ) {
    void nats.closed().then(() => {
      this.#isClosed = true;
      this.#endPause();
    });
  }

  /** The rounds go on for as long as this is called again. */
  report(search: Search): void {
    this.#search = search;
    if (!this.#isRunning && !this.#isClosed) void this.#run();
  }

  async #run(): Promise<void> {
    const backoff = new Backoff(jitter);
    const visited = new Set<string>();
    this.#isRunning = true;
    for (;;) {
      // While the cluster is down, all its clients do this.
      await orTimeout(this.clock, backoff.next_ms('overloaded'), new Promise<void>((end) => (this.#endPause = end)));
      const search = this.#search;
      this.#search = undefined;
      if (this.#isClosed || search === undefined || !(await search.isCutOff())) break;
      const hasMoved = await this.#tryNext(search, visited);
      if (hasMoved || this.nats.isClosed()) break;
    }
    this.#isRunning = false;
  }

  async #tryNext(search: Search, visited: Set<string>): Promise<boolean> {
    const { server: own, pool } = diallerOf(this.nats);
    const other = await this.#visit(visited);
    if (other === undefined) return false;
    const link = new NatsLink(other, this.newInbox(), this.clock);
    try {
      // An election may have ended meanwhile.
      const isBetter = (await search.isReached(link)) && (await search.isCutOff());
      const { server } = diallerOf(other);
      if (isBetter && own !== undefined && server !== undefined) pool.move(own, server);
      return isBetter;
    } finally {
      await link.close();
      await other.close();
    }
  }

  /** Starts over once all servers have had their turn. */
  async #visit(visited: Set<string>): Promise<NatsConnection | undefined> {
    const count = visited.size;
    try {
      return await visitOther(this.nats, visited);
    } catch (error) {
      if (!(error instanceof LinkError)) throw error;
      if (visited.size > count || count === 0) return undefined;
      visited.clear();
      return this.#visit(visited);
    }
  }
}
