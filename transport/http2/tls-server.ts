/** Gives a TLS server a check of its clients' certificates beyond that of OpenSSL, and renews its settings. */
import type { DetailedPeerCertificate, Server, TlsOptions, TLSSocket } from 'node:tls';

/** Returns why the certificate is refused, or null. */
export type ClientCheck = (certificate: DetailedPeerCertificate) => string | null;

export interface ServerTls extends TlsOptions {
  readonly checkClient?: ClientCheck;
}

export type RenewTls = (tls: ServerTls) => void;

/** [safety] The listeners that the server has for 'secureConnection' never get the socket of a refused client. */
export function checkClients(server: Server, { checkClient }: ServerTls): RenewTls {
  const listeners = server.listeners('secureConnection') as ((socket: TLSSocket) => void)[];
  const refusalOf = (socket: TLSSocket): string | null => {
    try {
      return checkClient?.(socket.getPeerCertificate(true)) ?? null;
    } catch {
      return 'it cannot be read';
    }
  };
  server.removeAllListeners('secureConnection').on('secureConnection', (socket) => {
    const refusal = refusalOf(socket);
    if (refusal === null) return listeners.forEach((listener) => listener.call(server, socket));
    server.emit(
      'tlsClientError',
      new Error(`client certificate rejected: ${refusal}`),
      socket.on('error', () => undefined),
    );
    socket.destroy();
  });
  return (renewed) => {
    server.setSecureContext(renewed);
    checkClient = renewed.checkClient;
  };
}
