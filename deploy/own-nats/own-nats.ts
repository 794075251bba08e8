/** Starts a node's own NATS server, and keeps its routes in step with the members. */
import { hkdfSync, randomBytes } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { postIfOpen } from '../../actors/dispatch.js';
import type { RunningNode } from '../../actors/node.js';
import type { Logger, NodeSettings } from '../../actors/ports.js';
import { raftNow } from '../../actors/raft/raft.js';
import { membersOf } from '../../machines/common/api/members.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { SocketLock } from '../../store/engine/directory-lock.js';
import type { ConnectionOptions } from '../../transport/nats/credentials.js';
import { every, pause } from '../clock.js';
import { checkListenable, listenAddressOf } from '../listen.js';
import { findNatsServer } from '../nats-program.js';
import { peerKeyIn } from '../options/peer-key.js';
import { endLeftover, freePorts } from '../up/nats-server.js';
import { routeCertificates } from './certificate.js';
import { type ClientAccess, filesIn, type OwnNatsFiles, writePrivate } from './files.js';
import { type Greetings, openGreetings } from './greetings.js';
import { Neighbours } from './neighbours.js';
import { defaultPeerUrl, hostAndPort, isLoopback, isWildcard, type OwnNatsPlan } from './options.js';
import { Routes } from './routes.js';
import { APP_INBOX, type ServerConfig, serverConfig } from './server-config.js';
import { runServer, type ServerProcess } from './server-process.js';

export interface OwnNatsSetup {
  readonly plan: OwnNatsPlan;
  readonly settings: NodeSettings;
  readonly directory: string;
  readonly logger: Logger;
  readonly program: string | undefined;
  readonly initial: ReadonlyMap<string, readonly string[]>;
  /** Null: the members draw one. */
  readonly peerKey: Uint8Array | null;
}

export interface OwnNats {
  readonly access: ConnectionOptions;
  readonly peerKey: Uint8Array;
  readonly peer_urls: readonly string[];
  /** Resolves when the server cannot be started any more. */
  readonly failed: Promise<Error>;
  /** From now on the routes follow this node's members. */
  follow(node: RunningNode): void;
  stop(): Promise<void>;
}

/** The server is pinged twice in an election timeout, and is frozen after three without an answer. */
const PINGS_MISSED_MAX = 6;
const GREET_EVERY_MS = 2_000;

const derive = (key: Uint8Array, cluster: string, purpose: string): Buffer =>
  Buffer.from(hkdfSync('sha256', key, cluster, `quorate ${purpose}`, 32));

/** Resolves when the server runs, has tried its routes, and the peer key is known. */
export async function startOwnNats(setup: OwnNatsSetup): Promise<OwnNats> {
  const { logger } = setup;
  const files = filesIn(setup.directory);
  const program = findNatsServer(setup.program);
  // [safety] Held until the process ends. Only its holder may take a running server for one that was left behind.
  await new SocketLock(files.directory).acquire();
  await endLeftover(files.pid, files.config);
  const config = await configOf(setup, files);
  const peer_urls = setup.plan.advertised.length > 0 ? setup.plan.advertised : [config.advertised];
  const settings = { ...setup.settings, peer_urls };
  const routes = new Routes(files.routes, { name: settings.name, urls: peer_urls }, setup.initial);
  const host = isWildcard(config.clients.host) ? '127.0.0.1' : config.clients.host;
  const url = `nats://${hostAndPort({ host, port: config.clients.port })}`;
  const access = { servers: [url], user: 'node', password: config.passwords.node };
  const key = keyOf(setup, files);

  let written = '';
  /** Returns whether the configuration has changed. */
  const write = (): boolean => {
    const app =
      key.value === null ? config.passwords.app : derive(key.value, settings.cluster_name, 'app').toString('hex');
    const text = serverConfig({ ...config, passwords: { ...config.passwords, app } }, routes.urls());
    if (text === written) return false;
    writePrivate(files.config, (written = text));
    const client: ClientAccess = {
      url,
      cluster_name: settings.cluster_name,
      user: 'app',
      password: app,
      inbox_prefix: APP_INBOX,
    };
    writePrivate(files.client, `${JSON.stringify(client, null, 2)}\n`);
    return true;
  };
  write();
  logger.info('starting a NATS server', { ...program, peers: hostAndPort(config.listen), clients: url });
  const server = runServer(program.path, files.config, logger);
  let [node, greetings]: [RunningNode | null, Greetings | null] = [null, null];
  const neighbours = new Neighbours({
    settings,
    logger,
    routes,
    drawn: key.drawn,
    send: (greeting) => greetings?.send(greeting),
    routeUp: () => node !== null && postIfOpen(node.system, 'members', { type: 'routeUp' }),
  });
  const update = (): void => {
    const raft = node === null ? undefined : raftNow(node.system)?.context;
    if (raft !== undefined) routes.membersChanged(membersOf(activeConfiguration(raft)), raft.self);
    if (write()) server.reload();
  };
  const connect = () => openGreetings(access, settings.cluster_name, (greeting) => neighbours.receive(greeting));
  const opened = (greetings = await untilConnected(server, connect));
  watchServer(setup, server, opened, update);
  every(GREET_EVERY_MS, () => neighbours.greet());
  const ready = neighbours.untilRoutesSettle(routes.urls()).then(() => neighbours.untilKeyIsKnown());
  await Promise.race([ready, server.failed.then((error) => Promise.reject(error))]);
  update();
  return {
    access,
    peerKey: key.value as Uint8Array,
    peer_urls,
    failed: server.failed,
    follow: (running) => void (node = running),
    stop: () => opened.close().then(() => server.stop()),
  };
}

