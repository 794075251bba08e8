/** The flags that every command takes, the variables that set them, and etcdctl's flags that have no meaning here. */
import type { Option } from 'commander';
import { boolFlag, choiceFlag, durationFlag, fileFlag, nameFlag, secretFlag } from './command-line/flags.js';
import { shownServers } from '../../server/config/client-settings.js';

export interface Globals {
  /** The name of the active context; empty: none. */
  readonly context: string;
  readonly dataDir: string;
  readonly servers: string;
  readonly clusterName: string;
  /** Empty: none. */
  readonly replica: string;
  /** Empty: all of them. */
  readonly members: string;
  readonly writeOut: string;
  readonly hex: boolean;
  readonly debug: boolean;
  /** Milliseconds. */
  readonly dialTimeout: number;
  readonly commandTimeout: number;
  /** A user of the cluster, as `name` or `name:password`. */
  readonly user: string;
  readonly password: string;
  readonly asNatsUser: string;
  readonly authJwtToken: string;
  readonly natsUser: string;
  readonly natsPassword: string;
  readonly natsToken: string;
  readonly natsNkey: string;
  readonly natsCreds: string;
  readonly inboxPrefix: string;
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
}

export const DEFAULT_SERVERS = 'nats://127.0.0.1:4222';

export const globalFlags = (): readonly Option[] => [
  nameFlag('--context', '', 'saved context with the settings that no flag or variable gives (see: context save)'),
  nameFlag('--nats-context', '', 'context of the NATS command line, for its servers and credentials'),
  fileFlag('--data-dir', 'data directory of a node with a NATS server of its own, to connect to that server'),
  nameFlag('--servers', DEFAULT_SERVERS, 'NATS servers, separated by commas'),
  nameFlag('--cluster-name', 'quorate', 'name of the cluster: the first token of its subjects'),
  nameFlag('--replica', '', 'replica that gets the requests, by name (default: the members get them)'),
  nameFlag('--members', '', 'members that endpoint and snapshot ask, by name, separated by commas (default: all)'),
  choiceFlag('-w, --write-out', 'simple', 'set the output format (fields, json, protobuf, simple, table)', formats),
  boolFlag('--hex', false, 'print byte strings as hex encoded strings'),
  boolFlag('--debug', false, 'print every global setting to stderr'),
  durationFlag('--dial-timeout', '2s', 'dial timeout for client connections'),
  durationFlag('--command-timeout', '5s', 'timeout for short running command (excluding dial timeout)'),
  secretFlag('--user', 'name[:password] of a user of the cluster; a missing password is asked for'),
  secretFlag('--password', 'password of --user, which is then taken whole as the name'),
  nameFlag('--as-nats-user', '', 'be this user of the cluster without a password, if NATS permits it'),
  secretFlag('--auth-jwt-token', 'JWT that names a user of the cluster, in place of a login'),
  nameFlag('--nats-user', '', 'user name for the NATS servers'),
  secretFlag('--nats-password', 'password for the NATS servers'),
  secretFlag('--nats-token', 'token for the NATS servers'),
  fileFlag('--nats-nkey', 'file with an nkey seed for the NATS servers'),
  fileFlag('--nats-creds', 'NATS credentials file'),
  nameFlag('--inbox-prefix', '', 'subjects on which answers come begin with this (default: _INBOX)'),
  fileFlag('--cacert', 'verify certificates of TLS-enabled NATS servers using this CA bundle'),
  fileFlag('--cert', 'identify secure client using this TLS certificate file'),
  fileFlag('--key', 'identify secure client using this TLS key file'),
];

export const formats = ['simple', 'json', 'fields', 'table', 'protobuf'] as const;

const outputFlags: ReadonlySet<string> = new Set(['context', 'write-out', 'hex', 'debug']);

/** The flags that a context can hold: connection settings and timeouts. */
export const contextFlags = (): readonly string[] =>
  globalFlags()
    .map((flag) => flag.name())
    .filter((name) => !outputFlags.has(name));

const secretFlags: ReadonlySet<string> = new Set(['password', 'auth-jwt-token', 'nats-password', 'nats-token']);

/** A setting's value without its secrets. */
export function shownSetting(flag: string, text: string): string {
  if (flag === 'servers') return shownServers(text);
  if (flag === 'user') return text.replace(/:.*/s, ':***');
  return secretFlags.has(flag) && text !== '' ? '***' : text;
}

export const variableOf = (flag: string): string => `QUORATECTL_${flag.toUpperCase().replaceAll('-', '_')}`;

const tls = 'give a tls:// address in --servers, or --cacert, --cert and --key';
const pings = 'the connection to NATS has its own pings; leave it out';
const sizes = "the members' --max-request-bytes counts; leave it out";
const tlsThere = 'give a tls:// address in --dest-servers, or --dest-cacert, --dest-cert and --dest-key';

/** What to use instead of a flag of etcdctl's. */
export const refusedFlags: ReadonlyMap<string, string> = new Map([
  ['endpoints', 'give the NATS servers with --servers, and choose members by name with --members'],
  ['discovery-srv', 'give the NATS servers with --servers'],
  ['discovery-srv-name', 'give the NATS servers with --servers'],
  ['insecure-discovery', 'give the NATS servers with --servers'],
  ['insecure-transport', tls],
  ['insecure-skip-tls-verify', 'name the authority that signed the certificate with --cacert'],
  ['keepalive-time', pings],
  ['keepalive-timeout', pings],
  ['max-request-bytes', sizes],
  ['max-recv-bytes', sizes],
  ['dest-insecure-transport', tlsThere],
  ['auto-defrag', 'the store gives its room back by itself; leave it out'],
]);

/** Shorthands of refused flags. */
export const refusedShorthands: ReadonlyMap<string, string> = new Map([['d', 'discovery-srv']]);
