/** Checks the arguments of `quorate init` against each other, and generates the cluster's secrets. */
import { basename, resolve } from 'node:path';
import { ROOT } from '../../common/auth/accounts.js';
import { isLoopback, isUnspecified } from '../../common/base/hosts.js';
import { collectTexts, ConfigError, type Given, resolveOptions, type Values } from '../../server/config/config.js';
import { hostAndPort, isRoutable } from '../../server/options/own-nats-options.js';
import { listenAddressOf } from '../../server/listening/listen.js';
import { secretsIn } from '../../transport/nats/server-urls.js';
import { defaultSpace } from './limits.js';
import { checkAppNames, type ClientLogin, type Login, newClient, newLogin, newPeerKey, NODE } from './logins.js';
import {
  type AppAccounts,
  appOptions,
  ARCHIVE_OFF,
  LOCAL_ETCD_URL,
  perNodeOptions,
  planOptions,
  ports,
} from './options.js';

/** The values of flags as text, by flag name. */
export type Flags = Readonly<Record<string, string>>;

/** The given values of `perNodeOptions`, with this name in place of `{name}`. */
export type FlagsFor = (name: string) => Flags;

export type PeerUrls = ReadonlyMap<string, readonly string[]>;

/** The facts that a new cluster and an existing one have in common. */
export interface Cluster {
  readonly folder: string;
  readonly name: string;
  /** The prefix of the files for NATS, which lie beside other clusters' files on the servers. */
  readonly filePrefix: string;
  /** How nodes and clients log in to NATS: with generated passwords, with `nsc` files, or at the nodes' own servers. */
  readonly nats: 'passwords' | 'operator' | 'own';
  /** The NATS servers for clients. Empty if the nodes run their own, and have no certificate for a client port. */
  readonly servers: readonly string[];
  /** The endpoint for clients if there are no `servers`. */
  readonly etcdEndpoint: string;
  readonly members: readonly string[];
  /** Empty with `--initial-members`. */
  readonly peerUrls: PeerUrls;
  readonly peerKey: string;
}

export interface Plan extends Cluster {
  readonly context: string;
  readonly node: Login;
  readonly admin: ClientLogin;
  readonly apps: readonly ClientLogin[];
  readonly appAccounts: AppAccounts | undefined;
  /** How much each application may store. Without applications there is no limit, unless a flag gives one. */
  readonly space_bytes: number | undefined;
  /** How long the nodes keep their archive, if they have one. */
  readonly archive: string | undefined;
  readonly flagsFor: FlagsFor;
}

type PlanValues = Values<typeof planOptions>;

/** Member names become part of file names and of the systemd unit's name, whose lengths are limited. */
const NAME_LENGTH_MAX = 200;

export function makePlan(given: Given, folder: string): Plan {
  const values = resolveOptions({ ...planOptions, ...appOptions }, given);
  const { 'cluster-name': name, apps = [], 'initial-cluster': peerUrls = new Map() } = values;
  const flagsFor = perNodeFlags(given);
  const shared = flagsFor('');
  const members = membersOf(values);
  const nats = natsOf(values);
  checkAppNames('apps', apps);
  checkTlsFlags(shared, nats);
  return {
    folder,
    context: contextNameOf(folder),
    name,
    filePrefix: name,
    members,
    nats,
    servers: values.servers ?? ('cert-file' in shared ? ownServers(peerUrls) : []),
    etcdEndpoint: shared['listen-client-urls'] ?? LOCAL_ETCD_URL,
    peerUrls,
    peerKey: newPeerKey(),
    node: newLogin(name, NODE),
    admin: newClient(name, ROOT),
    apps: apps.map((app) => newClient(name, app)),
    appAccounts: values['app-account'],
    space_bytes: values['app-space'] ?? (apps.length > 0 ? defaultSpace(apps.length) : undefined),
    archive: values.archive === ARCHIVE_OFF ? undefined : values.archive,
    flagsFor,
  };
}

export function perNodeFlags(given: Given): FlagsFor {
  const texts = [...collectTexts(perNodeOptions, given)].filter(([, { text }]) => text !== '');
  return (name) => Object.fromEntries(texts.map(([flag, { text }]) => [flag, text.replaceAll('{name}', name)]));
}

export function contextNameOf(folder: string): string {
  const name = basename(resolve(folder));
  return /^\w[\w.-]{0,99}$/.test(name) ? name : 'quorate';
}

export const hostOf = ([url = '']: readonly string[]): string => listenAddressOf(url).host;

/** Where clients reach the nodes' own NATS servers. */
export const ownServers = (peerUrls: PeerUrls): readonly string[] =>
  [...peerUrls.values()].map((urls) => `tls://${hostAndPort({ host: hostOf(urls), port: ports.nats })}`);

/** The value of `initial-cluster`. */
export const peerList = (peerUrls: PeerUrls): string =>
  [...peerUrls].flatMap(([member, urls]) => urls.map((url) => `${member}=${url}`)).join();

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
  members.forEach(checkMemberName);
  return members;
}

export function checkMemberName(name: string): void {
  if (name.length <= NAME_LENGTH_MAX) return;
  throw new ConfigError(`the name ${name} is too long for a systemd unit: use up to ${NAME_LENGTH_MAX} characters`);
}

export function requireNoSecrets(servers: readonly string[]): void {
  if (secretsIn(servers) === undefined) return;
  throw new ConfigError('--servers: remove the credentials from the addresses, because Quorate gets its own users');
}

function natsOf({ servers, operator, 'initial-cluster': listed }: PlanValues): Plan['nats'] {
  if (servers !== undefined) {
    requireNoSecrets(servers);
    return operator ? 'operator' : 'passwords';
  }
  if (listed === undefined || operator) {
    throw new ConfigError('--servers is required: list your NATS servers, such as nats://a:4222,nats://b:4222');
  }
  requireOwnMachines('initial-cluster', listed);
  return 'own';
}

/** Each member needs its own machine, because all nodes get the same ports for clients and metrics. */
export function requireOwnMachines(flag: string, listed: PeerUrls): void {
  const owners = new Map<string, string>();
  for (const [name, [url = '']] of listed) {
    if (!isRoutable(url) || isUnspecified(listenAddressOf(url).host)) {
      throw new ConfigError(`--${flag}: members cannot connect to ${url}: use a URL such as https://a:2380`);
    }
    const { host } = listenAddressOf(url);
    if (owners.has(host)) {
      throw new ConfigError(
        `--${flag}: ${owners.get(host)} and ${name} are both on ${host}: give each member its own machine. ` +
          'For a cluster on one machine, use quorate up',
      );
    }
    owners.set(host, name);
  }
  const local = owners.keys().find(isLoopback);
  if (local === undefined || owners.keys().every(isLoopback)) return;
  throw new ConfigError(
    `--${flag}: the other machines cannot reach ${owners.get(local)} at ${local}: use the address of its machine`,
  );
}

/** A node would reject these flags too, but its advice would name flags that `quorate init` does not have. */
function checkTlsFlags(flags: Flags, nats: Cluster['nats']): void {
  const isOwn = nats === 'own';
  const wrong = Object.keys(flags).find((flag) => (isOwn ? ['cert', 'key'].includes(flag) : flag.startsWith('peer-')));
  if (wrong === undefined) return;
  throw new ConfigError(
    isOwn
      ? `--${wrong} is for NATS servers that you run: add --servers, or use --cert-file and --key-file`
      : `--${wrong} is for nodes with their own NATS servers: remove it, or use --initial-cluster without --servers`,
  );
}
