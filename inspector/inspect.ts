/** `quorate inspect`: the inspector of a running cluster, as a web page on this machine, until Ctrl-C. */
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { createClient, openConnection } from '../client/client.js';
import { Readable } from '../client/listing/readable.js';
import { isError } from '../common/api/errors.js';
import { isLoopback } from '../common/base/hosts.js';
import { examine, withLocalNode } from '../doctor/examine.js';
import { loginOf, notOverridden, shownServers } from '../server/config/client-settings.js';
import {
  collectTexts,
  ConfigError,
  type Given,
  type Options,
  resolveOptions,
  type Values,
} from '../server/config/config.js';
import { anyText, oneOf, pageUrl, path, secretText, shownAs, wholeNumber } from '../server/config/flag-types.js';
import { bare, readPath } from '../server/config/spellings.js';
import { natsAccess } from '../server/options/nats-options.js';
import { clusterOptions, inboxOptions, natsOptions, serveOptions } from '../server/options/node-options.js';
import { readOwnServer } from '../server/own-nats/client-access.js';
import { filesIn } from '../server/own-nats/files.js';
import { realClock } from '../server/system/clock.js';
import { reportCrashes } from '../server/process/crash-report.js';
import { exitCodes } from '../server/errors/exit-codes.js';
import { openLogger } from '../server/log/logger.js';
import { onStop } from '../server/process/process-control.js';
import { isContent } from '../transport/nats/credentials/given-content.js';
import { connectLink } from '../transport/nats/link.js';
import { secretsIn } from '../transport/nats/server-urls.js';
import { ClientAliases } from './client-aliases.js';
import { Examiner } from './examiner.js';
import type { FeedMessage } from './feed.js';
import { KEY_MODES, keyAccess } from './keys/access.js';
import { keyRoutes } from './keys/routes.js';
import { userLink } from './login.js';
import { openRelay } from './relay.js';
import { servePage } from './server.js';

export const inspectOptions = {
  'cluster-name': clusterOptions['cluster-name'],
  servers: clusterOptions.servers,
  'data-dir': { help: 'Connect to the built-in NATS server of the node with this data directory', kind: path },
  host: {
    help: 'Address to serve the page on; without --user, the page needs no token',
    kind: shownAs('host', anyText),
    preset: '127.0.0.1',
  },
  'insecure-listen': serveOptions['insecure-listen'],
  port: { help: 'Port of the page; 0 picks a free port', kind: wholeNumber(0, 65_535), preset: 4280 },
  keys: {
    help: 'What anyone who reaches the page may do with keys (default: on loopback, the printed link can read them)',
    kind: { ...oneOf(...KEY_MODES), alone: 'read' },
  },
  user: { help: 'User to log in as, if authentication is enabled', kind: shownAs('name[:password]', secretText) },
  password: { help: 'Password for --user', kind: secretText },
  stately: {
    help: "Also send the feed to Stately's hosted inspector (default URL: https://stately.ai/inspect)",
    kind: pageUrl,
  },
  ...inboxOptions,
  ...natsOptions,
  'config-file': serveOptions['config-file'],
} satisfies Options;

