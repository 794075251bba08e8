/** Checks the arguments of `quorate init` against each other, and generates the cluster's secrets. */
import { randomBytes } from 'node:crypto';
import { basename, resolve } from 'node:path';
import { isUnspecified } from '../../common/base/hosts.js';
import { collectTexts, ConfigError, type Given, resolveOptions, type Values } from '../../server/config/config.js';
import { readPath } from '../../server/config/spellings.js';
import { isRoutable } from '../../server/options/own-nats-options.js';
import { listenAddressOf } from '../../server/process/listen.js';
import { secretsIn } from '../../transport/nats/server-urls.js';
import { perNodeOptions, planOptions } from './options.js';

/** Texts by flag. */
export type Flags = Readonly<Record<string, string>>;

export interface Login {
  readonly name: string;
  /** It begins with the cluster's name, because a NATS server does not start if two of its users have one name. */
  readonly natsUser: string;
  readonly natsPassword: string;
}

/** A client. `password` is that of its user in the cluster. */
export interface ClientLogin extends Login {
  readonly password: string;
  readonly inboxPrefix: string;
}

export interface Plan {
  readonly folder: string;
  readonly context: string;
  readonly cluster: string;
  /** How nodes and clients get into NATS: by generated passwords, by files from `nsc`, or at the nodes' own servers. */
  readonly nats: 'passwords' | 'operator' | 'own';
  readonly servers: readonly string[];
  readonly members: readonly string[];
  /** Empty with `--initial-members`. */
  readonly peerUrls: ReadonlyMap<string, readonly string[]>;
  readonly peerKey: string;
  readonly node: Login;
  readonly admin: ClientLogin;
  readonly apps: readonly ClientLogin[];
  /** The given values of `perNodeOptions`, with this name in place of `{name}`. */
  flagsFor(name: string): Flags;
}

type PlanValues = Values<typeof planOptions>;

const RESERVED_NAMES = ['node', 'admin', 'root'];
/** It leaves room in the names of files and of the systemd unit. */
const NAME_LENGTH_MAX = 200;

export function makePlan(given: Given, folderWord: string): Plan {
  if (folderWord.trim() === '') throw new ConfigError('the name of the folder is empty: use one such as prod');
  const folder = readPath(folderWord);
  const values = resolveOptions(planOptions, given);
  const texts = [...collectTexts(perNodeOptions, given)].filter(([, { text }]) => text !== '');
  const cluster = values['cluster-name'];
  const folderName = basename(resolve(folder));
  return {
    folder,
    context: /^\w[\w.-]{0,99}$/.test(folderName) ? folderName : 'quorate',
    cluster,
    members: membersOf(values),
    nats: natsOf(values),
    servers: values.servers ?? [],
    peerUrls: values['initial-cluster'] ?? new Map(),
    peerKey: randomBytes(32).toString('hex'),
    node: newLogin(cluster, 'node'),
    admin: newClient(cluster, 'admin'),
    apps: appsOf(values).map((name) => newClient(cluster, name)),
    flagsFor: (name) => Object.fromEntries(texts.map(([flag, { text }]) => [flag, text.replaceAll('{name}', name)])),
  };
}

const newPassword = (): string => randomBytes(24).toString('hex');

const newLogin = (cluster: string, name: string): Login => ({
  name,
  natsUser: `${cluster}-${name}`,
  natsPassword: newPassword(),
});

const newClient = (cluster: string, name: string): ClientLogin => ({
  ...newLogin(cluster, name),
  password: newPassword(),
  inboxPrefix: `_INBOX.${cluster}.${name}`,
});

function membersOf({ 'initial-members': names, 'initial-cluster': listed }: PlanValues): readonly string[] {
  if (names !== undefined && listed !== undefined) {
    throw new ConfigError('--initial-cluster and --initial-members both list the members: use only one');
  }
  const members = names ?? [...(listed?.keys() ?? [])];
  if (members.length === 0) {
    throw new ConfigError(
      'name the members: use --initial-members n1,n2,n3 with --servers, or, for nodes with their own NATS servers, ' +
        '--initial-cluster n1=https://a:2380,n2=https://b:2380,n3=https://c:2380',
    );
  }
  const long = members.find((name) => name.length > NAME_LENGTH_MAX);
  if (long === undefined) return members;
  throw new ConfigError(`the name ${long} is too long for a systemd unit: use up to ${NAME_LENGTH_MAX} characters`);
}

function natsOf({ servers, operator, 'initial-cluster': listed }: PlanValues): Plan['nats'] {
  if (servers !== undefined) {
    if (secretsIn(servers) === undefined) return operator ? 'operator' : 'passwords';
    throw new ConfigError('--servers: remove the credentials from the addresses, because Quorate gets its own users');
  }
  if (listed === undefined || operator) {
    throw new ConfigError('--servers is required: list your NATS servers, such as nats://a:4222,nats://b:4222');
  }
  requireOwnMachines(listed);
  return 'own';
}

/** All nodes get the same ports for clients and metrics. */
function requireOwnMachines(listed: Plan['peerUrls']): void {
  const owners = new Map<string, string>();
  for (const [name, [url = '']] of listed) {
    if (!isRoutable(url) || isUnspecified(listenAddressOf(url).host)) {
      throw new ConfigError(`--initial-cluster: members cannot connect to ${url}: use a URL such as https://a:2380`);
    }
    const { host } = listenAddressOf(url);
    if (owners.has(host)) {
      throw new ConfigError(
        `--initial-cluster: ${owners.get(host)} and ${name} are both on ${host}: give each member its own machine. ` +
          'For a cluster on one machine, use quorate up',
      );
    }
    owners.set(host, name);
  }
}

function appsOf({ apps = [] }: PlanValues): readonly string[] {
  const wrong = apps.find((name) => RESERVED_NAMES.includes(name) || name.startsWith('-'));
  if (wrong === undefined) return apps;
  const rule = `a name must not begin with "-", or be one of ${RESERVED_NAMES.join(', ')}`;
  throw new ConfigError(`--apps: invalid name ${JSON.stringify(wrong)}: ${rule}`);
}
