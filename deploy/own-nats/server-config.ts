/** The configuration file of a node's own NATS server. */
import { resolve } from 'node:path';
import { type ListenAddress, listenAddressOf } from '../listen.js';
import { commonSettings } from '../up/nats-config.js';
import { hostAndPort, type TlsFiles } from './options.js';

export interface ServerConfig {
  readonly server_name: string;
  readonly cluster_name: string;
  readonly request_bytes_max: number;
  readonly clients: ListenAddress & { readonly tls: TlsFiles | null };
  readonly listen: ListenAddress;
  readonly advertised: string;
  readonly routeTls: TlsFiles;
  readonly node_password: string;
}

export const APP_INBOX = '_INBOX.app';

/** The file's strings know the escapes of JSON that a path may need. */
const quoted = (text: string): string => JSON.stringify(text);
const listed = (texts: readonly string[]): string => `[${texts.map(quoted).join(', ')}]`;

const tlsBlock = (files: TlsFiles): string =>
  `tls { ${Object.entries<string>({ ...files })
    .map(([name, file]) => `${name}: ${quoted(resolve(file))}`)
    .join(', ')} }`;

/** The users of docs/access.md. [safety] Also on loopback, nobody gets in without a password. */
function users({ cluster_name: cluster, node_password }: ServerConfig, app_password: string): string {
  const feed = [`${cluster}.events.>`, `${cluster}.beat`];
  const shared = [`_quorate.${cluster}.>`, `${cluster}.>`];
  return `authorization {
  users: [
    {
      user: "node", password: ${quoted(node_password)}
      permissions: {
        publish: ${listed([...shared, '$SRV.INFO.quorate', '_INBOX.>'])}
        subscribe: ${listed([...shared, '$SRV.>'])}
      }
    }
    {
      user: "app", password: ${quoted(app_password)}
      permissions: {
        publish: { allow: ${listed([`${cluster}.>`, '$SRV.INFO.quorate'])}, deny: ${listed(feed)} }
        subscribe: ${listed([`${APP_INBOX}.>`, ...feed])}
      }
    }
  ]
}`;
}

/** NATS verifies the certificates of a route both ways. The server tells its clients of no other. */
export function serverConfig(config: ServerConfig, app_password: string, peerUrls: readonly string[]): string {
  const { clients } = config;
  const addressOf = (url: string): string => hostAndPort(listenAddressOf(url));
  const lines = [
    '# Written by the node at each start, and when the members change.',
    `server_name: ${quoted(config.server_name)}`,
    `listen: ${quoted(hostAndPort(clients))}`,
    'logtime: false',
    ...commonSettings(config.request_bytes_max),
    // The node itself connects without TLS, on this machine.
    ...(clients.tls === null ? [] : [tlsBlock(clients.tls), 'allow_non_tls: true']),
    users(config, app_password),
    'cluster {',
    `  name: ${quoted(config.cluster_name)}`,
    `  listen: ${quoted(hostAndPort(config.listen))}`,
    `  advertise: ${quoted(addressOf(config.advertised))}`,
    '  no_advertise: true',
    `  ${tlsBlock(config.routeTls)}`,
    `  routes: ${listed([...new Set(peerUrls.map((url) => `nats-route://${addressOf(url)}`))])}`,
    '}',
  ];
  return `${lines.join('\n')}\n`;
}
