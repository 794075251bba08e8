/**
 * A node's client API on NATS: requests arrive as messages to NATS micro services, of up to four kinds.
 *
 * - `quorate`, from serve() on: everything at this member by name (`<cluster>.member.<name>.kv.put`, …). A
 *   linearizable read asked of a follower by name is served through a read index; a write is answered `not leader`,
 *   which is a hint only.
 * - `quorate-ready`, while a leader is known: what any member serves (batch.read, cluster.list, maintenance.*), in
 *   one queue group of all such members.
 * - `quorate-leader`, one for each term of leadership, in a queue group of that term: writes, `batch`, and
 *   `kv.range`. The subject cannot tell a serializable read from a linearizable one, so a plain `nats req
 *   quorate.kv.range` with `"serializable": true` is served by the leader too, from its local state, without a quorum
 *   round; for another member's state, address that member by name or use `batch.read`.
 * - `quorate-leaderless`, while no leader has been known for longer than an election takes.
 *
 * A micro endpoint cannot be dropped, a service can be drained: hence one for each thing that comes and goes.
 */
import { randomBytes } from 'node:crypto';
import { type NatsConnection, nuid, type Service, type ServiceMsg } from 'nats';
import { inject, Lifecycle, scoped } from 'tsyringe';
import { limits } from '../../machines/common/limits.js';
import { CLOCK, type Clock } from '../../machines/common/clock.js';
import type { ClusterId, Term } from '../../machines/common/raft-types.js';
import { createFeed } from '../client-api/event-feed.js';
import { createRequestHandler, nameInUse } from '../client-api/request-handler.js';
import { findForeignCluster } from './discovery.js';
import { guarded } from './connection.js';
import { receiveRequest, subscribeToSessions } from './inbound.js';
import { type LocalReceiver, receiveLocal } from './loopback.js';
import { ProbedConnection } from './probed-connection.js';
import { guardReplies, type ReplyGuard } from './reply-subjects.js';
import { NATS_SETTINGS, type NatsSettings } from './peers.js';
import {
  type ClientApi,
  type ClientApiHandlers,
  type ClientApiMeters,
  type EventFeed,
  LinkError,
  type Loopback,
  type Self,
  type ServingMember,
} from '../ports.js';
import { checkName, probeSubject } from '../subjects.js';
import { formatClusterId } from '../wire/codec.js';
import { openStats } from './service-stats.js';
import { atMost } from './waiting.js';
import * as services from '../client-api/services.js';

/** The state that exists after open(). */
interface Opened extends LocalReceiver {
  readonly handlers: ClientApiHandlers;
  readonly feed: EventFeed;
  readonly replies: ReplyGuard;
}

@scoped(Lifecycle.ContainerScoped)
export class NatsClientApi implements ClientApi {
  private opened: Opened | null = null;
  private cluster: ClusterId | null = null;
  private readonly plans = new Map<string, services.Plan>();
  private readonly running = new Map<string, Promise<Service | null>>();
  private readonly stopping = new Set<Promise<unknown>>();

  constructor(
    @inject(NATS_SETTINGS) private readonly settings: NatsSettings,
    @inject(CLOCK) private readonly clock: Clock,
  ) {}

  async open(self: Self, handlers: ClientApiHandlers): Promise<void> {
    const cluster_name = checkName('cluster name', self.cluster_name);
    const name = checkName('member name', self.member.name);
    const link = new ProbedConnection({
      connection: this.settings.connection,
      name: `${cluster_name} ${name} door`,
      probe_subject: probeSubject(cluster_name, self.member.id, 'door', nuid.next()),
      silence_ms: this.settings.silence_ms,
      clock: this.clock,
      attach: (connection) => this.attach(connection),
      state: (state) => handlers.link(state),
      refused: handlers.refused,
    });
    const handler = createRequestHandler({
      handlers,
      clock: this.clock,
      request_bytes_max: this.settings.request_bytes_max,
      // Cryptographically random: knowing the name is enough to control the session.
      sessionName: () => randomBytes(12).toString('hex'),
      maxPayload: () => link.max_payload,
      unsentBytes: () => link.unsent_bytes,
    });
    const replies = guardReplies(cluster_name, (subject, reply) => handlers.misdirected?.(subject, reply));
    this.opened = {
      self,
      handlers,
      handler,
      link,
      feed: createFeed(cluster_name, link),
      replies,
      stats: new WeakMap(),
    };
    await link.open();
  }

  get feed(): EventFeed {
    return this.whenOpen().feed;
  }

  get meters(): ClientApiMeters {
    const { handler, link, replies } = this.whenOpen();
    return { ...handler.meters, misdirected: replies.dropped, links: [{ link: 'door', ...link.meters }] };
  }

  async findServing(): Promise<ServingMember | null> {
    const found = await this.findOutside(null);
    if (found !== null || this.whenOpen().link.connected) return found;
    throw new LinkError('disconnected', 'the connection to NATS was lost while looking for running members');
  }

