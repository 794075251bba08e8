/** Starts a node's embedded NATS server: its ports, certificates, TLS limits and files. */
import { randomBytes } from 'node:crypto';
import { lookup } from 'node:dns/promises';
import type { Logger, NodeSettings } from '../../actors/shared/ports.js';
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';
import { limits } from '../../common/limits.js';
import { SocketLock } from '../../store/engine/directory-lock.js';
import { DirectoryError } from '../../store/errors.js';
import type { ConnectionOptions } from '../../transport/nats/credentials/credentials.js';
import { ConfigError } from '../config/config.js';
import { endLeftover } from '../nats-server/launch.js';
import { findNatsServer } from '../nats-server/program.js';
import { storedIdentity } from '../options/data-directory.js';
import { explainOwner } from '../options/file-owners.js';
import { defaultPeerUrl, hostAndPort, type OwnNatsPlan } from '../options/own-nats-options.js';
import { within } from '../system/clock.js';
import { errorText } from '../errors/error-text.js';
import { claimPort, freePorts, problemOf } from '../listening/free-ports.js';
import { checkListenable, type ListenAddress, listenAddressOf } from '../listening/listen.js';
import { routeCertificates } from '../tls/certificate.js';
import { keepTlsCurrent } from '../tls/tls-files.js';
import { openClientPort } from './client-port.js';
import {
  type ClientAccess,
  filesIn,
  type OwnNatsFiles,
  readDirectPassword,
  readJson,
  writeTransient,
} from './files.js';
import { Guests } from './guests.js';
import type { RouteLogin } from './route-login.js';
import { Routes } from './routes.js';
import { type Routing, startRouting } from './routing.js';
import { Secrets } from './secrets.js';
import { APP_INBOX, serverConfig, type ServerConfig } from './server-config.js';

interface OwnNatsSetup {
  readonly plan: OwnNatsPlan;
  readonly settings: NodeSettings;
  readonly directory: string;
  readonly logger: Logger;
  /** The path of `nats-server`, if a flag gives it. */
  readonly program: string | undefined;
  /** The node listens on these only after its server has started, so they look free. */
  readonly nodePorts: readonly number[];
  /** The peer URLs of `--initial-cluster`, by member name. */
  readonly initial: ReadonlyMap<string, readonly string[]>;
  /** Null: no peer key was given, so the members generate one. */
  readonly peerKey: Uint8Array | null;
  readonly mayDial?: ((url: string) => boolean) | undefined;
}

export interface OwnNats extends Routing {
  /** How the node connects to its server. */
  readonly access: ConnectionOptions;
  /** The node's settings, completed with the peer URLs that it advertises. */
  readonly settings: NodeSettings;
}

/** Resolves when the server's process has been started. Throws ConfigError and DirectoryError. */
export const startOwnNats = (setup: OwnNatsSetup): Promise<OwnNats> =>
  start(setup).catch((error: unknown) => {
    throw explainOwner(error, setup.directory);
  });

async function start(setup: OwnNatsSetup): Promise<OwnNats> {
  const { logger } = setup;
  const files = filesIn(setup.directory);
  const program = findNatsServer(setup.program);
  await takeOver(files);
  const secrets = new Secrets(setup.peerKey, files.peerKey, setup.settings.cluster_name);
  const { config, peer_urls } = await layOut(setup, files, secrets, program.version);
  const { name, initial_members } = setup.settings;
  const aliases = await aliasesOf(peer_urls, setup.initial.get(name) ?? []);
  const urls = [...peer_urls, ...aliases].slice(0, limits.client_urls_max);
  const settings = { ...setup.settings, peer_urls: urls };
  const routes = new Routes(files.routes, { name, urls }, setup.initial, initial_members, setup.mayDial);
  // A sole initial member has no peer to ask for the key. It generates one now, so its server always has a password.
  const isLoneFounder = routes.isEmpty && initial_members.join() === name;
  if (secrets.key === null && isLoneFounder) await secrets.draw();
  await routes.save();
  const access = {
    servers: [localUrl(config.direct)],
    user: 'node',
    password: config.node_password,
    refusal_retries: 3,
  };
  const writeConfig = configWriter(files, config, secrets, routes);
  // Routes need no login if their certificates are derived from a given peer key. Such certificates prove as much as
  // the password.
  const needsLogin = setup.peerKey === null || setup.plan.routeTls !== null;
  const write = (login: RouteLogin, undialled?: readonly string[]): boolean =>
    writeConfig(needsLogin ? login : null, undialled);
  const { protocol, routeTlsRead } = setup.plan;
  // The server reloads all of its files or none. So it also reloads when the client port's certificate is renewed: the
  // old certificate may have made an earlier reload fail, and so kept a renewed peer certificate out.
  const onRenewed = (): void => routing.reload();
  const clientPorts = await Promise.all(
    [...new Set([config.clients, config.local])].map((port) =>
      openClientPort(port, config, secrets, logger, { protocol, onRenewed }),
    ),
  );
  logger.info('starting the NATS server', {
    ...program,
    peers: hostAndPort(config.listen),
    clients: localUrl(config.local),
  });
  const routing = startRouting({ program: program.path, files, access, settings, logger, routes, secrets, write });
  if (routeTlsRead !== null) keepTlsCurrent(routeTlsRead, onRenewed, logger);
  // A joining node gives its aliases too, because it may have been announced under an alias. A member gives only the
  // URLs that it advertises.
  const isJoining = initial_members.length === 0 && (storedIdentity(setup.directory)?.cluster ?? null) === null;
  return {
    ...routing,
    access,
    settings: isJoining ? settings : { ...settings, peer_urls },
    stop: () => routing.stop().finally(() => clientPorts.forEach((port) => port.close())),
  };
}

