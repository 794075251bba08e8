/** What the server knows of a client's connection: the newest state that it has seen, and the client's identity. */
import type { Socket } from 'node:net';
import { TLSSocket } from 'node:tls';
import { ANONYMOUS, type Principal, userBy } from '../../common/api/principal.js';
import type { Header } from '../../common/api/store-types.js';
import { clientLabel, type Origin, originOf } from '../../common/api/origin.js';

export interface Connection {
  /** The highest log index in any response. Serializable reads on this connection are never older. */
  seen_index: number;
  /** The caller of its gRPC calls that have no token. */
  readonly principal: Principal;
  readonly address: string;
  /** It is served only while auth is enabled. */
  readonly needsUsers: boolean;
  /** Set by its first call. */
  origin: Origin | undefined;
}

export function noteSeen(connection: Connection, { raft_index }: Header): void {
  connection.seen_index = Math.max(connection.seen_index, raft_index);
}

export const newConnection = (socket?: Socket, principal = ANONYMOUS, needsUsers = false): Connection => ({
  seen_index: 0,
  principal,
  address: socket === undefined ? '' : addressOf(socket),
  needsUsers,
  origin: undefined,
});

/** Empty for a Unix socket. */
function addressOf({ remoteAddress = '', remotePort }: Socket): string {
  const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
  return host && `${host.includes(':') ? `[${host}]` : host}:${remotePort}`;
}

/** etcd's clients have no name but their user agent. */
export const originAt = ({ address }: Connection, agent = ''): Origin => originOf(clientLabel(agent, address));

/** The caller with a verified certificate that has no common name. To the cluster it is anonymous. */
export const NAMELESS: Principal = { type: 'anonymous' };

/** Whether a call has a verified certificate and no token. Its name need not be a user's. */
export const isCertified = (principal: Principal): boolean => principal === NAMELESS || principal.type === 'user';

/** The user that the common name of a verified client certificate names. As in etcd, the last of several counts. */
export function certifiedUser(socket: Socket): Principal {
  if (!(socket instanceof TLSSocket) || !socket.authorized) return ANONYMOUS;
  const { subject } = socket.getPeerCertificate() as { readonly subject?: { readonly CN?: string | string[] } };
  const name = [subject?.CN ?? ''].flat().at(-1) ?? '';
  return name === '' ? NAMELESS : userBy('certificate', name);
}
