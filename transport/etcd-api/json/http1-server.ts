/** Serves the HTTP routes over HTTP/1.1, on sockets that were accepted elsewhere. */
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import type { Connection } from '../connections.js';
import { FIRST_BYTES_MS } from '../protocol-detection.js';
import { answeringHalfClosed } from './half-close.js';
import type { HttpRoutes } from './http-types.js';

export interface Http1Server {
  serve(socket: Socket, connection: Connection): void;
  /** Connections end once their open requests are answered. */
  close(): void;
  destroy(): void;
}

/** As in etcd, neither a long stream of requests nor an idle connection times out. */
const TIMEOUTS = { requestTimeout: 0, keepAliveTimeout: 0, headersTimeout: FIRST_BYTES_MS };

export function createHttp1Server(routes: HttpRoutes): Http1Server {
  const connections = new WeakMap<Socket, Connection>();
  let closing = false;
  const server = createServer(TIMEOUTS, (request, response) => {
    const { socket } = request;
    response.once('finish', () => closing && socket.destroySoon());
    routes(request, response, connections.get(socket) as Connection);
  });
  answeringHalfClosed(server);
  // Only from this event on does Node.js track connections, to time them out and to close them.
  server.emit('listening');
  return {
    serve: (socket, connection) => {
      connections.set(socket, connection);
      server.emit('connection', socket);
    },
    close: () => {
      closing = true;
      server.close();
    },
    destroy: () => server.closeAllConnections(),
  };
}
