/** Bundlers for browsers take this file for ../link.ts, which needs TCP sockets: see `browser` in package.json. */
import { badRequest } from '../../../common/api/errors.js';

export function connectLink(): Promise<never> {
  const how = "connect({ nats: await wsconnect({ servers: 'wss://…' }) }), with wsconnect of @nats-io/nats-core";
  return Promise.reject(badRequest(`client: a browser cannot dial NATS; pass a websocket connection: ${how}`));
}
