/** A cluster in memory with its endpoints, from one reset to the next. Decides when its time moves. */
import { createClient, openConnection } from '../../client/client.js';
import { destinationOf } from '../../client/connection/destination.js';
import type { Client } from '../../client/types.js';
import { rootToken, withToken } from '../../server/auth/as-root.js';
import { nextTurn, pause, realClock } from '../../server/system/clock.js';
import type { Host } from '../testing/host.js';
import type { Member } from '../testing/member.js';
import type { MemoryCluster } from '../testing/memory-cluster.js';
import { type Endpoint, openEndpoint } from './endpoint.js';
import type { Port } from './port.js';
import { quoted, Refusal } from './refusal.js';

export const DEFAULT_ENDPOINT = 'default';

/** Enough for many elections. */
const RECOVERY_MS_MAX = 60_000;
/** Real time. A client that grants leases without a break must not hold the time still. */
const UNDECIDED_MS_MAX = 1_500;
const UNDECIDED_POLL_MS = 2;
/** Later than any `advance` gets. */
const NEVER_MS = 1e14;

const closedError = (): Refusal => new Refusal(409, 'the cluster was reset or stopped during this request');

export class ServedCluster {
  readonly endpoints = new Map<string, Endpoint>();
  readonly #own: ReturnType<MemoryCluster['connect']>;
  /** For the server's own calls, once a test has enabled auth. */
  readonly #rootToken: string;
  #queue: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(
    readonly core: MemoryCluster,
    private readonly onError: (error: unknown) => void,
  ) {
    this.#own = core.connect('control requests');
    this.#rootToken = rootToken(core.members[0]?.sign ?? null, NEVER_MS);
    // Calls that cannot succeed move no time: clients repeat them in the background, and leases would end at random.
    core.scheduler.needsTime = () =>
      core.hasQuorum && this.endpoints.values().some(({ host, callers }) => host.isReachable && callers.needsTime());
  }

  async serve(name: string, port: Port): Promise<Endpoint> {
    const endpoint = await openEndpoint(this.core, name, port, this.#rootToken, this.onError);
    this.endpoints.set(name, endpoint);
    return endpoint;
  }

  /** Makes one change at a time, and resolves once its effects are written to the clients' sockets. */
  change<T>(work: () => T | Promise<T>): Promise<T> {
    const done = this.#queue.then(async () => {
      await this.#awaitClients();
      for (const { callers } of this.endpoints.values()) callers.noteProgress();
      const hadQuorum = this.core.hasQuorum;
      const result = await work();
      // Members that have long had no leader refuse calls at once, so no call would bring the election about.
      if (!hadQuorum) await this.#awaitLeader();
      await this.core.advance(0);
      await this.core.until(() => !this.core.scheduler.needsTime(), RECOVERY_MS_MAX);
      await this.#flush();
      return result;
    });
    this.#queue = done.catch(() => undefined);
    return done;
  }

  member(target: string): Member {
    const { core } = this;
    const names = core.members.map(({ name }) => name);
    if (![...names, 'leader', 'follower'].includes(target)) {
      throw new Refusal(
        400,
        `target is ${quoted(target)}; it must be ${names.join(', ')}, leader or follower. cut-off, pause and ` +
          `heal also accept an endpoint: ${[...this.endpoints.keys()].join(', ')}`,
      );
    }
    try {
      return core.member(target);
    } catch {
      const advice = target === 'leader' ? 'POST /advance?until=leader' : 'POST /heal';
      throw new Refusal(409, `there is no ${target} available right now: name a member, or ${advice}`);
    }
  }

  host(target: string): Host {
    return this.endpoints.get(target)?.host ?? this.member(target);
  }

  async elect(): Promise<void> {
    if (await this.#awaitLeader()) return;
    throw new Refusal(409, `no leader can be elected: heal a majority of the members first. ${this.core.describe()}`);
  }

  /** Makes calls that no endpoint's fault affects. Null if they need more than `within_ms` of the cluster's time. */
  async call<T>(work: (client: Client, options: { signal: AbortSignal }) => Promise<T>, within_ms = 0) {
    const leader = this.core.leader()?.name;
    if (leader === undefined) return null;
    // A new client each time: one whose last call failed would wait before its next attempt.
    const connection = withToken(
      await openConnection(this.#own, () => Promise.resolve(this.#own.link)),
      this.#rootToken,
    );
    // By name, since a former leader that is paused or cut off still takes its share of the requests.
    const client = createClient({
      ...connection,
      request: (request, write, _to, ...rest) =>
        connection.request(request, write, destinationOf(request, leader), ...rest),
    });
    const controller = new AbortController();
    const outcome = work(client, { signal: controller.signal });
    let isOver = false;
    void Promise.allSettled([outcome]).then(() => (isOver = true));
    const isInTime = await this.core.until(() => isOver, within_ms).finally(() => controller.abort());
    return isInTime ? outcome : null;
  }

  /** Interrupts an `advance`. The default endpoint's port stays open. */
  async close(): Promise<void> {
    this.#isClosed = true;
    const { scheduler } = this.core;
    scheduler.needsTime = () => false;
    if (scheduler.goals.size > 0) scheduler.fail(closedError());
    await this.#queue;
    for (const [name, { port }] of this.endpoints) if (name !== DEFAULT_ENDPOINT) port.close();
    await Promise.all([...this.endpoints.values()].map((endpoint) => endpoint.close()));
    await this.core.close();
  }

  async #awaitLeader(): Promise<boolean> {
    const { core } = this;
    return core.hasQuorum && (await core.until(() => core.leader() !== undefined, RECOVERY_MS_MAX));
  }

  /** What clients sent before a control request comes before it, and so do their first renewals. */
  async #awaitClients(): Promise<void> {
    const end_ms = realClock.now_ms() + UNDECIDED_MS_MAX;
    for (;;) {
      await this.#flush();
      const endpoints = [...this.endpoints.values()];
      for (const { leases } of endpoints) leases.forgetUnrenewed();
      const isUndecided = endpoints.some(({ leases }) => leases.isUndecided());
      if (!isUndecided || realClock.now_ms() >= end_ms) break;
      await pause(UNDECIDED_POLL_MS);
    }
    if (this.#isClosed) throw closedError();
  }

  /** Sockets are read in one turn of the event loop, and HTTP/2 writes in the turn after a response. */
  async #flush(): Promise<void> {
    await nextTurn();
    await this.core.advance(0);
    await nextTurn();
  }
}
