/** Reads the arguments of `connect`: options, addresses, or a NATS connection. */
import { isUrl } from '../../common/base/realms.js';
import { badRequest } from '../../common/api/errors.js';
import type { ConnectOptions, TlsOptions } from '../types.js';
import { describe, hasMethods, isClient } from './kinds.js';
import { checkOptions, type OptionKinds, optionsOf } from './options.js';

const CONNECT_OPTIONS: OptionKinds<ConnectOptions> = {
  servers: 'any',
  nats: 'any',
  clusterName: 'string',
  timeoutMs: 'number',
  watchBufferBytes: 'number',
  name: 'string',
  username: 'string',
  userPassword: 'string',
  replica: 'string',
  natsUser: 'string',
  user: 'string',
  password: 'string',
  token: 'string',
  nkey: 'string',
  creds: 'file',
  tls: 'object',
  inboxPrefix: 'string',
  ignoreAnnouncedServers: 'boolean',
  waitForNatsMs: 'number',
  onCall: 'function',
  link: 'internal',
  clock: 'internal',
  random: 'internal',
};

const TLS_OPTIONS: OptionKinds<TlsOptions> = { ca: 'file', cert: 'file', key: 'file' };

/** Turns `connect(options)` and `connect(address or connection, more)` into one checked object of options. */
export function connectOptionsOf(target: unknown, more?: ConnectOptions): ConnectOptions {
  const fromTarget = target === undefined ? {} : targetOf(target);
  const isTargetOptions = fromTarget === undefined;
  if (isTargetOptions && more !== undefined && more !== null)
    throw badRequest('client: connect was given two objects of options; pass all options in one');
  const given = optionsOf('connect', isTargetOptions ? (target as ConnectOptions) : more, CONNECT_OPTIONS);
  const options = isTargetOptions ? given : { ...given, ...fromTarget };
  checkOptions("connect's tls", options.tls, TLS_OPTIONS);
  const { servers, waitForNatsMs = 0 } = options;
  if (waitForNatsMs < 0) throw badRequest(`client: waitForNatsMs is ${waitForNatsMs}; it must be 0 or more`);
  if (servers === undefined || typeof servers === 'string') return options;
  const addresses = addressesOf(servers);
  // Options may have inherited fields, which a copy would lose.
  return Object.create(options, { servers: { value: addresses, enumerable: true } }) as ConnectOptions;
}

/** The option that an address or a connection is short for. Undefined if `target` is itself the options. */
function targetOf(target: unknown): ConnectOptions | undefined {
  if (isAddress(target) || (Array.isArray(target) && target.length > 0)) return { servers: addressesOf(target) };
  if (hasMethods(target, 'publish', 'subscribe')) return { nats: target as ConnectOptions['nats'] };
  const isObject = typeof target === 'object' && target !== null && !Array.isArray(target);
  if (isObject && !hasMethods(target, 'then') && !isClient(target)) return undefined;
  throw badRequest(
    `client: connect was given ${describe(target)}; ` +
      'it takes an address such as nats://127.0.0.1:4222, a list of them, a NATS connection, or options',
  );
}

const isAddress = (given: unknown): given is string | URL => typeof given === 'string' || isUrl(given);

function addressesOf(given: unknown): string | readonly string[] {
  if (typeof given === 'string') return given;
  return [given].flat().map((server) => {
    if (isAddress(server)) return String(server);
    throw badRequest(`client: a server is ${describe(server)}; it must be an address such as nats://127.0.0.1:4222`);
  });
}
