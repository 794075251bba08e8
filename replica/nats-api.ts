/** Serves a replica's NATS clients from its router. */
import { createLogThrottle } from '../actors/shared/logging/log-throttle.js';
import type { Logger } from '../actors/shared/ports.js';
import { unlessAborted } from '../client/internal.js';
import { timeLeft } from '../common/api/deadline.js';
import { asQuorateError, errorOf } from '../common/api/errors.js';
import { withSender } from '../common/api/origin.js';
import type { ReplicaStatus } from '../common/api/replica-status.js';
import { toName } from '../common/api/ranges.js';
import type { Header } from '../common/api/store-types.js';
import type { Clock } from '../common/base/clock.js';
import { limits } from '../common/limits.js';
import { routeOf } from '../common/operations/registry.js';
import type { Position } from '../common/operations/timeline.js';
import type { ClusterPort } from '../transport/etcd-api/cluster-port.js';
import { reportBug } from '../transport/etcd-api/status-codes.js';
import { NatsReplicaApi, type ReplicaApiOptions } from '../transport/nats/replica-api.js';
import type { Answer, ClientApiHandlers, PendingRequest } from '../transport/ports/client-api.js';
import { encodeReplicaStatus } from '../transport/wire/replica-status.js';
import { ConfigError } from '../server/config/config.js';
import { bugReport } from '../server/log/logger.js';
import { errorText } from '../server/errors/error-text.js';
import { MergedStream, type WatchSource } from './nats-watches.js';
import type { RequestLog } from '../actors/shared/services/request-log.js';
import { withLoggedRequests } from '../server/etcd-api/logged-calls.js';
import { GAVE_WAY, streamToEnd } from '../actors/watch-hub/served-stream.js';
import { RequestTrace } from '../common/api/trace.js';

interface NatsApiParts extends Omit<ReplicaApiOptions, 'handlers' | 'cluster' | 'status' | 'nameTaken'> {
  readonly router: ClusterPort;
  readonly requestLog: RequestLog;
  readonly replica: {
    readonly isConnected: boolean;
    readonly age_ms: number | null;
    readonly successorAt: number;
    readonly positions: readonly Position[];
    header(): Header;
    status(): ReplicaStatus;
  };
  /** The replica has never had a copy. */
  readonly isNew: boolean;
  readonly warn: Logger['warn'];
}

/**
 * If NATS cannot be reached, this resolves too, and connects later. Throws a ConfigError if a new replica finds its
 * name in use. A replica with a copy then goes on, and serves only etcd's clients.
 */
export async function serveOverNats(parts: NatsApiParts): Promise<{ isConnected(): boolean; close(): Promise<void> }> {
  const { router, replica, clock, warn, requestLog } = parts;
  const warnings = createLogThrottle(clock, (text) => warn(text));
  const failures = createLogThrottle<unknown>(clock, (error) =>
    warn(`a request over NATS failed: ${errorText(error)}`, bugReport(error)),
  );
  const failed = (error: unknown): void => failures.note('failed', error);
  const source: WatchSource = {
    router,
    clock,
    streams: new Set(),
    header: () => ({ ...replica.header(), age_ms: replica.age_ms ?? Infinity }),
    isConnected: () => replica.isConnected,
    positions: () => replica.positions,
  };
  const stop = new AbortController();
  const handlers: ClientApiHandlers = {
    ...onlyForMembers,
    received: requestsTo(withLoggedRequests(router, requestLog), clock, stop.signal, failed),
    rejected: (finished) => requestLog.note(finished),
    watching: watchesAt(source),
    successorAt: () => replica.successorAt,
    refused: (kind, reason) => warnings.note(kind, `NATS clients may be unable to reach this replica: ${reason}`),
    failed,
  };
  const takenText = `another replica is named ${JSON.stringify(parts.name)}: give this one a --name of its own`;
  let isNameTaken = false as boolean;
  const api = new NatsReplicaApi({
    ...parts,
    handlers,
    cluster: () => replica.header().cluster_id || null,
    status: () => encodeReplicaStatus(replica.status()),
    nameTaken: () => {
      isNameTaken = true;
      warnings.note('name', `NATS clients cannot reach this replica, because ${takenText}`);
    },
  });
  await api.open();
  if (isNameTaken && parts.isNew) {
    await api.close();
    throw new ConfigError(takenText);
  }
  return {
    isConnected: () => api.connected,
    close: () => {
      for (const stream of source.streams) stream.end('the replica is shutting down');
      stop.abort();
      return api.close();
    },
  };
}

/** A replica has no subjects that lead to these handlers. */
const onlyForMembers = {
  inspecting: () => ({ gone: () => undefined }),
  drills: false,
  drill: () => Promise.resolve(''),
  stats: () => ({}),
  link: () => undefined,
};

/** At the limit of streams, a new one takes the place of one whose client may be gone, or else is rejected. */
function watchesAt(source: WatchSource): ClientApiHandlers['watching'] {
  const { streams } = source;
  return (stream, { create, window_bytes }, principal) => {
    const isFull = streams.size >= limits.watch_sessions_max;
    const displaced = isFull ? streamToEnd(streams, { stream, user: '' }) : undefined;
    displaced?.end(GAVE_WAY);
    const merged = new MergedStream(source, stream, window_bytes);
    if (isFull && displaced === undefined) {
      stream.refuse(errorOf('RequestTooManyRequests'));
      merged.gone();
    } else {
      streams.add(merged);
      merged.received({ type: 'create', create }, principal);
    }
    return merged;
  };
}

/** As at the leader, a linearizable read sees the writes that its client has sent before it. */
function requestsTo(
  router: NatsApiParts['router'],
  clock: Clock,
  stopped: AbortSignal,
  failed: (bug: unknown) => void,
): ClientApiHandlers['received'] {
  /** By client: settles when all of its open writes have their answers. */
  const openWrites = new Map<string, Promise<unknown>>();
  const noteWrite = (client: string, answered: Promise<void>): void => {
    const all = Promise.all([openWrites.get(client), answered]).then(() => {
      if (openWrites.get(client) === all) openWrites.delete(client);
    });
    openWrites.set(client, all);
  };
  const run = async (pending: PendingRequest, after: Promise<unknown> | undefined): Promise<Answer> => {
    const { request, principal, sender, isPublisher, id, arrived_ms } = pending;
    const origin = pending.origin && withSender(pending.origin, sender);
    if (after !== undefined) await after;
    const timeout_ms = timeLeft(pending, clock.now_ms());
    const trace = new RequestTrace(clock, arrived_ms);
    const how = { principal, origin, sender, isPublisher, id: id ?? undefined, trace, timeout_ms };
    const answer = router.request(request, how);
    if (!('wait_ms' in request.body)) return answer;
    // A long wait would delay the replica's stop, and then leave its caller without an answer.
    const maybe_applied = request.op !== 'watch.follow';
    return unlessAborted(answer, stopped).catch((error: unknown) => {
      throw stopped.aborted ? errorOf('Stopped', maybe_applied) : error;
    });
  };
  return (requests) => {
    for (const pending of requests) {
      // Empty if the client has not asked for its requests to be kept in order.
      const client = pending.batch?.orderedBy ? toName(pending.batch.orderedBy) : '';
      const route = routeOf(pending.request);
      const answered = run(pending, route === 'readIndex' ? openWrites.get(client) : undefined).then(
        (answer) => pending.answer(answer),
        (error: unknown) => {
          reportBug(error, failed);
          pending.answer({ ok: false, error: asQuorateError(error, 'Internal') });
        },
      );
      if (client !== '' && route === 'propose') noteWrite(client, answered);
    }
  };
}
