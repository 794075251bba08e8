/** Connects to NATS, for nodes and clients alike. */
import { connect, type ConnectionOptions as NatsOptions, Events, type NatsConnection } from 'nats';
import { Dialler } from './dialler.js';
import { dialledBy } from './dial/hooks.js';
import type { Server, ServerPool, Visit } from './dial/server-pool.js';
import { isAddress } from './server-urls.js';
import { type AccessNames, accessOptions, type ConnectionOptions, wrongAccess } from './credentials.js';
import { LinkError } from '../ports/link.js';
import { LOGIN_TIMEOUT_MS } from '../ports/reconnect-policy.js';

/**
 * Connects once, or throws a LinkError that names the servers, the reason and never a secret. Reconnects for ever after
 * that.
 */
export async function connectNats(options: ConnectionOptions, name: string): Promise<NatsConnection> {
  for (let retries = options.refusal_retries ?? 0; ; retries--) {
    try {
      const nats = await connectOnce(options, name);
      void followServers(nats, diallerOf(nats).pool);
      return nats;
    } catch (error) {
      if (retries <= 0 || !(error instanceof LinkError) || error.reason !== 'refused') throw error;
    }
  }
}

/**
 * Connects, as `nats` did, to a known server that is neither its own nor among the `visited` addresses, and adds the
 * address. Throws a LinkError if none is left. The connection does not reconnect. `only` chooses the server.
 */
export function visitOther(nats: NatsConnection, visited: Set<string>, only?: Server): Promise<NatsConnection> {
  const { options, name, server, closed } = diallerOf(nats);
  return connectOnce(options, `route test of ${name}`, { own: server?.address ?? '', visited, only, signal: closed });
}

async function connectOnce(options: ConnectionOptions, name: string, visit?: Visit): Promise<NatsConnection> {
  const wrong = wrongAccess(options, fieldNames);
  if (wrong.length > 0) throw new LinkError('refused', `quorate: ${wrong.join('; ')}`);
  const given = { ...natsOptions(options, name), reconnect: visit === undefined };
  const dialler = new Dialler(options, name, given.tls, visit);
  const nats = await connect(dialledBy(dialler, given));
  diallers.set(nats, dialler);
  return nats;
}

const diallers = new WeakMap<NatsConnection, Dialler>();

/** For connections of `connectNats` only. */
export const diallerOf = (nats: NatsConnection): Dialler => diallers.get(nats) as Dialler;

/** The connection's server as `host:port`, by the name under which it was configured or discovered. */
export const serverOf = (nats: NatsConnection | null): string => (nats && diallerOf(nats).server?.name) ?? '';

/** Tells the pool of the other servers that the connection's server announces. */
async function followServers(nats: NatsConnection, pool: ServerPool): Promise<void> {
  const update = (): void => {
    const announced = nats.info?.connect_urls?.filter(isAddress);
    if (announced !== undefined) pool.discover(announced);
  };
  update();
  for await (const { type } of nats.status()) if (type === Events.Update || type === Events.Reconnect) update();
}

/** The option names of the client's API. */
const fieldNames: AccessNames = {
  servers: 'servers',
  user: 'user',
  password: 'password',
  token: 'token',
  nkey_seed: 'nkey',
  credentials_file: 'creds',
  ca_file: 'tls.ca',
  cert_file: 'tls.cert',
  key_file: 'tls.key',
  inbox_prefix: 'inboxPrefix',
};

function natsOptions(options: ConnectionOptions, name: string): NatsOptions {
  return {
    ...accessOptions(options),
    name,
    timeout: options.dial_timeout_ms ?? LOGIN_TIMEOUT_MS,
    pingInterval: 5_000,
    maxPingOut: 2,
    noAsyncTraces: true,
  };
}
