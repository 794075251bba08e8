/** Converts the caller's connect options to those of the NATS link and of the connection. */
import { badRequest } from '../../common/api/errors.js';
import { isMemberName, MEMBER_NAME_RULE } from '../../common/api/members.js';
import type { ConnectionOptions } from '../../transport/nats/link.js';
import { checkName, isNatsUserName, userInbox, userRoot } from '../../transport/subjects.js';
import { stringOf } from '../arguments/kinds.js';
import type { ConnectOptions } from '../types.js';

export const DEFAULT_CLUSTER = 'quorate';
const DEFAULT_SERVERS = 'nats://127.0.0.1:4222';

/** The NATS link's options: its servers, credentials and inbox. */
export function accessOf(options: ConnectOptions): ConnectionOptions {
  const { servers = DEFAULT_SERVERS, tls, natsUser } = options;
  return {
    servers: typeof servers === 'string' ? servers.split(',').map((server) => server.trim()) : servers,
    user: options.user,
    password: options.password,
    token: options.token,
    nkey_seed: options.nkey,
    credentials_file: options.creds,
    inbox_prefix: options.inboxPrefix ?? (natsUser === undefined ? undefined : userInbox(natsUser)),
    ...(options.ignoreAnnouncedServers === true && { ignores_announced: true }),
    ...(tls === undefined ? {} : { tls: { ca_file: tls.ca, cert_file: tls.cert, key_file: tls.key } }),
  };
}

/** What the subjects of requests begin with. */
export function subjectRootOf({ clusterName = DEFAULT_CLUSTER, natsUser, inboxPrefix }: ConnectOptions): string {
  const cluster = checkName('cluster name', clusterName);
  if (natsUser === undefined) return cluster;
  if (!isNatsUserName(natsUser)) {
    const rule = 'one token of a subject: not empty, and without spaces, ".", "*" and ">"';
    throw badRequest(`client: natsUser is ${JSON.stringify(natsUser)}; it must be ${rule}`);
  }
  const inbox = userInbox(natsUser);
  if (inboxPrefix !== undefined && !`${inboxPrefix}.`.startsWith(`${inbox}.`))
    throw badRequest(`client: inboxPrefix is "${inboxPrefix}"; with natsUser it must be "${inbox}" or below that`);
  return userRoot(cluster, natsUser);
}

export function replicaOf({ replica, natsUser }: ConnectOptions): string | undefined {
  if (replica === undefined) return undefined;
  if (natsUser !== undefined)
    throw badRequest('client: replica cannot be used with natsUser; a replica forwards only password logins');
  if (typeof replica === 'string' && isMemberName(replica)) return replica;
  throw badRequest(`client: replica is ${JSON.stringify(replica)}; it must be ${MEMBER_NAME_RULE}`);
}

export function credentialsOf({ username, userPassword, natsUser }: ConnectOptions) {
  if (username === undefined && userPassword === undefined) return undefined;
  if (natsUser !== undefined)
    throw badRequest('client: natsUser cannot be used with username and userPassword; pass one or the other');
  if (typeof username !== 'string' || username === '' || typeof userPassword !== 'string')
    throw badRequest('client: a login needs both username and userPassword, as strings');
  return { name: stringOf('username', username), password: stringOf('userPassword', userPassword) };
}
