/** The etcd API server of a node, with the node's HTTP pages beside etcd's services. */
import { randomBytes } from 'node:crypto';
import type { RunningNode } from '../../actors/node/node.js';
import type { Logger, NodeSettings } from '../../actors/shared/ports.js';
import type { HttpSettings } from '../../transport/etcd-api/json/gateway.js';
import type { MethodMeters } from '../../transport/grpc/metrics.js';
import type { ConnectionOptions } from '../../transport/nats/credentials/credentials.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import type { ClientLink } from '../../transport/ports/link.js';
import { etcdApiInbox } from '../../transport/subjects.js';
import { startingPages } from '../metrics/listener.js';
import type { Listener } from '../metrics/listener.js';
import type { EtcdApiListener } from '../options/listeners.js';
import type { RequestLog } from '../../actors/shared/services/request-log.js';

export interface NodeEtcdApi extends Listener {
  /** The URLs at which the API listens. A port 0 is replaced by the assigned port. */
  readonly urls: readonly string[];
  readonly meters: readonly MethodMeters[];
  /** Why the API's connection to NATS is unusable, or empty if it works. Waits for a pong, and never rejects. */
  readonly trouble: () => Promise<string>;
  /** Called once the node runs and takes requests. */
  begin(node: RunningNode): void;
}

/** Listens before the node starts. Once the node has started, `answer` sets the handler for pages. */
export async function openNodeEtcdApi(
  listeners: readonly EtcdApiListener[],
  http: HttpSettings,
  access: ConnectionOptions,
  { name, cluster_name, request_bytes_max }: NodeSettings,
  logger: Logger,
  requestLog: RequestLog,
): Promise<NodeEtcdApi> {
  // gRPC is loaded only when needed: it would slow every start.
  const { openEtcdApi } = await import('./server.js');
  const pages = startingPages();
  let node: RunningNode | null = null;
  let steppedDown = (): void => undefined;
  const own: OwnNode = {
    status: () => node?.own.status() ?? null,
    queue: () => node?.own.queue?.(),
    request: (pending) => node?.own.request(pending),
    watch: (...opening) => (node as RunningNode).own.watch(...opening),
    vouchFor: (user) => node?.own.vouchFor(user) ?? null,
    isAuthEnabled: () => node?.own.isAuthEnabled?.() ?? false,
    identify: (principal) => node?.own.identify(principal) ?? principal,
    onStepDown: (listener) => {
      steppedDown = listener;
    },
  };
  const { promise: started, resolve: start } = Promise.withResolvers<void>();
  const api = await openEtcdApi({
    listeners,
    http,
    // A node may subscribe here anyway, so it only needs permission to send requests. The name is random because other
    // nodes reply there to any sender: a client that guessed it could have unrequested replies sent to this node.
    access: { ...access, inbox_prefix: `${etcdApiInbox(cluster_name)}.${randomBytes(12).toString('hex')}` },
    clusterName: cluster_name,
    own: { name, node: own },
    isLearner: () => node?.isLearner() ?? false,
    started,
    request_bytes_max,
    otherwise: () => pages.listener,
    logger,
    requestLog,
  });
  return {
    urls: api.urls,
    meters: api.meters,
    trouble: troubleOf(api.link),
    begin: (running) => {
      node = running;
      running.own.onStepDown(steppedDown);
      void running.serving.then(start);
    },
    answer: (by) => pages.answer(by),
    close: () => api.close(),
  };
}

/** Callers share one check, so that pings do not pile up on a silent connection. */
function troubleOf(link: ClientLink): NodeEtcdApi['trouble'] {
  let running: Promise<string> | undefined;
  const check = async (): Promise<string> => {
    try {
      await link.check?.();
      return '';
    } catch (error) {
      const { message } = link.trouble ?? (error as Error);
      return message.replace(/^quorate: /, '');
    }
  };
  return () => {
    running ??= check().finally(() => (running = undefined));
    return running;
  };
}
