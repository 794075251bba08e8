/** The port for the NATS clients of a node with its own server. It ends TLS, and passes them on through the filter. */
import { connect, createServer, type Server, type Socket } from 'node:net';
import { createSecureContext, type SecureContext, TLSSocket } from 'node:tls';
import type { Logger } from '../../actors/ports.js';
import type { RenewTls } from '../../transport/http2/tls-server.js';
import { keepTlsCurrent, readTlsFiles, tlsOptions } from '../tls/tls-files.js';
import { listenAt } from '../process/listen.js';
import type { TlsProtocol } from '../tls/protocol.js';
import { clientFilter, type Passwords } from './client-filter.js';
import { hostAndPort } from '../options/own-nats-options.js';
import type { ServerConfig } from './server-config.js';

const TLS_HANDSHAKE = 0x16;

/** Throws ConfigError. A connection lasts as long as the server keeps it, which drops silent and slow clients. */
export async function openClientPort(
  { clients, direct, direct_password }: ServerConfig,
  shared: Passwords['shared'],
  logger: Logger,
  { protocol, onRenewed }: { readonly protocol: TlsProtocol; readonly onRenewed: () => void },
): Promise<Server> {
  let secureContext: SecureContext | undefined;
  if (clients.tls !== null) {
    const tls = readTlsFiles({
      certFile: clients.tls.cert_file,
      keyFile: clients.tls.key_file,
      caFile: undefined,
      protocol,
    });
    secureContext = createSecureContext(tlsOptions(tls));
    const renew: RenewTls = (renewed) => {
      secureContext = createSecureContext(renewed);
      onRenewed();
    };
    keepTlsCurrent(tls, renew, logger);
  }
  const listener = createServer({ noDelay: true }, (client) =>
    passOn(client, connect({ ...direct, noDelay: true }), { shared, direct: direct_password }, secureContext),
  );
  const url = `${clients.tls === null ? 'nats' : 'tls'}://${hostAndPort(clients)}`;
  await listenAt(listener, clients, `--listen-nats-urls: ${url}`);
  return listener.on('error', (error) => logger.warn('a NATS client cannot be accepted', { error }));
}

function passOn(socket: Socket, server: Socket, passwords: Passwords, secureContext?: SecureContext): void {
  let client = socket;
  const abort = (): void => [client, server].forEach((each) => each.destroy());
  const filter = clientFilter(passwords).on('error', abort);
  socket.on('error', abort);
  // The server's last words say why it has closed. They cannot be sent in a handshake that the client never ends.
  let isShakingHands = false;
  server.on('error', abort).on('close', () => (isShakingHands ? abort() : client.destroySoon()));
  // What the client sent last still goes to the server, whose answers nobody reads.
  socket.on('close', () => (filter.writableEnded ? server.unpipe().resume() : abort()));
  filter.pipe(server).pipe(socket);
  if (secureContext === undefined) return void socket.pipe(filter);

  // NATS greets in plain text, and the client's first byte then shows whether it wants TLS.
  const begin = (first: Buffer): void => {
    socket.pause().unshift(first);
    if (first[0] === TLS_HANDSHAKE) {
      isShakingHands = true;
      server.unpipe(socket);
      client = new TLSSocket(socket, { isServer: true, secureContext });
      server.pipe(client.on('error', abort).once('secure', () => (isShakingHands = false)));
    }
    client.pipe(filter);
  };
  server.once('data', () => socket.once('data', begin));
}
