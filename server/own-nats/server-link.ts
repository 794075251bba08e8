/**
 * One client's connection from the node to its NATS server. A server that reloads refuses every client that it has
 * greeted and that has not logged in yet. The node reloads the server by itself, so it repeats such a login for the
 * client.
 */
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { ListenAddress } from '../listening/listen.js';

const CRLF = '\r\n';
const REFUSAL = "-ERR 'Authorization Violation'";
const LOGIN_BYTES_MAX = 16 * 1024;
const RETRIES = 2;

interface ClientSide {
  /** The socket to the client. It is replaced when TLS begins. */
  client(): Socket;
  /** The field by which the greeting tells of the TLS of the client's port, if that has any. */
  readonly tls: 'tls_required' | 'tls_available' | undefined;
  onGreeted(): void;
  onClosed(): void;
}

/** The server tells each client its address, but sees only that of the node. */
const withClientIp = (greeting: string, { remoteAddress = '' }: Socket): string =>
  greeting.replace(/"client_ip":"[^"]*"/, `"client_ip":"${remoteAddress.replace(/^::ffff:(?=\d+\.)|%.*/, '')}"`);

/** [safety] A client sends its password without TLS unless the greeting requires TLS. The server only offers it. */
const withTls = (greeting: string, field: ClientSide['tls']): string =>
  greeting.replace('"tls_available":true', field === undefined ? '"tls_available":false' : `"${field}":true`);

export function linkToServer(address: ListenAddress, requests: Duplex, side: ClientSide) {
  /** All that the client has sent, for as long as its login may have to be repeated. */
  let sent = '';
  let retriesLeft = RETRIES;
  /** The client has received a server's greeting, and must not get a second greeting. */
  let isGreeted = false;
  const record = (chunk: Buffer): void => {
    sent += chunk.toString('latin1');
    // [safety] A message is never published twice.
    if (sent.length > LOGIN_BYTES_MAX || /^H?PUB /m.test(sent)) endRetries();
  };
  const endRetries = (): void => {
    sent = '';
    retriesLeft = 0;
    requests.off('data', record);
  };

  function dial(): Socket {
    const socket = connect({ ...address, noDelay: true });
    let received = '';
    /** What followed the server's greeting. It is held back while it may be a refusal of the login. */
    let answers = '';
    const read = (chunk: Buffer): void => {
      received += chunk.toString('latin1');
      const end = received.indexOf(CRLF) + CRLF.length;
      if (end < CRLF.length) return;
      if (!isGreeted) {
        isGreeted = true;
        const greeting = withTls(received.slice(0, end), side.tls);
        side.client().write(withClientIp(greeting, side.client()), 'latin1');
        side.onGreeted();
      }
      answers = received.slice(end);
      if (`${REFUSAL}${CRLF}`.startsWith(answers)) return;
      endRetries();
      socket.off('data', read);
      if (side.client().writable) socket.pipe(side.client()).write(answers, 'latin1');
      answers = '';
    };
    const closed = (): void => {
      requests.unpipe(socket);
      if (isGreeted && !requests.writableEnded && retriesLeft > 0) {
        retriesLeft--;
        server = dial();
        return;
      }
      if (side.client().writable) side.client().write(answers, 'latin1');
      side.onClosed();
    };
    socket.write(sent, 'latin1');
    socket.on('data', read).on('close', closed);
    socket.on('error', () => socket.destroy());
    requests.pipe(socket);
    return socket;
  }

  requests.on('data', record);
  let server = dial();
  return {
    stopAnswers(): void {
      server.unpipe();
      server.resume();
    },
    destroy(): void {
      endRetries();
      server.destroy();
    },
  };
}
