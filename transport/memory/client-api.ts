/**
 * The client API without NATS, for a cluster that runs in one process. It has the same request handler and services,
 * over a MemoryNetwork. A *plan* describes one service: its endpoints, their subjects and their queue group
 * (client-api/services.ts). A *session* is a subject for a client's further messages about an open request.
 */
import { EMPTY } from '../../common/base/bytes.js';
import { userBy } from '../../common/api/principal.js';
import type { Clock } from '../../common/base/clock.js';
import { RequestQueue } from '../../common/overload/request-queue.js';
import type { ClusterId } from '../../common/raft-types.js';
import { BaseClientApi, type OpenedApi } from '../client-api/base-client-api.js';
import { createFeed } from '../client-api/event-feed.js';
import { RequestHandler } from '../client-api/request-handler.js';
import type { SessionMessage } from '../client-api/types.js';
import { MemoryEchoes } from './echoes.js';
import type { MemoryNetwork, MemoryRequest } from './network.js';
import { memberService, nameInUse, type Plan, planKey } from '../client-api/services.js';
import type { ClientApi, ClientApiHandlers, ClientApiMeters, ServingMember } from '../ports/client-api.js';
import type { Self } from '../ports/peers.js';
import { probeSubject, splitUserSubject, watchSubject } from '../subjects.js';
import { DECLINED, formatClusterId, NO_HEADERS } from '../wire/codec.js';

interface Opened extends OpenedApi {
  readonly echoes: MemoryEchoes;
}

export class MemoryClientApi extends BaseClientApi<Opened> implements ClientApi {
  private sessions = 0;
  private readonly sessionSubscriptions = new Map<string, () => void>();
  private readonly plans = new Map<string, readonly (() => void)[]>();

  constructor(
    private readonly network: MemoryNetwork,
    private readonly clock: Clock,
    private readonly queue = new RequestQueue(clock),
  ) {
    super();
  }

  async open(self: Self, handlers: ClientApiHandlers): Promise<void> {
    const { network, clock } = this;
    const { request_bytes_max, max_payload } = network;
    const handler = new RequestHandler({
      handlers,
      clock,
      queue: this.queue,
      request_bytes_max,
      sessionName: () => {
        this.sessions += 1;
        return `${self.epoch}-${this.sessions}`;
      },
      maxPayload: () => max_payload,
      unsentBytes: () => 0,
    });
    const address = probeSubject(self.cluster_name, self.member.id, 'door', String(self.epoch));
    const echoes = new MemoryEchoes(network, clock, self.member.name, address, 'door', (state) => handlers.link(state));
    const feed = createFeed(self.cluster_name, {
      max_payload,
      unsent_bytes: 0,
      interruptions: 0,
      publish: (subject, body) => {
        network.request(self.member.name, { subject, body, headers: NO_HEADERS, reply: () => undefined });
        return true;
      },
    });
    this.opened = { self, handlers, handler, echoes, feed };
  }

  get meters(): ClientApiMeters {
    return { ...this.counter.meters, misdirected: 0, links: [] };
  }

  /** Whether a client has a stream open here, such as a watch. */
  get hasSessions(): boolean {
    return this.sessionSubscriptions.size > 0;
  }

  async findServing(): Promise<ServingMember | null> {
    const { cluster_name } = this.whenOpen().self;
    return this.network.serving.values().find(({ name }) => name === cluster_name) ?? null;
  }

  async serve(cluster: ClusterId): Promise<void> {
    const { self, handlers, handler } = this.whenOpen();
    for (const other of this.network.serving.values()) {
      if (other.name !== self.cluster_name || other.cluster === cluster) continue;
      throw nameInUse(self.cluster_name, formatClusterId(other.cluster), cluster);
    }
    this.network.serving.set(this, { name: self.cluster_name, cluster, member: self.member.name });
    handler.serve(cluster);
    this.add(memberService(self, handlers.drills));
  }

  sendEchoes(): void {
    this.opened?.echoes.sendEchoes();
  }

  async drain(): Promise<void> {
    const { handler } = this.whenOpen();
    for (const key of [...this.plans.keys()]) this.stop(key);
    handler.leaderWaiters.answerAll();
    await handler.settled();
  }

  async close(): Promise<void> {
    for (const key of [...this.plans.keys()]) this.stop(key);
    for (const stop of this.sessionSubscriptions.values()) stop();
    this.sessionSubscriptions.clear();
    this.network.serving.delete(this);
    this.opened?.echoes.close();
    this.opened = null;
  }

  protected add(plan: Plan): void {
    if (this.plans.has(planKey(plan))) return;
    const { self } = this.whenOpen();
    const stops = plan.endpoints.map((endpoint) =>
      this.network.subscribe({
        subject: plan.subject(endpoint),
        group: `${plan.service} ${plan.queue}`,
        name: self.member.name,
        receive: (request) => this.receive(plan, endpoint, request),
      }),
    );
    this.plans.set(planKey(plan), stops);
  }

  protected remove(plan: Pick<Plan, 'service' | 'term'>): void {
    this.stop(planKey(plan));
  }

  private stop(key: string): void {
    for (const stop of this.plans.get(key) ?? []) stop();
    this.plans.delete(key);
  }

  /** A request in flight when its service stopped still arrives, with its term, unless the API is closed. */
  private receive(plan: Plan, endpoint: Plan['endpoints'][number], request: MemoryRequest): void {
    if (this.opened === null) return;
    // This network has no credentials, so the user in the subject is trusted.
    const user = splitUserSubject(request.subject)?.user;
    const sender = user === undefined ? undefined : userBy('nats', user);
    this.opened.handler.receive({ endpoint, term: plan.term, sender, ...this.messageOf(request) });
  }

  private messageOf(request: MemoryRequest): SessionMessage {
    const { self } = this.whenOpen();
    return {
      body: request.body,
      header: (name) => request.headers.get(name) ?? '',
      reply: (body, headers, session) => {
        if (this.opened === null) return false;
        const replyTo = session === undefined ? undefined : this.replyTarget(session);
        request.reply(self.member.name, body, headers, replyTo);
        return true;
      },
      listen: (session) => {
        const { subject } = this.replyTarget(session);
        const receive = (sent: MemoryRequest): void => this.receiveAtSession(session, sent);
        this.sessionSubscriptions.set(
          session,
          this.network.subscribe({ subject, group: subject, name: self.member.name, receive }),
        );
      },
      unlisten: (session) => {
        this.sessionSubscriptions.get(session)?.();
        this.sessionSubscriptions.delete(session);
      },
    };
  }

  private receiveAtSession(session: string, request: MemoryRequest): void {
    this.opened?.handler.receiveAtSession(session, this.messageOf(request));
  }

  private replyTarget(session: string): { readonly subject: string; gone(): void } {
    const { self } = this.whenOpen();
    const subject = watchSubject(self.cluster_name, self.member.name, session);
    const notice = { subject, body: EMPTY, headers: DECLINED, reply: () => undefined };
    return { subject, gone: () => this.receiveAtSession(session, notice) };
  }
}
