/**
 * A replica's client API on NATS: the members' endpoints below its own root, and its status. It is no NATS service, so
 * a search for members does not find it.
 */
import { randomBytes } from 'node:crypto';
import { type Msg, type NatsConnection, nuid } from 'nats';
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import type { ClusterId } from '../../common/raft-types.js';
import { newTally } from '../client-api/metrics.js';
import { createRequestHandler } from '../client-api/request-handler.js';
import type { ClientApiHandlers } from '../ports/client-api.js';
import { clusterSubject, LEADER_ENDPOINTS, MEMBER_ENDPOINTS, replicaRoot, replicasSubject } from '../subjects.js';
import { serverOf } from './connection.js';
import { ControlLine } from './control-line.js';
import type { ConnectionOptions } from './credentials.js';
import { mayAnswer, receiveAtReplica, type Responder } from './inbound.js';
import { guarded } from './messages.js';
import { ProbedConnection } from './probed-connection.js';
import { atMost } from './waiting.js';

const PROBE_MS = 500;
/** Its NATS server may be at the far end of a slow link. */
const SILENCE_MS = 10_000;
/** A replica that serves only etcd's clients may lack the permissions for good, and NATS logs each refusal. */
const DENIED_WAIT_MS = 60_000;

export interface ReplicaApiOptions {
  readonly cluster_name: string;
  readonly name: string;
  readonly connection: ConnectionOptions;
  readonly clock: Clock;
  readonly request_bytes_max: number;
  readonly handlers: ClientApiHandlers;
  /** The cluster of its copy; null before it has one. */
  cluster(): ClusterId | null;
  /** The answer to a status request. */
  status(): Uint8Array;
}

export class NatsReplicaApi {
  private readonly root: string;
  private readonly responder: Responder;
  private timer: unknown = null;
  private isClosed = false;

  constructor(private readonly options: ReplicaApiOptions) {
    const { cluster_name, connection, clock, handlers, request_bytes_max } = options;
    const root = (this.root = replicaRoot(cluster_name, options.name));
    const name = `${cluster_name} replica ${options.name}`;
    const probe_subject = `${root}.probe.${nuid.next()}`;
    const link = new ProbedConnection({
      connection,
      name,
      probe_subject,
      silence_ms: SILENCE_MS,
      denied_wait_ms: DENIED_WAIT_MS,
      clock,
      attach: (nats) => this.attach(nats),
      state: (state) => handlers.link(state),
      refused: handlers.refused,
    });
    const handler = createRequestHandler({
      handlers,
      clock,
      request_bytes_max,
      sessionName: () => randomBytes(12).toString('hex'),
      maxPayload: () => link.max_payload,
      unsentBytes: () => link.unsent_bytes,
    });
    const line = new ControlLine(connection, `${name} line test`, `${probe_subject}.`, clock);
    const sessionSubject = (_root: string, session: string): string => `${root}.watch.${session}`;
    this.responder = { self: { cluster_name }, sessionSubject, handlers, handler, link, line, clock, misdirected: 0 };
  }

  /** Resolves after the first attempt to connect. If that fails, it keeps trying. */
  async open(): Promise<void> {
    await this.responder.link.openOrRetry();
    this.probe();
  }

  async close(): Promise<void> {
    const { link, handler, clock } = this.responder;
    this.isClosed = true;
    clock.clearTimeout(this.timer);
    await handler.settled();
    if (link.connected) await atMost(clock, limits.drain_max_ms, Promise.allSettled([link.nats?.flush()]));
    await link.close();
  }

  private probe(): void {
    if (this.isClosed) return;
    const { link, clock } = this.responder;
    if (!link.isDenied) link.probe();
    this.timer = clock.setTimeout(() => this.probe(), PROBE_MS);
  }

  private attach(nats: NatsConnection): void {
    const { root, responder, options } = this;
    const served = [...LEADER_ENDPOINTS, ...MEMBER_ENDPOINTS];
    const endpoints = new Map(
      served.map((endpoint) => [clusterSubject(root, endpoint), { endpoint, tally: newTally() }]),
    );
    const everyReplica = replicasSubject(options.cluster_name);
    const callback = guarded((error, message) => {
      if (error !== null) return;
      if (message.subject === everyReplica || message.subject === `${root}.status`) return this.sendStatus(message);
      const cluster = options.cluster();
      if (cluster !== null) responder.handler.serve(cluster);
      // While it stops, only sessions go on.
      receiveAtReplica(responder, this.isClosed ? new Map() : endpoints, message);
    });
    for (const subject of [`${root}.>`, everyReplica]) nats.subscribe(subject, { callback });
    void responder.line.measure(serverOf(nats));
  }

  private sendStatus(message: Msg): void {
    const { responder, options } = this;
    if (message.reply && mayAnswer(responder, message)) responder.link.publish(message.reply, options.status());
  }
}
