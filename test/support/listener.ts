/** A TCP server that a test scripts. */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import type { TestContext } from 'node:test';

/** Listens on a free port of the loopback interface. The server and its sockets close after the test. */
export async function withListener(t: TestContext, accept?: (socket: Socket) => void) {
  const sockets: Socket[] = [];
  const server = createServer((socket) => {
    sockets.push(socket.on('error', () => undefined));
    accept?.(socket);
  });
  const drop = (): void => sockets.forEach((socket) => socket.destroy());
  t.after(() => server.close());
  t.after(drop);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  return { server, port, address: `127.0.0.1:${port}`, drop };
}
