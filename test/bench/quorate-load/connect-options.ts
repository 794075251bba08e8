/** How Quorate's client reaches a cluster under the benchmark. */
import type { ConnectOptions } from '../../../client/index.js';
import { type ClientAccess, readJson } from '../../../server/own-nats/files.js';
import type { Target } from '../tasks.js';

export function connectOptions({ servers, cluster_name, user, access_file }: Target): ConnectOptions {
  const options = { servers, clusterName: cluster_name, timeoutMs: 30_000, ...user };
  if (access_file === undefined) return options;
  const access = readJson(access_file) as ClientAccess;
  return {
    ...options,
    servers: access.url,
    user: access.user,
    password: access.password,
    inboxPrefix: access.inbox_prefix,
  };
}
