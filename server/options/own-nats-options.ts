/** The flags of a node that runs a NATS server of its own, and the plan that follows from them. */
import { hostname } from 'node:os';
import { limits } from '../../common/limits.js';
import type { EtcdApiValues } from './etcd-api-options.js';
import { type ListenerTls, readTlsFiles } from '../tls/tls-files.js';
import { type ListenAddress, listenAddressOf } from '../listening/listen.js';
import { ConfigError, type Options, type Values } from '../config/config.js';
import { type Kind, listOf, path, yesOrNo } from '../config/flag-types.js';
import type { memberOptions } from './member-options.js';
import { NEW_KEY_COMMAND } from './peer-key.js';
import { bare } from '../config/spellings.js';
import { type TlsProtocol, tlsProtocol } from '../tls/protocol.js';
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';

const urlOf = (schemes: string, example: string): Kind<string> => ({
  placeholder: 'url',
  takes: `a URL with a port and no path, such as ${example}`,
  secret: (text) => text.includes('@'),
  read: (text) => {
    const url = bare(text).replace(/\/$/, '');
    return new RegExp(`^(${schemes})://[^/?#@]+:\\d+$`, 'i').test(url) && URL.canParse(url) ? url : undefined;
  },
});

export const ownNatsOptions = {
  'listen-peer-urls': {
    help: 'Run a built-in NATS server, and listen here for other members',
    kind: listOf(urlOf('https?', 'https://0.0.0.0:2380'), limits.client_urls_max),
  },
  'listen-nats-urls': {
    help: 'Where to accept remote NATS clients; tls:// uses --cert-file',
    kind: urlOf('nats|tls', 'tls://0.0.0.0:4222'),
  },
  'nats-guests': {
    help: 'Also accept NATS clients without credentials; they cannot read the messages of others',
    kind: yesOrNo,
    preset: false,
  },
  'peer-cert-file': { help: 'Certificate for peer connections (default: generated from the peer key)', kind: path },
  'peer-cert-key-file': { help: 'Private key for --peer-cert-file', kind: path },
  'peer-trusted-ca-file': { help: 'CA file for verifying other members', kind: path },
  'auto-peer-key': {
    help: 'Generate a peer key and share it over the peer URLs, if --peer-key-file is not set',
    kind: yesOrNo,
    preset: false,
  },
  'nats-server-path': {
    help: 'The nats-server binary (default: from the package quorate-nats, or else PATH)',
    kind: path,
  },
} satisfies Options;

export interface TlsFiles {
  readonly cert_file: string;
  readonly key_file: string;
  readonly ca_file?: string;
}

export interface ClientPort extends ListenAddress {
  readonly tls: TlsFiles | null;
  /** Clients without TLS are served too. */
  readonly isTlsOptional?: boolean;
}

export interface OwnNatsPlan {
  /** Port 0 means any free port. */
  readonly routes: ListenAddress;
  /** Null: a free port on loopback. */
  readonly clients: ClientPort | null;
  readonly admitsGuests: boolean;
  /** The address at which the other members reach this member. */
  readonly advertised: readonly string[];
  /** The operator's certificates for routes; null: the node makes its own. */
  readonly routeTls: TlsFiles | null;
  /** What those files held at the start. */
  readonly routeTlsRead: ListenerTls | null;
  /** The operator has asked for TLS between members, by certificates or by an https:// URL. */
  readonly requiresPeerTls: boolean;
  readonly protocol: TlsProtocol;
}

const PEER_TLS_FLAGS = ['peer-cert-file', 'peer-cert-key-file', 'peer-trusted-ca-file'] as const;
const OWN_ONLY = [...PEER_TLS_FLAGS, 'listen-nats-urls', 'nats-guests', 'auto-peer-key'] as const;
/** These apply only to external NATS servers. */
export const LOGIN_FLAGS = [
  'nats-user',
  'nats-password',
  'nats-token',
  'nats-nkey',
  'nats-creds',
  'cacert',
  'cert',
  'key',
] as const;

type ServeValues = Values<typeof ownNatsOptions & typeof memberOptions> &
  EtcdApiValues &
  Readonly<Record<(typeof LOGIN_FLAGS)[number] | 'peer-key-file', string | undefined>>;

/**
 * Null for a node that uses external NATS servers. `hasServers`: `--servers` was given. `isInsecureImplied` is as in
 * `Given`. Throws ConfigError.
 */
