/**
 * Puts together the server for etcd's clients, which speaks gRPC and JSON over HTTP on one port. A socket goes to
 * HTTP/1 or HTTP/2 by its first bytes, and an HTTP/2 stream to gRPC or the JSON gateway by its headers. Both call the
 * same *services* (KV, Watch, Lease and so on), which pass the requests on to the cluster through a `ClusterPort`.
 */
import type { Server as PlainServer, Socket } from 'node:net';
import type { TlsOptions } from 'node:tls';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { ANONYMOUS } from '../../common/api/principal.js';
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { tooLarge } from '../ports/message-size.js';
import type { MethodMeters } from '../grpc/metrics.js';
import { createGrpcServer, isGrpc } from '../grpc/server.js';
import { type Acceptor, type AcceptorOptions, createAcceptor } from '../http2/acceptor.js';
import { http2Limits } from '../http2/limits.js';
import { createHttp2Server } from '../http2/server.js';
import type { RequestHead } from '../http2/types.js';
import { createMessageBudgets, type HeldMessages, type MessageBudgets } from '../held-messages.js';
import { guardLogins } from './auth/login-guard.js';
import { createLogins } from './auth/logins.js';
import { renewalsOver } from './auth/renewals.js';
import { guardUsers } from './auth/users-guard.js';
import type { ClusterPort } from './cluster-port.js';
import { certifiedUser, newConnection } from './connections.js';
import { grpcMethods } from './grpc-methods.js';
import { createGateway, type HttpSettings } from './json/gateway.js';
import { passesWhitelist } from './json/http-access.js';
import type { HttpListener } from './json/http-types.js';
import { createHttp1Server } from './json/http1-server.js';
import { routeStream } from './json/http2-adapter.js';
import { Pacer } from './pacer.js';
import { ProtocolDetector } from './protocol-detection.js';
import { guardLeader } from './require-leader.js';
import type { Message } from './schema.js';
import { createServiceContext, type ServiceContext } from './service-context.js';
import {
  noopListener,
  type Service,
  type Streaming,
  type StreamMethod,
  type UnaryMethod,
  whenClosed,
  wrapMethods,
} from './service-types.js';
import { authService } from './services/auth.js';
import { clusterService } from './services/cluster.js';
import { electionService } from './services/election.js';
import { healthService } from './services/health.js';
import { kvService } from './services/kv.js';
import { leaseService } from './services/lease.js';
import { lockService } from './services/lock.js';
import { maintenanceService } from './services/maintenance.js';
import { watchService } from './services/watch.js';

/** The allowance for a request's encoding, beyond its keys and values. */
const OVERHEAD_BYTES = 512 * 1024;

export interface EtcdServerOptions extends Pick<AcceptorOptions, 'onRefusal'> {
  readonly cluster: ClusterPort;
  /** The member that this server runs in; null for a standalone gateway. */
  readonly member: string | null;
  /** Whether that member is a learner that waits for `member promote`. */
  readonly isLearner?: (() => boolean) | undefined;
  /** Whether auth is enabled in that member's state. */
  readonly isAuthEnabled?: (() => boolean) | undefined;
  /** The common name of a client's certificate is its user. Only a node can vouch for that. */
  readonly hasCertifiedUsers?: boolean | undefined;
  /** The etcd version that is reported to clients. */
  readonly version: string;
  readonly request_bytes_max: number;
  /** Overrides the limit of the same name when the heap is too small for it. */
  readonly request_memory_bytes_max?: number;
  /** If omitted, the server creates separate budgets. */
  readonly budgets?: MessageBudgets;
  readonly clock: Clock;
  /** Measures token lifetimes and the time without a leader, if the cluster's clock is not that of the sockets. */
  readonly clusterClock?: Clock;
  /** Wraps each service, before the check for a leader. */
  readonly intercept?: (service: Service) => Service;
  /** Resolves when this server's node first knows a leader. If omitted, the cluster counts as started. */
  readonly started?: Promise<void>;
  readonly http?: HttpSettings;
  /** Answers HTTP requests that are no part of etcd's gateway. */
  readonly otherwise: HttpListener;
  /** Receives an unforeseen exception that has ended a call or a connection. */
  readonly onError: (error: unknown) => void;
}

