/** The port for the clients of a node's embedded NATS server. It terminates TLS, and forwards through the filter. */
import { createServer, type Server, type Socket } from 'node:net';
import type { Transform } from 'node:stream';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import type { Logger } from '../../actors/shared/ports.js';
import { descriptorsMax } from '../../transport/http2/acceptor.js';
import type { RenewTls } from '../../transport/http2/tls-server.js';
import { keepTlsCurrent, readTlsFiles, tlsOptions } from '../tls/tls-files.js';
import { type ListenAddress, listenAt } from '../listening/listen.js';
import type { TlsProtocol } from '../tls/protocol.js';
import { clientFilter } from './client-filter.js';
import type { Secrets } from './secrets.js';
import { type ClientPort, hostAndPort } from '../options/own-nats-options.js';
import type { ServerConfig } from './server-config.js';
import { linkToServer } from './server-link.js';

const TLS_HANDSHAKE = 0x16;
/** In the words of a NATS server. */
const TLS_REQUIRED = "-ERR 'Secure Connection - TLS Required'\r\n";
/** Descriptors that are kept for the node's files and its other connections, but at most a quarter of all. */
const RESERVED_DESCRIPTORS = 256;
const DESCRIPTORS_PER_CLIENT = 2;

/** How a port starts TLS. */
interface PortTls {
  readonly secureContext: SecureContext;
  /** Clients without TLS are served too. */
  readonly isOptional: boolean;
}

/** Throws ConfigError. There are no timeouts here, because the NATS server drops silent and slow clients itself. */
export async function openClientPort(
  clients: ClientPort,
  { direct, direct_password, replica_password, guests }: ServerConfig,
  secrets: Pick<Secrets, 'appPassword' | 'replicaPassword'>,
  logger: Logger,
  { protocol, onRenewed }: { readonly protocol: TlsProtocol; readonly onRenewed: () => void },
): Promise<Server> {
  let portTls: PortTls | undefined;
  if (clients.tls !== null) {
    const { isTlsOptional: isOptional = false } = clients;
    const tls = readTlsFiles({
      certFile: clients.tls.cert_file,
      keyFile: clients.tls.key_file,
      caFile: undefined,
      protocol,
    });
    portTls = { secureContext: createSecureContext(tlsOptions(tls)), isOptional };
    const renew: RenewTls = (renewed) => {
      portTls = { secureContext: createSecureContext(renewed), isOptional };
      onRenewed();
    };
    keepTlsCurrent(tls, renew, logger);
  }
  const passwords = [
    { shared: () => secrets.appPassword, direct: direct_password },
    { shared: () => secrets.replicaPassword, direct: replica_password },
  ];
  const listener = createServer({ noDelay: true }, (client) =>
    passOn(client, direct, clientFilter(passwords, guests), portTls),
  );
  const descriptors = Math.max(descriptorsMax() - RESERVED_DESCRIPTORS, (descriptorsMax() * 3) / 4);
  listener.maxConnections = Math.floor(descriptors / DESCRIPTORS_PER_CLIENT);
  listener.once('drop', () =>
    logger.warn('too many NATS client connections; closing new ones', {
      limit: listener.maxConnections,
      do: 'raise the limit of file descriptors (LimitNOFILE in systemd)',
    }),
  );
  const url = `${clients.tls === null ? 'nats' : 'tls'}://${hostAndPort(clients)}`;
  await listenAt(listener, clients, `--listen-nats-urls: ${url}`);
  return listener.on('error', (error) => logger.warn('failed to accept a NATS client connection', { error }));
}

/** Connects a client to the server at `address`, through `filter`. */
export function passOn(socket: Socket, address: ListenAddress, filter: Transform, tls?: PortTls): void {
  let client = socket;
  let isShakingHands = false;
  const abort = (): void => [client, link, filter].forEach((each) => each.destroy());
  filter.on('error', abort);
  // NATS greets in plain text, and the client's first byte then shows whether it wants TLS.
  const begin = (first: Buffer, { secureContext, isOptional }: PortTls): void => {
    if (first[0] !== TLS_HANDSHAKE && !isOptional) {
      socket.end(TLS_REQUIRED, abort);
      return;
    }
    socket.pause().unshift(first);
    if (first[0] === TLS_HANDSHAKE) {
      isShakingHands = true;
      link.stopAnswers();
      client = new TLSSocket(socket, { isServer: true, secureContext });
      client.on('error', abort).once('secure', () => (isShakingHands = false));
    }
    client.pipe(filter);
  };
  const link = linkToServer(address, filter, {
    client: () => client,
    tls: tls && (tls.isOptional ? 'tls_available' : 'tls_required'),
    onGreeted: () => tls && socket.once('data', (first: Buffer) => begin(first, tls)),
    // The server's last bytes say why it has closed. They cannot be sent if the client never finishes its handshake.
    onClosed: () => {
      filter.destroy();
      if (isShakingHands) abort();
      else client.destroySoon();
    },
  });
  // The client's last bytes still go to the server, whose responses are discarded.
  socket.on('error', abort).on('close', () => (filter.writableEnded ? link.stopAnswers() : abort()));
  if (tls === undefined) socket.pipe(filter);
}
