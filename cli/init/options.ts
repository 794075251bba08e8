/** The flags of `quorate init`. Most are flags of `quorate serve`, and go into the file of each node. */
import type { Options, Values } from '../../server/config/config.js';
import { type Kind, listOf, memberName, size, textSuchAs, token, yesOrNo } from '../../server/config/flag-types.js';
import { bare } from '../../server/config/spellings.js';
import { serveOptions } from '../../server/options/node-options.js';

/** As in the systemd unit, which lets a node write nowhere else. */
export const directories = { config: '/etc/quorate', data: '/var/lib/quorate', backups: '/var/backups/quorate' };

/** Every node uses these ports, unless a flag gives it another address. */
export const ports = { etcd: 2379, metrics: 2381, nats: 4222 };
export const LOCAL_ETCD_URL = `http://127.0.0.1:${ports.etcd}`;

/** The flags that name a TLS file, and the name of the node's copy. */
export const tlsFileNames = {
  cacert: 'nats-ca.crt',
  cert: 'nats-client.crt',
  key: 'nats-client.key',
  'cert-file': 'server.crt',
  'key-file': 'server.key',
  'trusted-ca-file': 'client-ca.crt',
  'peer-cert-file': 'peer-tls.crt',
  'peer-cert-key-file': 'peer-tls.key',
  'peer-trusted-ca-file': 'peer-ca.crt',
} as const;
export type TlsFlag = keyof typeof tlsFileNames;
export const TLS_FLAGS = Object.keys(tlsFileNames) as readonly TlsFlag[];

const names = listOf(token(32), 256);

const withHelp = <Flag extends keyof typeof serveOptions>(flag: Flag, help: string) => ({
  help,
  kind: serveOptions[flag].kind as (typeof serveOptions)[Flag]['kind'],
});

export const ARCHIVE_OFF = 'off';

/** The value stays a text, because it goes into the nodes' files. */
const archiveTime: Kind<string> = {
  ...serveOptions.archive.kind,
  takes: `${serveOptions.archive.kind.takes}, or ${ARCHIVE_OFF}`,
  read: (text) => {
    if (bare(text).toLowerCase() === ARCHIVE_OFF) return ARCHIVE_OFF;
    return serveOptions.archive.kind.read(text) === undefined ? undefined : bare(text);
  },
};

/** These describe the whole cluster. */
export const planOptions = {
  'initial-members': withHelp('initial-members', 'Names of the members, for NATS servers that you run'),
  servers: withHelp('servers', 'Your NATS servers, comma-separated; also changes those of an existing folder'),
  'initial-cluster': withHelp('initial-cluster', 'Members and their peer URLs, for nodes with their own NATS servers'),
  'cluster-name': serveOptions['cluster-name'],
  apps: { help: 'Applications that each get a user, and the keys below /NAME/', kind: names },
  archive: {
    help: `Keep every change in ${directories.backups} this long, or off; also changes an existing folder`,
    kind: archiveTime,
  },
  operator: { help: 'NATS runs in operator mode: print nsc commands for its users', kind: yesOrNo, preset: false },
} satisfies Options;

/** In the values of these flags, `{name}` is replaced by a member's name. */
export const perNodeOptions = {
  'listen-client-urls': withHelp('listen-client-urls', 'Where to serve the etcd API; {name} is the name of a member'),
  'advertise-client-urls': serveOptions['advertise-client-urls'],
  'insecure-listen': { help: serveOptions['insecure-listen'].help, kind: yesOrNo },
  'listen-metrics-urls': withHelp('listen-metrics-urls', 'Where to serve /metrics (default: http://127.0.0.1:2381)'),
  'auto-compaction-retention': withHelp('auto-compaction-retention', 'History to keep; 0 keeps all (default: 1h)'),
  cacert: serveOptions.cacert,
  cert: withHelp('cert', 'Client certificate for NATS; {name} is a member, an application, or admin'),
  key: serveOptions.key,
  'cert-file': withHelp('cert-file', 'Server certificate for clients; {name} is the name of a member'),
  'key-file': serveOptions['key-file'],
  'trusted-ca-file': serveOptions['trusted-ca-file'],
  'peer-cert-file': serveOptions['peer-cert-file'],
  'peer-cert-key-file': serveOptions['peer-cert-key-file'],
  'peer-trusted-ca-file': serveOptions['peer-trusted-ca-file'],
} satisfies Options;

/** The NATS account of each application. */
export type AppAccounts = ReadonlyMap<string, string>;

const appAccounts: Kind<AppAccounts> = {
  placeholder: 'app=account',
  takes: 'applications with their NATS accounts, such as orders=shop,billing=finance',
  read: (text) => {
    const accounts = new Map<string, string>();
    for (const pair of text.split(',')) {
      const [, app, account] = /^\s*([\w-]+)=([\w-]+)\s*$/.exec(pair) ?? [];
      if (app === undefined || account === undefined || accounts.has(app)) return undefined;
      accounts.set(app, account);
    }
    return accounts;
  },
};

/** These flags work for both a new and an existing folder. */
export const appOptions = {
  'app-account': { help: 'Let applications use the cluster from their own NATS accounts', kind: appAccounts },
  'app-space': {
    help: 'How much each application may store (default: 500MiB for up to two, less for more)',
    kind: size(2 ** 20, 2 ** 50),
  },
} satisfies Options;

export interface NewMember {
  readonly name: string;
  readonly peerUrl?: string | undefined;
}

const newMember: Kind<NewMember> = {
  placeholder: 'name[=url]',
  takes: 'one name such as n4, or n4=https://d:2380 for a node with its own NATS server',
  read: (text) => {
    const name = memberName.read(text);
    if (name !== undefined) return { name };
    const [first, second] = serveOptions['initial-cluster'].kind.read(text) ?? [];
    return first?.[1].length === 1 && second === undefined ? { name: first[0], peerUrl: first[1][0] } : undefined;
  },
};

/** These flags need an existing folder. */
export const changeOptions = {
  'add-app': { help: 'Add applications', kind: names },
  'remove-app': { help: 'Remove the logins of applications, but not their keys', kind: names },
  'add-member': { help: 'Add a member, with the settings of the others', kind: newMember },
  'remove-member': { help: 'Remove a member', kind: memberName },
  'new-password': { help: 'Generate new passwords for applications, for root, or for node (all nodes)', kind: names },
  'drop-old-password': { help: 'Revoke the earlier passwords of applications, or of root', kind: names },
  'new-peer-key': { help: 'Generate a new peer key, for which all nodes must stop', kind: yesOrNo },
  'drop-old-ca': { help: 'Trust only the given CA files, instead of adding them to the earlier ones', kind: yesOrNo },
  check: { help: "Change nothing, but fail if the folder's NATS users could lock anyone out", kind: yesOrNo },
  setup: { help: "Give the running cluster the folder's users; setup.sh runs this", kind: yesOrNo },
} satisfies Options;

export const checkOptions = {
  'skip-check': { help: 'Go on despite an outdated folder, or a new login or certificate that fails', kind: yesOrNo },
  'install-step': { help: "Read a node's file for install.sh, which runs this", kind: textSuchAs('step', 'a step') },
} satisfies Options;

export type ChangeValues = Values<
  typeof changeOptions & typeof appOptions & Pick<typeof planOptions, 'servers' | 'archive'>
> & {
  readonly skipsCheck: boolean;
};

export const initOptions = {
  ...planOptions,
  ...perNodeOptions,
  ...appOptions,
  ...changeOptions,
  ...checkOptions,
} satisfies Options;