/** Runs until it is stopped, and returns the exit code. */
export async function inspect(given: Given): Promise<number> {
  const completed = withOwnServer(inspectOptions, given);
  const values = resolveOptions(inspectOptions, completed);
  const onLoopback = isLoopback(values.host);
  if (!onLoopback && !values['insecure-listen']) {
    throw new ConfigError(
      `--host: ${values.host} is not a loopback address, and the page has neither TLS nor a login. Use 127.0.0.1 ` +
        'behind an SSH tunnel or a proxy. On a trusted network, add --insecure-listen',
    );
  }
  if (given.flags['password'] && values.user === undefined) throw new ConfigError('--password needs --user: add it');
  const logger = openLogger('inspect', 'warn', undefined);
  reportCrashes(logger);
  const access = { ...natsAccess(values, values.servers), inbox_prefix: values['inbox-prefix'] };
  const options = { clusterName: values['cluster-name'], ...credentialsIn(values) };
  const dial = () => connectLink(access, realClock);
  const connection = await openConnection(options, dial, { followsAnyHistory: true }).catch((error: unknown) => {
    throw isError(error, 'AuthFailed') ? new ConfigError(`--user: ${(error as Error).message}`) : error;
  });
  const client = createClient(connection);
  const { login } = connection.state;
  const readable = new Readable(client, () => (login?.principal.token ? login.name : undefined));
  // `withOwnServer` returns a new object only if it has found an embedded server.
  const identity = identityOf(values, completed !== given);
  const keys = await keyAccess({ mode: values.keys, onLoopback, hasUser: login !== null, identity }, given.environment);
  const cluster = values['cluster-name'];
  // The page is created below, before anything is broadcast.
  const broadcast = (message: FeedMessage): void => page.broadcast(message);
  const servers = shownServers(values.servers.join(','));
  const examineNow = async () =>
    withLocalNode(
      await examine(connection.state.link, { cluster, servers, token: login?.principal.token }),
      values['data-dir'],
    );
  const examiner = new Examiner(examineNow, realClock, broadcast);
  const link = userLink(connection.state, values['nats-user']);
  const aliases = new ClientAliases();
  const page = await servePage({
    host: values.host,
    port: values.port,
    directory: fileURLToPath(new URL('page', import.meta.url)),
    framed: values.stately === undefined ? [] : [new URL(values.stately).origin],
    access: keys,
    keys: keyRoutes(client, connection, readable, { cluster, caller: link.caller }, keys, examiner, aliases),
  });
  const relay = openRelay(link, cluster, realClock, examiner, aliases, broadcast);
  page.open(relay);
  // Whoever reads the address may send a signal at once.
  const stopped = new Promise<string>((resolve) => onStop('command', resolve));
  const fragment = `#cluster?token=${keys.token}`;
  const address = keys.token === undefined ? page.url : `${page.url}/${fragment}`;
  const purpose = keys.mode === 'off' ? '' : ' to watch it and browse its keys';
  process.stdout.write(`inspecting cluster ${cluster}: open ${address}${purpose}\n`);
  if (values.stately !== undefined) {
    const query = new URLSearchParams({ inspector: values.stately });
    const link = `${page.url}/stately.html?${query.toString()}${keys.hasUser ? fragment : ''}`;
    process.stdout.write(`in the Stately inspector: open ${link}\n`);
  }
  await stopped;
  relay.close();
  await page.close();
  await client.close();
  return exitCodes.stopped;
}

/** Identifies the cluster and login. An embedded NATS server may change its port, so its data directory is used. */
function identityOf(values: Values<typeof inspectOptions>, isOwnServer: boolean): object {
  return {
    cluster: values['cluster-name'],
    servers: isOwnServer ? resolve(values['data-dir'] ?? '') : values.servers,
    login: credentialsIn(values),
    nats: [values['nats-user'], values['nats-token'], secretsIn(values.servers)],
    files: [values['nats-nkey'], values['nats-creds'], values.cert].map((file) =>
      !file || isContent(file) ? file : resolve(file),
    ),
  };
}

function credentialsIn({ user = '', password = '' }: Values<typeof inspectOptions>) {
  if (user === '') return {};
  const login = loginOf({ user, password });
  if (login.name !== '' && login.password) return { username: login.name, userPassword: login.password };
  throw new ConfigError('--user: missing name or password. Use NAME:PASSWORD, or set QUORATE_PASSWORD or --password');
}

/**
 * `quorate inspect --data-dir`: finds the flags that connect to a node's embedded NATS server.
 * Adds the connection settings from the data directory, except those that the user has given.
 */
function withOwnServer(options: Options, given: Given): Given {
  const texts = [...collectTexts(options, given)].map(([flag, { text }]) => [flag, text] as const);
  const settings = new Map(texts.filter(([, text]) => bare(text) !== ''));
  const text = settings.get('data-dir');
  if (text === undefined) return given;
  const directory = readPath(text);
  // A node's environment or configuration file sets --data-dir even if the node uses external NATS servers.
  const isInherited = given.flags['data-dir'] === undefined;
  if (isInherited && (settings.has('servers') || !existsSync(filesIn(directory).client))) return given;
  const saved = readOwnServer(directory, settings, (message) => new ConfigError(message));
  return { ...given, flags: { ...given.flags, ...Object.fromEntries(notOverridden(saved, settings)) } };
}