export function planOwnNats(
  values: ServeValues,
  advertised: readonly string[],
  hasServers: boolean,
  isInsecureImplied = false,
): OwnNatsPlan | null {
  const urls = values['listen-peer-urls'];
  if (urls === undefined) {
    const needless = OWN_ONLY.find((flag) => values[flag]);
    if (needless === undefined) return null;
    throw new ConfigError(`--${needless} needs the built-in NATS server: add --listen-peer-urls`);
  }
  const outside = hasServers ? 'servers' : LOGIN_FLAGS.find((flag) => values[flag] !== undefined);
  if (outside !== undefined) {
    throw new ConfigError(
      `--${outside} is for external NATS servers, but --listen-peer-urls starts the built-in one: use only one`,
    );
  }
  if (values['peer-key-file'] === undefined && !values['auto-peer-key']) {
    throw new ConfigError(
      '--listen-peer-urls needs --peer-key-file, which protects the peer port: give all members the same file, ' +
        `for example from: ${NEW_KEY_COMMAND}`,
    );
  }
  for (const url of [...advertised, ...[...(values['initial-cluster']?.values() ?? [])].flat()]) requireRoutable(url);
  // A NATS server has one listener for routes.
  const addresses = urls.map(listenAddressOf);
  const routes = addresses.find(({ host }) => !isLoopback(host)) ?? listenAddressOf(urls[0] ?? '');
  const isUnprotected = values['peer-key-file'] === undefined && values['peer-cert-file'] === undefined;
  if (isUnprotected && !isLoopback(routes.host) && !values['insecure-listen']) {
    throw new ConfigError(
      `--auto-peer-key: anyone who reaches ${hostAndPort(routes)} could get the peer key, and read and write. Give ` +
        'all members the same --peer-key-file, or peer certificates. On a trusted network, add --insecure-listen',
    );
  }
  const requiresPeerTls = values['peer-cert-file'] !== undefined || urls.some((url) => /^https/i.test(url));
  return {
    routes,
    clients: clientListener(values, values['insecure-listen'] && !isInsecureImplied),
    admitsGuests: values['nats-guests'],
    advertised,
    ...routeTls(values),
    requiresPeerTls,
    protocol: tlsProtocol(values),
  };
}

/** The URL of a node that was given none to advertise. */
export const defaultPeerUrl = ({ host, port }: ListenAddress): string =>
  `https://${hostAndPort({ host: isUnspecified(host) ? hostname() : host, port })}`;

export const hostAndPort = ({ host, port }: ListenAddress): string =>
  `${host.includes(':') ? `[${host}]` : host}:${port}`;

/** Members may also be listed with the URL of a Unix socket, or with their NATS subject. */
export const isRoutable = (url: string): boolean => /^https?:\/\/[\w.:[\]-]+$/.test(url) && URL.canParse(url);

function requireRoutable(url: string): void {
  if (isRoutable(url)) return;
  throw new ConfigError(`invalid peer URL ${JSON.stringify(url)}: expected one such as https://n1:2380`);
}

function routeTls(values: ServeValues): Pick<OwnNatsPlan, 'routeTls' | 'routeTlsRead'> {
  const [cert_file, key_file, ca_file] = PEER_TLS_FLAGS.map((flag) => values[flag]);
  if (cert_file !== undefined && key_file !== undefined && ca_file !== undefined) {
    const read = readTlsFiles({ certFile: cert_file, keyFile: key_file, caFile: ca_file, flags: PEER_TLS_FLAGS });
    return { routeTls: { cert_file, key_file, ca_file }, routeTlsRead: read };
  }
  const missing = PEER_TLS_FLAGS.filter((flag) => values[flag] === undefined);
  if (missing.length === PEER_TLS_FLAGS.length) return { routeTls: null, routeTlsRead: null };
  throw new ConfigError(
    `--${missing.join(' and --')} must be set too: peer TLS needs a certificate, its key and the CA`,
  );
}

function clientListener(values: ServeValues, isInsecure: boolean): OwnNatsPlan['clients'] {
  const { 'listen-nats-urls': url, 'cert-file': cert_file, 'key-file': key_file } = values;
  if (url === undefined) return null;
  const address = listenAddressOf(url.replace(/^\w+/, 'http'));
  if (/^tls/i.test(url)) {
    if (cert_file === undefined || key_file === undefined) {
      throw new ConfigError(`--listen-nats-urls: ${url} needs --cert-file and --key-file`);
    }
    readTlsFiles({ certFile: cert_file, keyFile: key_file, caFile: undefined });
    return { ...address, tls: { cert_file, key_file }, isTlsOptional: isInsecure };
  }
  if (isLoopback(address.host) || isInsecure) return { ...address, tls: null };
  throw new ConfigError(
    `--listen-nats-urls: ${url} would expose passwords on the network: use tls://, or add --insecure-listen`,
  );
}
