/** The etcd API server: gRPC and JSON over HTTP on one port, in front of a cluster that it reaches over NATS. */
import type { RequestListener } from 'node:http';
import type { Server as PlainServer } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TlsOptions } from 'node:tls';
import { ServerCredentials } from '@grpc/grpc-js';
import { errorOf } from '../../machines/common/errors.js';
import type { Clock } from '../../machines/common/clock.js';
import { makeTurns } from '../../machines/common/time-slices.js';
import { authService } from './services/auth.js';
import type { Service } from './service-types.js';
import type { ClusterPort } from './cluster-port.js';
import { clusterService } from './services/cluster.js';
import { createConnections } from './connections.js';
import { createServiceContext, type ServiceContext } from './service-context.js';
import { electionService } from './services/election.js';
import { createGateway } from './json/gateway.js';
import { createGrpcServer } from './grpc/grpc-server.js';
import { healthService } from './services/health.js';
import { kvService } from './services/kv.js';
import { guardLeader } from './require-leader.js';
import { guardLearner } from './learner-guard.js';
import { leaseService } from './services/lease.js';
import { lockService } from './services/lock.js';
import { takeLongDeadlines } from './grpc/long-deadlines.js';
import { maintenanceService } from './services/maintenance.js';
import { createOpenStreams } from './open-streams.js';
import { createProtocolDetector } from './protocol-detection.js';
import { watchService } from './services/watch.js';
import { createWebServer } from './json/web-server.js';

/** The allowance for a request's encoding, beyond its keys and values. */
const OVERHEAD_BYTES = 512 * 1024;

export interface EtcdServerOptions {
  readonly cluster: ClusterPort;
  /** The member that this server runs in; null for a standalone gateway. */
  readonly member: string | null;
  /** Whether that member is a learner that waits for `member promote`. */
  readonly isLearner?: (() => boolean) | undefined;
  /** The etcd version that is reported to clients. */
  readonly version: string;
  readonly request_bytes_max: number;
  readonly clock: Clock;
  /** Resolves when this server's node first knows a leader. If omitted, the cluster counts as started. */
  readonly started?: Promise<void>;
  /** Answers HTTP requests that are no part of etcd's gateway. */
  readonly otherwise: RequestListener;
}

export interface EtcdServer {
  /** Creates a server that is not listening yet. With `tls` it accepts TLS only. */
  listener(tls: TlsOptions | null): PlainServer;
  /** Takes no more calls, answers those that are open for up to `grace_ms`, and closes. */
  close(grace_ms: number): void;
}

export function openEtcdServer(options: EtcdServerOptions): EtcdServer {
  const message_bytes_max = options.request_bytes_max + OVERHEAD_BYTES;
  const { cluster, member, version, started } = options;
  const context = createServiceContext({ cluster, member, version, message_bytes_max, started });
  const guard = guardLeader(context, options.clock, started ?? Promise.resolve());
  const streams = createOpenStreams();
  const services = servicesOf(context, options).map((service) => streams.follow(guard(service)));
  const connections = createConnections();
  const grpc = createGrpcServer(services, message_bytes_max, options.clock, connections);
  const injector = grpc.createConnectionInjector(ServerCredentials.createInsecure());
  takeLongDeadlines(grpc);
  const web = createWebServer(
    createGateway({
      turn: makeTurns(options.clock),
      services,
      connections,
      body_bytes_max: 2 * message_bytes_max,
      otherwise: options.otherwise,
    }),
  );
  const grpcConnections = new Set<Duplex>();
  const handlers = {
    grpc: (connection: Duplex) => {
      grpcConnections.add(connection);
      connection.once('close', () => grpcConnections.delete(connection));
      injector.injectConnection(connection);
    },
    http: web.http,
    http2: web.http2,
  };
  const detector = createProtocolDetector(handlers, connections);
  return {
    listener: (tls) => detector.listener(tls),
    close: (grace_ms) => {
      detector.close();
      // Clients do not reconnect after a clean end or a cancelled watch, so end with an error.
      streams.end(errorOf('Stopped'));
      injector.destroy();
      web.close();
      options.clock.setTimeout(() => {
        web.destroy();
        // Cut off with its connection, a call is Unavailable; grpc-js would report it as cancelled.
        for (const connection of grpcConnections) connection.destroy();
        grpc.forceShutdown();
      }, grace_ms);
    },
  };
}

function servicesOf(context: ServiceContext, options: EtcdServerOptions): readonly Service[] {
  const { clock, member, isLearner = () => false } = options;
  const maintenance = (): Service => maintenanceService(context, { clock, member, isLearner });
  const etcd = [kvService, watchService, leaseService, clusterService, maintenance, authService];
  const made = [...etcd, lockService, electionService].map((service) => guardLearner(service(context), isLearner));
  return [...made, healthService(new Set(made.map(({ name }) => name)))];
}