  private async findOutside(own: ClusterId | null): Promise<ServingMember | null> {
    const { self, link } = this.whenOpen();
    const { nats } = link;
    // Among its own subjects: a node needs no inbox.
    const inbox = probeSubject(self.cluster_name, self.member.id, 'door', nuid.next());
    return nats === null ? null : findForeignCluster(nats, inbox, self.cluster_name, own, this.clock);
  }

  async serve(cluster: ClusterId): Promise<void> {
    const { self, handlers, handler } = this.whenOpen();
    const foreign = await this.findOutside(cluster);
    if (foreign !== null) throw nameInUse(self.cluster_name, formatClusterId(foreign.cluster), cluster);
    this.cluster = cluster;
    handler.serve(cluster);
    this.add(services.memberService(self, handlers.drills));
  }

  noteLeader(hasLeader: boolean): void {
    const { self } = this.whenOpen();
    const plan = services.readyService(self);
    if (hasLeader) this.remove(services.planKey(services.leaderlessService(self)));
    if (!hasLeader) this.remove(services.planKey(plan));
    else if (!this.plans.has(services.planKey(plan))) this.add(plan);
  }

  missLeader(missed: boolean): void {
    const plan = services.leaderlessService(this.whenOpen().self);
    if (!missed) this.remove(services.planKey(plan));
    else if (!this.plans.has(services.planKey(plan))) this.add(plan);
  }

  requireClusterId(required: boolean): void {
    this.whenOpen().handler.requireClusterId(required);
  }

  lead(term: Term): void {
    const { self } = this.whenOpen();
    this.add(services.leaderService(self, term));
  }

  retire(term: Term): void {
    this.remove(services.planKey({ service: 'quorate-leader', term }));
  }

  readonly loopback: Loopback = (request) =>
    this.opened !== null && receiveLocal(this.opened, this.plans.values(), request);

  probe(): void {
    this.opened?.link.probe();
  }

  async drain(): Promise<void> {
    const { handler, link } = this.whenOpen();
    for (const key of [...this.plans.keys()]) this.remove(key);
    await atMost(this.clock, limits.drain_max_ms, Promise.allSettled([...this.stopping]));
    await handler.settled();
    if (link.connected) await atMost(this.clock, limits.drain_max_ms, Promise.allSettled([link.nats?.flush()]));
  }

  async close(): Promise<void> {
    this.plans.clear();
    await this.opened?.link.close();
  }

  /* ---- services ------------------------------------------------------------------------------------------------ */

  private add(plan: services.Plan): void {
    const key = services.planKey(plan);
    this.plans.set(key, plan);
    const nats = this.whenOpen().link.nats;
    if (nats !== null) this.running.set(key, this.start(nats, plan));
  }

  /** [safety] Drained, not dropped: a request in flight still arrives, with its term. */
  private remove(key: string): void {
    this.plans.delete(key);
    const running = this.running.get(key);
    this.running.delete(key);
    if (running === undefined) return;
    const stopped = running.then((service) => service?.stop());
    this.stopping.add(stopped);
    void stopped.finally(() => this.stopping.delete(stopped));
  }

  private attach(connection: NatsConnection): void {
    this.running.clear();
    for (const [key, plan] of this.plans) this.running.set(key, this.start(connection, plan));
  }

  private async start(nats: NatsConnection, plan: services.Plan): Promise<Service | null> {
    const opened = this.whenOpen();
    const { self, link, replies } = opened;
    const stats = openStats(plan, opened, this.clock);
    opened.stats.set(plan, stats);
    try {
      const service = await replies.over(nats).services.add({
        name: plan.service,
        version: this.settings.version,
        description: plan.description,
        metadata: services.describeMember(self, this.cluster ?? (0n as ClusterId), plan.term),
        statsHandler: (queried) => Promise.resolve(stats.report(queried)),
      });
      for (const endpoint of plan.endpoints) {
        service.addEndpoint(endpoint.replaceAll('.', '-'), {
          subject: plan.subject(endpoint),
          queue: plan.queue,
          metadata: services.describeEndpoint(endpoint),
          handler: guarded((error, message) => {
            if (error === null)
              receiveRequest(opened, endpoint, plan.term, message as ServiceMsg, stats.tallyOf(endpoint));
          }),
        });
      }
      // Subscribed last: the wildcard overlaps some endpoints, and a request that only it received would get no answer.
      if (plan.sessions) subscribeToSessions(nats, opened);
      void service.stopped.then((error) => {
        // It ended by itself: these subjects are not allowed.
        if (error !== null && this.plans.get(services.planKey(plan)) === plan && link.nats === nats) link.markDenied();
      });
      return service;
    } catch (error) {
      // The connection closed, or these subjects are not allowed. Either way the link counts as silent.
      if (link.nats === nats && this.plans.has(services.planKey(plan))) link.markDenied();
      if (!nats.isClosed()) throw error;
      return null;
    }
  }

  private whenOpen(): Opened {
    if (this.opened === null) throw new LinkError('closed', 'the door is not open');
    return this.opened;
  }
}
