/** The check of clients' certificates that follows a TLS handshake. */
import assert from 'node:assert/strict';
import { Socket } from 'node:net';
import { test } from 'node:test';
import { createServer, TLSSocket } from 'node:tls';
import { checkClients, type ClientCheck } from '../../../transport/http2/tls-server.js';

/** What becomes of a client that has completed its handshake. */
function outcomeOf(checkClient: ClientCheck): readonly string[] {
  const outcome: string[] = [];
  const server = createServer({}, () => outcome.push('served'));
  server.on('tlsClientError', ({ message }) => outcome.push(message));
  checkClients(server, { checkClient });
  const socket = new TLSSocket(new Socket());
  server.emit('secureConnection', socket);
  if (socket.destroyed) outcome.push('closed');
  socket.destroy();
  return outcome;
}

test("[safety] the server's listeners never get a client that is refused, or that cannot be checked", () => {
  const checks = [() => null, () => 'it is revoked', () => assert.fail('unreadable')];
  assert.deepEqual(checks.map(outcomeOf), [
    ['served'],
    ['client certificate rejected: it is revoked', 'closed'],
    ['client certificate rejected: it cannot be read', 'closed'],
  ]);
});