/** The peer key: the operator's, or the one in the data directory once the members have drawn it. */
function keyOf({ peerKey, settings }: OwnNatsSetup, files: OwnNatsFiles) {
  if (peerKey !== null) return { value: peerKey, drawn: null };
  const read = (): void => {
    key.value = peerKeyIn(files.peerKey, settings.cluster_name);
    key.drawn.secret = readFileSync(files.peerKey, 'utf8').trim();
  };
  const keep = (secret: string): void => {
    writePrivate(files.peerKey, `${secret}\n`, true);
    read();
  };
  const key = { value: null as Uint8Array | null, drawn: { secret: null as string | null, keep } };
  if (existsSync(files.peerKey)) read();
  return key;
}

async function configOf({ plan, settings, peerKey, logger }: OwnNatsSetup, files: OwnNatsFiles): Promise<ServerConfig> {
  const [clientPort = 0, routePort = 0] = await freePorts(2, [plan.routes.port]);
  const listen = { ...plan.routes, port: plan.routes.port || routePort };
  const clients = { host: '127.0.0.1', tls: null, ...plan.clients, port: plan.clients?.port || clientPort };
  await checkListenable([
    ['listen-peer-urls', `http://${hostAndPort(listen)}`],
    ['listen-nats-urls', `http://${hostAndPort(clients)}`],
  ]);
  const [advertised = defaultPeerUrl(listen), ...further] = plan.advertised;
  if (plan.routeTls === null) {
    if (peerKey === null && !isLoopback(listen.host)) {
      logger.warn('the peer port is not protected: whoever reaches it can get the peer key, and read and write', {
        do: 'give all members the same peer key file, or certificates for their peer URLs',
      });
    }
    // Before there is a key the authority is one that anybody can derive, and TLS only encrypts.
    const seed = derive(peerKey ?? new Uint8Array(32), settings.cluster_name, 'routes');
    const { ca, cert, key } = routeCertificates(
      seed,
      [advertised, ...further].map((url) => listenAddressOf(url).host),
    );
    writePrivate(files.tls.ca_file, ca);
    writePrivate(files.tls.cert_file, cert);
    writePrivate(files.tls.key_file, key);
  }
  const random = (): string => randomBytes(16).toString('hex');
  return {
    // Servers of one cluster must differ in name, and a replacement has its predecessor's.
    server_name: `${settings.name}-${random().slice(0, 8)}`,
    cluster_name: settings.cluster_name,
    pid_file: files.pid,
    request_bytes_max: settings.request_bytes_max,
    clients,
    listen,
    advertised,
    routeTls: plan.routeTls ?? files.tls,
    passwords: { node: random(), app: random() },
  };
}

async function untilConnected(server: ServerProcess, connect: () => Promise<Greetings>): Promise<Greetings> {
  for (;;) {
    const outcome = await Promise.race([
      server.failed,
      pause(10)
        .then(connect)
        .catch(() => null),
    ]);
    if (outcome instanceof Error) throw outcome;
    if (outcome === null) continue;
    server.worked();
    return outcome;
  }
}

/** Counts pings and not time, so that a stall of the node itself is not taken for a frozen server. */
function watchServer(
  { settings, logger }: OwnNatsSetup,
  server: ServerProcess,
  greetings: Greetings,
  update: () => void,
): void {
  let missed = 0;
  every((settings.election_ticks * settings.tick_ms) / 2, () => {
    if (++missed > PINGS_MISSED_MAX) {
      missed = 0;
      if (server.kill()) logger.warn('the NATS server does not answer, and is killed');
    }
    void greetings.ping().then((answered) => {
      if (!answered) return;
      missed = 0;
      server.worked();
    });
    try {
      update();
    } catch (error) {
      logger.error("the NATS server's routes cannot be written", { error });
    }
  });
}
