/** Connects to NATS, for nodes and clients alike. */
import { connect, type ConnectionOptions as NatsOptions, Events, type NatsConnection } from 'nats';
import { Dialler } from './dialler.js';
import { poolOf, type ServerPool } from './server-pool.js';
import { isAddress, withoutSecrets } from './server-urls.js';
import { type AccessNames, accessOptions, type ConnectionOptions, wrongAccess } from './credentials.js';
import { requestRefusalReason } from './handshake.js';
import { isTimeout, classifyDialError } from './errors.js';
import { LinkError } from '../ports/link.js';

const DIAL_TIMEOUT_MS = 2_000;

/**
 * Connects once, or throws a LinkError that names the servers, the reason and never a secret. Reconnects for ever after
 * that.
 */
export async function connectNats(options: ConnectionOptions, name: string): Promise<NatsConnection> {
  for (let retries = options.refusal_retries ?? 0; ; retries--) {
    try {
      return await connectOnce(options, name);
    } catch (error) {
      if (retries <= 0 || !(error instanceof LinkError) || error.reason !== 'refused') throw error;
    }
  }
}

async function connectOnce(options: ConnectionOptions, name: string): Promise<NatsConnection> {
  const wrong = wrongAccess(options, fieldNames);
  if (wrong.length > 0) throw new LinkError('refused', `quorate: ${wrong.join('; ')}`);
  const dialler = new Dialler(poolOf(options.servers));
  try {
    const nats = await connect(dialler.use(natsOptions(options, name)));
    diallers.set(nats, dialler);
    void followServers(nats, dialler.pool);
    return nats;
  } catch (thrown) {
    const error = dialler.certificateError ?? thrown;
    const servers = options.servers.map(withoutSecrets).join(', ');
    const serverError = isTimeout(error) ? await firstServerError(options) : undefined;
    const { reason, why } =
      serverError === undefined
        ? classifyDialError(error, options)
        : { reason: 'disconnected' as const, why: serverError };
    throw new LinkError(reason, `quorate: no NATS server of ${servers} lets ${name} in: ${why}`, { cause: error });
  }
}

const diallers = new WeakMap<NatsConnection, Dialler>();

/** For connections of `connectNats` only. */
export const diallerOf = (nats: NatsConnection): Dialler => diallers.get(nats) as Dialler;

/** The connection's server as `host:port`, by the name under which it was configured or discovered. */
export const serverOf = (nats: NatsConnection | null): string => (nats && diallerOf(nats).server?.name) ?? '';

/** Tells the pool of the other servers that the connection's server announces. */
async function followServers(nats: NatsConnection, pool: ServerPool): Promise<void> {
  const update = (): void => {
    pool.discovered = nats.info?.connect_urls?.filter(isAddress) ?? pool.discovered;
  };
  update();
  for await (const { type } of nats.status()) if (type === Events.Update || type === Events.Reconnect) update();
}

/** The error text of the first server that sends one. */
async function firstServerError(options: ConnectionOptions): Promise<string | undefined> {
  const servers = options.servers.map(withoutSecrets);
  const serverError = await Promise.all(servers.map((server) => requestRefusalReason(server, accessOptions(options))));
  return serverError.find((each) => each !== undefined);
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
    timeout: options.dial_timeout_ms ?? DIAL_TIMEOUT_MS,
    maxReconnectAttempts: -1,
    reconnectTimeWait: 50,
    reconnectJitter: 50,
    reconnectJitterTLS: 100,
    pingInterval: 5_000,
    maxPingOut: 2,
    noAsyncTraces: true,
    ignoreAuthErrorAbort: true,
  };
}