interface ListenerOptions {
  /** [safety] gRPC gives no more access here than the JSON API does. */
  readonly isForHttp?: boolean;
  /** Clients without TLS are served on the same port. */
  readonly isTlsOptional?: boolean;
  /** Calls are served only while auth is enabled. */
  readonly needsUsers?: boolean;
}

export interface EtcdServer extends Pick<Acceptor, 'renew'> {
  readonly meters: readonly MethodMeters[];
  /** Creates a server that is not listening yet. */
  listener(tls: TlsOptions | null, options?: ListenerOptions): PlainServer;
  /** Stops accepting calls, gives open calls up to `grace_ms` to finish, and closes. */
  close(grace_ms: number): void;
}

/** The limit on unsent bytes of stalled clients. It scales with memory, but the largest read always fits. */
const unsentBytesMax = (memory_bytes = Infinity): number =>
  Math.min(http2Limits.unsent_total_bytes_max, Math.max(memory_bytes, limits.read_bytes_max));

export function openEtcdServer(options: EtcdServerOptions): EtcdServer {
  const message_bytes_max = options.request_bytes_max + OVERHEAD_BYTES;
  const { member, version, started, clock, otherwise, onError, intercept = (service) => service } = options;
  const waiters = createLockWaiters(options.cluster, clock);
  const request: ClusterPort['request'] = (given, how) => {
    // A read, or a transaction of reads, never reaches the leader's check of a log entry's size.
    const refusal = tooLarge(given, options.request_bytes_max);
    return refusal === null ? options.cluster.request(given, how) : Promise.reject(refusal);
  };
  const cluster = { ...options.cluster, request, contend: waiters.contend };
  const logins = createLogins(options.clusterClock ?? clock, renewalsOver(options.cluster, member));
  const { transactions, answers } = options.budgets ?? createMessageBudgets();
  const pacer = new Pacer(clock, answers);
  const context = createServiceContext({ cluster, member, version, message_bytes_max, started, clock });
  const guard = guardLeader(context, options.clusterClock ?? clock, started ?? Promise.resolve());
  const ifUsers = guardUsers(options);
  const streams = createOpenStreams();
  const services = servicesOf(context, pacer, transactions, options.isLearner).map((service) =>
    streams.follow(intercept(guard(ifUsers(guardLogins(service, started))))),
  );
  const parts = { pacer, logins, onError };
  const grpc = createGrpcServer({ clock, message_bytes_max, onError, methods: grpcMethods(services, parts) });
  const { http = { servesJson: true, ownHosts: [] } } = options;
  const routes = createGateway({ ...parts, http, services, body_bytes_max: 2 * message_bytes_max, otherwise });
  const http1 = createHttp1Server(routes);
  const { streams_max = http2Limits.streams_max } = http;
  const unsent_total_bytes_max = unsentBytesMax(options.request_memory_bytes_max);
  const http2 = createHttp2Server({ clock, limits: { streams_max, unsent_total_bytes_max }, onError });
  const acceptedAt = new WeakMap<Socket, ListenerOptions>();
  const detector = new ProtocolDetector({
    http1: (socket) => http1.serve(socket, newConnection(socket, ANONYMOUS, acceptedAt.get(socket)?.needsUsers)),
    http2: (socket) => {
      const { isForHttp, needsUsers } = acceptedAt.get(socket) ?? {};
      const principal = options.hasCertifiedUsers && !isForHttp ? certifiedUser(socket) : ANONYMOUS;
      const connection = newConnection(socket, principal, needsUsers);
      const admitsGrpc = ({ authority }: RequestHead): boolean =>
        !isForHttp || (http.servesJson && passesWhitelist(http, socket, authority));
      http2.serve(socket, (stream) =>
        isGrpc(stream.head) && admitsGrpc(stream.head)
          ? grpc.serve(stream, connection)
          : routeStream(routes, stream, socket, connection),
      );
    },
  });
  const acceptor = createAcceptor({ clock, onRefusal: options.onRefusal });
  return {
    meters: grpc.meters,
    listener: (tls, how = {}) => {
      const accept = (socket: Socket): void => {
        acceptedAt.set(socket, how);
        detector.accept(socket);
      };
      return acceptor.listener(tls, accept, how.isTlsOptional);
    },
    renew: (tls) => acceptor.renew(tls),
    close: (grace_ms) => {
      acceptor.close();
      detector.close();
      http1.close();
      http2.close(grace_ms);
      // Clients do not reconnect after a clean end or a cancelled watch, so end with an error.
      streams.end(errorOf('Stopped'));
      waiters.end();
      logins.close();
      clock.setTimeout(() => http1.destroy(), grace_ms);
    },
  };
}