/**
 * Stops a server that an earlier run of the node left behind. [safety] Only the holder of the directory's lock can know
 * that no other node uses that server. The lock is held until the process exits.
 */
async function takeOver(files: OwnNatsFiles): Promise<void> {
  await new SocketLock(files.directory).acquire().catch((error: unknown) => {
    throw new DirectoryError(`--data-dir: ${errorText(error)}`, { cause: error });
  });
  await endLeftover(files.pid, files.config);
}

/** Chooses the ports, and writes the certificates. */
async function layOut(setup: OwnNatsSetup, files: OwnNatsFiles, secrets: Secrets, natsVersion: string) {
  const { plan, settings, peerKey, logger } = setup;
  const givenPorts = [plan.routes.port, plan.clients?.port ?? 0, ...setup.nodePorts];
  const lastPort = await lastLocalPort(files, givenPorts);
  const [clientPort = 0, routePort = 0, directPort = 0, localPort = 0] = await freePorts(4, [...givenPorts, lastPort]);
  const loopback = { host: '127.0.0.1', port: lastPort || localPort, tls: null };
  const listen = { ...plan.routes, port: plan.routes.port || routePort };
  const clients = plan.clients === null ? loopback : { ...plan.clients, port: plan.clients.port || clientPort };
  await checkListenable([
    ['listen-peer-urls', `https://${hostAndPort(listen)}`],
    ['listen-nats-urls', `${clients.tls === null ? 'nats' : 'tls'}://${hostAndPort(clients)}`],
  ]);
  const [advertised = defaultPeerUrl(listen), ...further] = plan.advertised;
  const peer_urls = [advertised, ...further];
  if (plan.routeTls === null) {
    if (peerKey === null && !isLoopback(listen.host)) {
      logger.warn('the peer port is not protected: anyone who reaches it can get the peer key, and read and write', {
        do: 'give all members the same peer key file, or certificates for their peer URLs',
      });
    }
    // The other nodes dial the hosts of `--initial-cluster`, which may resolve differently on their machines.
    const listed = setup.initial.get(settings.name) ?? [];
    await writeRouteCertificates(files, secrets, [...peer_urls, ...listed]);
  }
  const config: ServerConfig = {
    // Server names must be unique in a NATS cluster, but a replacement node has its predecessor's name.
    server_name: `${settings.name}-${randomBytes(4).toString('hex')}`,
    cluster_name: settings.cluster_name,
    request_bytes_max: settings.request_bytes_max,
    clients,
    local: clients.tls === null ? clients : loopback,
    direct: { host: '127.0.0.1', port: directPort },
    listen,
    advertised,
    routeTls: plan.routeTls ?? files.tls,
    tlsLimits: tlsLimits(plan, natsVersion, logger),
    replica_password: randomBytes(32).toString('hex'),
    guests: plan.admitsGuests ? new Guests(settings.cluster_name, ['node', 'app', 'replica']) : null,
    node_password: randomBytes(32).toString('hex'),
    // This password survives a restart, so that a running inspector can reconnect.
    direct_password: readDirectPassword(files) ?? randomBytes(32).toString('hex'),
  };
  return { config, peer_urls };
}

/** The port in the last `client.json` if it is still free, so that running programs can reconnect. Otherwise 0. */
async function lastLocalPort(files: OwnNatsFiles, taken: readonly number[]): Promise<number> {
  const { url } = Object(readJson(files.client)) as Partial<ClientAccess>;
  const port = Number(URL.parse(url ?? '')?.port ?? 0);
  if (port === 0 || taken.includes(port) || (await problemOf(port))) return 0;
  return (await claimPort(port)) ? port : 0;
}

