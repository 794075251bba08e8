/** The configuration file of a node's own NATS server. */
import { resolve } from 'node:path';
import { etcdApiInbox, LEADER_ENDPOINTS, MEMBER_ENDPOINTS } from '../../transport/subjects.js';
import { type ListenAddress, listenAddressOf } from '../listening/listen.js';
import { commonSettings, natsString as quoted } from '../nats-server/config.js';
import { type ClientPort, hostAndPort, type TlsFiles } from '../options/own-nats-options.js';
import { GUEST, type Guests } from './guests.js';
import type { RouteLogin } from './route-login.js';

export interface ServerConfig {
  readonly server_name: string;
  readonly cluster_name: string;
  readonly request_bytes_max: number;
  /** Where the node takes NATS clients. */
  readonly clients: ClientPort;
  /** The port of `client.json`. If `clients` has TLS, this is a second port on loopback, which needs no certificate. */
  readonly local: ClientPort;
  /** The loopback address at which the server itself accepts clients. */
  readonly direct: ListenAddress;
  readonly listen: ListenAddress;
  readonly advertised: string;
  readonly routeTls: TlsFiles;
  /** Further entries of each `tls` block. */
  readonly tlsLimits: readonly string[];
  readonly node_password: string;
  readonly direct_password: string;
  readonly replica_password: string;
  /** Null: every client needs a password. */
  readonly guests: Guests | null;
}

export const APP_INBOX = '_INBOX.app';
/** Clients may not subscribe in this queue group. The server names it in its refusal. */
export const DENIED_QUEUE = 'no-wildcards-over-inboxes-of-others';

/** Covers every endpoint, such as `kv.>`, and leaves a replica its status and its probes. */
const REQUEST_SUBJECTS = [
  ...new Set([...LEADER_ENDPOINTS, ...MEMBER_ENDPOINTS].map((each) => each.replace(/\..*/, '.>'))),
];

export const listed = (texts: readonly string[]): string => `[${texts.map(quoted).join(', ')}]`;

const tlsBlock = (files: TlsFiles, limits: readonly string[]): string =>
  `tls { ${Object.entries<string>({ ...files })
    .map(([name, file]) => `${name}: ${quoted(resolve(file))}`)
    .concat(limits)
    .join(', ')} }`;

/** The users of docs/access.md. [safety] Also on loopback, nobody gets in without a password. */
function users(config: ServerConfig): string {
  const { cluster_name: cluster, node_password, direct_password, replica_password, guests } = config;
  const feed = [`${cluster}.events.>`, `${cluster}.beat`];
  const shared = [`_quorate.${cluster}.>`, `${cluster}.>`];
  const replicas = [`${cluster}.replica.>`, `${cluster}.replicas`];
  // [safety] All sites share this server and its users, and a replica asks for no login. So no request may reach a
  // replica.
  const unpublished = [...feed, ...REQUEST_SUBJECTS.map((subject) => `${cluster}.replica.*.${subject}`)];
  const answers = ['_INBOX.>', `${etcdApiInbox(cluster)}.>`];
  const client = (user: string, password: string, inbox: string): string => `{
      user: "${user}", password: ${quoted(password)}
      permissions: {
        publish: { allow: ${listed([`${cluster}.>`, '$SRV.>'])}, deny: ${listed(unpublished)} }
        subscribe: { allow: ${listed([`${inbox}.>`, ...feed])}, deny: ["${inbox}.> ${DENIED_QUEUE}"] }
      }
    }`;
  return `authorization {
  users: [
    {
      user: "node", password: ${quoted(node_password)}
      permissions: {
        publish: ${listed([...shared, '$SRV.INFO.quorate', '_INBOX.>'])}
        subscribe: ${listed([...shared, '$SRV.>'])}
      }
    }
    ${client('app', direct_password, APP_INBOX)}
    ${guests === null ? '' : client(GUEST, guests.password, '_INBOX')}
    {
      user: "replica", password: ${quoted(replica_password)}
      permissions: {
        publish: { allow: ${listed([`${cluster}.>`, '$SRV.INFO.quorate', ...answers])}, deny: ${listed(unpublished)} }
        subscribe: { allow: ${listed([`${APP_INBOX}.>`, ...replicas])}, deny: ["${APP_INBOX}.> ${DENIED_QUEUE}"] }
      }
    }
  ]
}`;
}

/** NATS verifies the certificates of a route both ways. The server announces no other server to its clients. */
export function serverConfig(config: ServerConfig, peerUrls: readonly string[], login: RouteLogin | null): string {
  const { clients } = config;
  const addressOf = (url: string): string => hostAndPort(listenAddressOf(url));
  const credentials = login === null ? '' : `${login.user}:${login.password}@`;
  const lines = [
    '# Written by the node at each start, and when the members change.',
    `server_name: ${quoted(config.server_name)}`,
    `listen: ${quoted(hostAndPort(config.direct))}`,
    'logtime: false',
    ...commonSettings(config.request_bytes_max),
    // The server's greeting must offer the TLS that the node's port for clients has.
    ...(clients.tls === null ? [] : [tlsBlock(clients.tls, config.tlsLimits), 'allow_non_tls: true']),
    users(config),
    'cluster {',
    `  name: ${quoted(config.cluster_name)}`,
    `  listen: ${quoted(hostAndPort(config.listen))}`,
    `  advertise: ${quoted(addressOf(config.advertised))}`,
    '  no_advertise: true',
    `  ${tlsBlock(config.routeTls, config.tlsLimits)}`,
    ...(login?.isRequired ? [`  authorization { user: "${login.user}", password: "${login.password}" }`] : []),
    `  routes: ${listed([...new Set(peerUrls.map((url) => `nats-route://${credentials}${addressOf(url)}`))])}`,
    '}',
  ];
  return `${lines.join('\n')}\n`;
}
