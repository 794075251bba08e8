/** The flags that every command takes, the variables that set them, and etcdctl's flags that have no meaning here. */
import { ALLOW_UNKNOWN, ALLOW_UNKNOWN_HELP } from '../../server/config/variables.js';
import { existsSync } from 'node:fs';
import type { Option } from 'commander';
import { mayBeSecret } from '../../transport/nats/credentials/given-content.js';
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
  readonly allowUnknownVariables: boolean;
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
  readonly ignoreAnnouncedServers: boolean;
  readonly cacert: string;
  readonly cert: string;
  readonly key: string;
}

export const DEFAULT_SERVERS = 'nats://127.0.0.1:4222';

const under = (heading: string, flags: readonly Option[]) => flags.map((flag) => flag.helpGroup(heading));

export const globalFlags = (): readonly Option[] => [
  ...under('Connection flags', [
    nameFlag('--context <name>', '', 'Saved context to take the other settings from'),
    nameFlag('--nats-context <name>', '', 'Take servers and credentials from this context of the nats CLI'),
    fileFlag('--data-dir', 'Connect to the built-in NATS server of the node with this directory'),
    nameFlag('--servers <urls>', DEFAULT_SERVERS, 'NATS servers, comma-separated'),
    nameFlag('--cluster-name <name>', 'quorate', 'Cluster name, which prefixes its NATS subjects'),
    nameFlag('--replica <name>', '', 'Send requests to this replica instead of the members'),
    nameFlag('--members <names>', '', 'Members for endpoint, usage, defrag and snapshot (default: all)'),
    durationFlag('--dial-timeout', '2s', 'How long to wait for a connection'),
    durationFlag('--command-timeout', '5s', 'How long to wait for a reply once connected'),
  ]),
  ...under('Output flags', [
    choiceFlag('-w, --write-out', 'simple', 'Output format', formats),
    boolFlag('--hex', false, 'Print keys and values in hexadecimal'),
    boolFlag('--debug', false, 'Print the global settings to stderr'),
    boolFlag(`--${ALLOW_UNKNOWN}`, false, ALLOW_UNKNOWN_HELP),
  ]),
  ...under('Login flags', [
    secretFlag('--user <name[:password]>', 'User to log in as; prompts for a missing password'),
    secretFlag('--password <password>', 'Password for --user, whose name may then contain a colon'),
    nameFlag('--as-nats-user <name>', '', 'Act as this user without a password, if NATS permits it'),
    secretFlag('--auth-jwt-token <jwt>', 'Authenticate with this JWT instead of logging in'),
  ]),
  ...under('NATS flags', [
    nameFlag('--nats-user <name>', '', 'NATS user name'),
    secretFlag('--nats-password <password>', 'NATS password'),
    secretFlag('--nats-token <token>', 'NATS token'),
    fileFlag('--nats-nkey', 'NATS nkey seed file'),
    fileFlag('--nats-creds', 'NATS credentials file'),
    nameFlag('--inbox-prefix <prefix>', '', 'Prefix of reply subjects (default: _INBOX)'),
    boolFlag('--ignore-announced-servers', false, 'Use only --servers, and none that they announce'),
    fileFlag('--cacert', 'CA file for verifying NATS servers'),
    fileFlag('--cert', 'Client certificate for NATS'),
    fileFlag('--key', 'Private key for --cert'),
  ]),
];

export const formats = ['simple', 'json', 'fields', 'table', 'protobuf'] as const;

const outputFlags: ReadonlySet<string> = new Set(['context', 'write-out', 'hex', 'debug', ALLOW_UNKNOWN]);

/** The flags that a context can hold: connection settings and timeouts. */
export const contextFlags = (): readonly string[] =>
  globalFlags()
    .map((flag) => flag.name())
    .filter((name) => !outputFlags.has(name));

const secretFlags: ReadonlySet<string> = new Set(['password', 'auth-jwt-token', 'nats-password', 'nats-token']);

const pathOrContentFlags: ReadonlySet<string> = new Set(['nats-nkey', 'nats-creds', 'cacert', 'cert', 'key']);

/** A setting's value without its secrets. */
export function shownSetting(flag: string, text: string): string {
  if (flag === 'servers') return shownServers(text);
  if (flag === 'user') return text.replace(/:.*/s, ':***');
  if (pathOrContentFlags.has(flag) && mayBeSecret(text) && !existsSync(text)) return '***';
  return secretFlags.has(flag) && text !== '' ? '***' : text;
}

export const variableOf = (flag: string): string => `QUORATECTL_${flag.toUpperCase().replaceAll('-', '_')}`;

/** The variables that quoratectl reads. The last three have no flag. */
export const globalVariables = (): readonly string[] =>
  [...globalFlags().map((flag) => flag.name()), 'watch-key', 'watch-range-end', 'completion-timeout'].map(variableOf);

const tls = 'use a tls:// address in --servers, or --cacert, --cert and --key';
const pings = 'the connection to NATS has its own pings; remove the flag';
const sizes = "the members' --max-request-bytes sets the limit; remove the flag";
const tlsThere = 'use a tls:// address in --dest-servers, or --dest-cacert, --dest-cert and --dest-key';

/** What to use instead of a flag of etcdctl's. */
export const refusedFlags: ReadonlyMap<string, string> = new Map([
  ['endpoints', 'name the NATS servers with --servers, and choose members by name with --members'],
  ['discovery-srv', 'name the NATS servers with --servers'],
  ['discovery-srv-name', 'name the NATS servers with --servers'],
  ['insecure-discovery', 'name the NATS servers with --servers'],
  ['insecure-transport', tls],
  ['insecure-skip-tls-verify', 'pass the CA that signed the certificate with --cacert'],
  ['keepalive-time', pings],
  ['keepalive-timeout', pings],
  ['max-request-bytes', sizes],
  ['max-recv-bytes', sizes],
  ['dest-insecure-transport', tlsThere],
  ['auto-defrag', 'the store reclaims space automatically; remove the flag'],
]);

/** Shorthands of refused flags. */
export const refusedShorthands: ReadonlyMap<string, string> = new Map([['d', 'discovery-srv']]);