async function writeRouteCertificates(files: OwnNatsFiles, secrets: Secrets, urls: readonly string[]): Promise<void> {
  const hosts = [...new Set(urls)].map((url) => listenAddressOf(url).host);
  const { ca, cert, key } = await routeCertificates(secrets.authoritySeed, hosts);
  writeTransient(files.tls.ca_file, ca);
  writeTransient(files.tls.cert_file, cert);
  writeTransient(files.tls.key_file, key);
}

const localUrl = ({ host, port }: ListenAddress): string =>
  `nats://${hostAndPort({ host: isUnspecified(host) ? '127.0.0.1' : host, port })}`;

/** Returns a function that brings the server's files up to date, and tells whether its configuration has changed. */
function configWriter(files: OwnNatsFiles, config: ServerConfig, secrets: Secrets, routes: Routes) {
  let written = '';
  return (login: RouteLogin | null, undialled?: readonly string[]): boolean => {
    const text = serverConfig(config, routes.urls(undialled), login);
    if (text === written) return false;
    const { cluster_name } = config;
    const client: ClientAccess = {
      url: localUrl(config.local),
      cluster_name,
      user: 'app',
      password: secrets.appPassword,
      replica_password: secrets.replicaPassword,
      inbox_prefix: APP_INBOX,
      direct_url: localUrl(config.direct),
    };
    writeTransient(files.config, text);
    writeTransient(files.direct, `${JSON.stringify({ password: config.direct_password })}\n`);
    writeTransient(files.client, `${JSON.stringify(client, null, 2)}\n`);
    written = text;
    return true;
  };
}

const LOOKUP_MS_MAX = 2_000;

/**
 * The `listed` URLs that lead to the same address as an `advertised` URL, such as a host name for it. [safety] A URL
 * that leads elsewhere is not an alias: it may belong to a predecessor with this node's name.
 */
async function aliasesOf(advertised: readonly string[], listed: readonly string[]): Promise<readonly string[]> {
  const others = listed.filter((url) => !advertised.includes(url));
  if (others.length === 0) return [];
  const resolved = await Promise.all([...others, ...advertised].map(addressesOf));
  const own = resolved.slice(others.length).flat();
  return others.filter((_, at) => resolved[at]?.some((address) => own.includes(address)));
}

/** Empty for a name that does not resolve in time. */
async function addressesOf(url: string): Promise<readonly string[]> {
  const { host, port } = listenAddressOf(url);
  const found = lookup(host, { all: true }).catch(() => []);
  return ((await within(LOOKUP_MS_MAX, found)) ?? []).map(({ address }) => `${address} ${port}`);
}

/** The cipher suites that every NATS version accepts. Members use TLS 1.3, so they do not need the others. */
const OF_NATS = /^TLS_ECDHE_.*(GCM_SHA\d+|POLY1305_SHA256|CBC_SHA)$/;

/**
 * The entries for the NATS server's `tls` blocks that limit TLS versions and cipher suites.
 * Throws a ConfigError if the peers' TLS has a limit that the server cannot enforce.
 */
export function tlsLimits(
  { protocol, requiresPeerTls }: Pick<OwnNatsPlan, 'protocol' | 'requiresPeerTls'>,
  version: string,
  logger: Pick<Logger, 'warn'>,
): readonly string[] {
  const isBefore = (other: string): boolean => version.localeCompare(other, 'en', { numeric: true }) < 0;
  const cannot = (setting: string, because: string, advice: string): void => {
    if (requiresPeerTls) throw new ConfigError(`${setting} cannot be enforced for peers, as ${because}: ${advice}`);
    logger.warn('a TLS setting is not enforced for the http:// peer URL', { setting, because });
  };
  if (!protocol.hasTls13) cannot('--tls-max-version TLS1.2', 'the NATS server always accepts TLS 1.3', 'remove it');
  const suites = protocol.suites
    ?.filter((name) => OF_NATS.test(name))
    .map((name) => (isBefore('2.12') ? name.replace('POLY1305_SHA256', 'POLY1305') : name));
  if (suites === undefined) return [];
  if (suites.length > 0) return [`cipher_suites: ${JSON.stringify(suites)}`];
  if (!isBefore('2.11')) return ['min_version: "1.3"'];
  const setting = '--tls-min-version TLS1.3, or --cipher-suites without an ECDHE suite,';
  cannot(setting, `NATS ${version} is too old to turn TLS 1.2 off`, 'install NATS 2.11 or later');
  return [];
}