function servicesOf(
  context: ServiceContext,
  pacer: Pacer,
  transactions: HeldMessages,
  isLearner = () => false,
): readonly Service[] {
  const made = [
    kvService(context, pacer.turn, transactions),
    watchService(context, context.clock, pacer.turn),
    leaseService(context),
    clusterService(context),
    maintenanceService(context, isLearner),
    authService(context),
    lockService(context),
    electionService(context),
  ].map((service) => guardLearner(service, isLearner));
  return [...made, healthService(new Set(made.map(({ name }) => name)))];
}

const isServed = (method: string, request: Message): boolean =>
  method === 'Status' || (method === 'Range' && request['serializable'] === true);

/** As in etcd, the API of a learner serves its status and serializable ranges, and refuses other calls (B-71). */
function guardLearner(service: Service, isLearner: () => boolean): Service {
  const guardedCall =
    (method: UnaryMethod, name: string): UnaryMethod =>
    (request, caller) =>
      isLearner() && !isServed(name, request)
        ? Promise.reject(errorOf('NotSupportedForLearner'))
        : method(request, caller);
  const guardedStream =
    (method: StreamMethod, name: string): StreamMethod =>
    (streaming) => {
      if (!isLearner() || name === 'Snapshot') return method(streaming);
      const refuse = (): void => streaming.end(errorOf('NotSupportedForLearner'));
      return { ...noopListener, received: refuse, finished: refuse };
    };
  return wrapMethods(service, guardedCall, guardedStream);
}

/** The time that a waiter gets to delete its key. Without a quorum it cannot, and the key stays with its lease. */
const WITHDRAW_MS = 1_000;

interface LockWaiters {
  readonly contend: ClusterPort['contend'];
  /** Fails all waiting and later calls, with an error that makes clients try another endpoint. */
  end(): void;
}

/** Tracks Lock and Campaign calls, which may wait for ever, so that a closing server can end them. */
function createLockWaiters(cluster: Pick<ClusterPort, 'contend'>, clock: Clock): LockWaiters {
  const waiting = new Map<AbortController, (error: Error) => void>();
  let isEnded = false;
  return {
    contend: (name, lease, value, { principal, origin, signal }) =>
      new Promise((resolve, reject) => {
        if (isEnded) return reject(errorOf('Stopped'));
        if (waiting.size >= limits.contenders_max) return reject(errorOf('RequestTooManyRequests'));
        const controller = new AbortController();
        if (signal.aborted) controller.abort();
        signal.addEventListener('abort', () => controller.abort(), { once: true });
        waiting.set(controller, reject);
        cluster
          .contend(name, lease, value, { principal, origin, signal: controller.signal })
          .finally(() => waiting.delete(controller))
          .then(resolve, (error: Error) => reject(isEnded ? errorOf('Stopped') : error));
      }),
    end: () => {
      isEnded = true;
      for (const controller of waiting.keys()) controller.abort();
      if (waiting.size > 0) clock.setTimeout(() => waiting.forEach((fail) => fail(errorOf('Stopped'))), WITHDRAW_MS);
    },
  };
}

interface OpenStreams {
  /** Wraps a service so that its streams are tracked. */
  follow(service: Service): Service;
  /** Ends all open streams, and each stream that is opened later. */
  end(error: QuorateError): void;
}

/** Tracks open streams, so that a closing server can end them with an error after which clients reconnect. */
export function createOpenStreams(): OpenStreams {
  const open = new Set<Streaming>();
  let ended: QuorateError | null = null;
  const followed =
    (method: StreamMethod): StreamMethod =>
    (streaming) => {
      const listener = method(streaming);
      open.add(streaming);
      // Deferred until the caller has the listener.
      if (ended !== null) queueMicrotask(() => streaming.end(ended ?? undefined));
      return whenClosed(listener, () => open.delete(streaming));
    };
  return {
    follow: (service) => wrapMethods(service, (method) => method, followed),
    end: (error) => {
      ended = error;
      for (const streaming of [...open]) streaming.end(error);
    },
  };
}
