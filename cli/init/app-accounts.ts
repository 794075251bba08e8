/**
 * The exports and imports with which an application uses the cluster from a NATS account of its own.
 *
 * [safety] Quorate sets no permissions for that account's users, so only the exports restrict them. An export of
 * `CLUSTER.>` would let them forge the event feed, so the groups of requests are exported one by one.
 */
import { ConfigError } from '../../server/config/config.js';
import { natsString } from '../../server/nats-server/config.js';
import { beatSubject, eventSubject, OPERATIONS, replicasSubject, leaderlessSubject } from '../../transport/subjects.js';
import type { File } from './folder/writing.js';
import { FIND_MEMBERS, IMPORTED_REPLIES, usersPath } from './nats-users.js';
import type { AppAccounts } from './options.js';
import type { Cluster } from './plan.js';
import { inFolder, type Step } from './steps.js';
import { warn } from './warnings.js';

export const importsPath = ({ filePrefix }: Cluster, app: string): string => `${filePrefix}-imports-${app}.conf`;

/** The comment at the end of an export's line is the only record of its application. */
const EXPORT_LINE = /^[ \t]*\{.*accounts: \["([^"]+)"\] \} # for ([\w-]+)\r?\n/gm;
const EXPORTS_START = /^[ \t]*["']?exports["']?\s*[:=]?\s*\[(\r?\n)?/m;
const USERS_START = /^(?=[ \t]*["']?users\b)/m;

const END_OF_NODES_LIST = `${natsString(FIND_MEMBERS)}, ${natsString('_INBOX.>')}`;

export const accountsIn = (users: string): AppAccounts =>
  new Map([...users.matchAll(EXPORT_LINE)].map(([, account = '', app = '']) => [app, account]));

export function checkAccounts(cluster: Cluster, apps: readonly string[], accounts: AppAccounts): void {
  const invalid = (text: string) => new ConfigError(`--app-account: ${text}`);
  if (cluster.nats !== 'passwords') {
    const advice =
      cluster.nats === 'own'
        ? "the nodes' own NATS servers have no other accounts"
        : 'with --operator, follow "Imports in operator mode" in docs/reference/access.md instead';
    throw invalid(advice);
  }
  const owners = new Map([[cluster.name, 'the cluster']]);
  for (const [app, account] of accounts) {
    if (!apps.includes(app)) throw invalid(`there is no application ${app}: add it with --apps or --add-app`);
    const owner = owners.get(account);
    if (owner !== undefined) {
      throw invalid(`${app} could read the messages of ${owner} in the account ${account}: give each its own account`);
    }
    owners.set(account, app);
  }
}

function sharedWith(cluster: string, app: string): readonly (readonly ['service' | 'stream', string])[] {
  const groups = new Set([...OPERATIONS.map((name) => name.split('.')[0]), 'batch', 'watch', 'member', 'replica']);
  const requests = [
    ...[...groups].map((group) => `${cluster}.${group}.>`),
    `${cluster}.batch`,
    leaderlessSubject(cluster),
    replicasSubject(cluster),
    FIND_MEMBERS,
  ];
  const feed = [eventSubject(cluster, ['%', app, '>']), beatSubject(cluster)];
  return [
    ...requests.map((subject) => ['service', subject] as const),
    ...feed.map((subject) => ['stream', subject] as const),
  ];
}

export const withoutExports = (users: string, app: string): string =>
  users.replace(EXPORT_LINE, (line, _account, owner) => (owner === app ? '' : line));

/** The text of the users' file, with the exports of these applications in place of their earlier exports. */
export function withExports(users: string, cluster: Cluster, accounts: AppAccounts): string {
  const lines = [...accounts].flatMap(([app, account]) =>
    sharedWith(cluster.name, app).map(([kind, subject]) => {
      const responses = kind === 'service' ? ' response_type: stream,' : '';
      return `    { ${kind}: ${natsString(subject)},${responses} accounts: [${natsString(account)}] } # for ${app}\n`;
    }),
  );
  let text = accounts.keys().reduce(withoutExports, users);
  if (!EXPORTS_START.test(text)) text = text.replace(USERS_START, '  exports: [\n  ]\n');
  if (!EXPORTS_START.test(text))
    throw new ConfigError(`${usersPath(cluster)} has no line that begins with "users": correct it`);
  text = text.replace(EXPORTS_START, (start) => `${start.trimEnd()}\n${lines.join('')}`);
  const replies = natsString(IMPORTED_REPLIES);
  if (text.includes(replies)) return text;
  if (!text.includes(END_OF_NODES_LIST)) warn(`let the nodes publish to ${replies} in ${usersPath(cluster)}`);
  return text.replaceAll(END_OF_NODES_LIST, (list) => `${list}, ${replies}`);
}

export function importsFile(cluster: Cluster, app: string): File {
  const lines = sharedWith(cluster.name, app).map(
    ([kind, subject]) => `  { ${kind}: { account: ${natsString(cluster.name)}, subject: ${natsString(subject)} } }\n`,
  );
  const content = `# Include this in the NATS account of ${app}.\nimports: [\n${lines.join('')}]\n`;
  return { path: importsPath(cluster, app), content, mode: 0o644 };
}

export const importStep = (cluster: Cluster, app: string, account: string): Step => [
  `Copy ${inFolder(cluster, importsPath(cluster, app))} beside the configuration of each NATS server.\n` +
    `Add this to the account ${account}:  include "${importsPath(cluster, app)}"\n` +
    'If that account has imports already, copy the entries into its list instead. A second list replaces the first.\n' +
    `${app} can then use its own connection: connect({ nats, clusterName, username, userPassword })`,
];

/** NATS rejects an import that has no export. */
export const removeImportsStep = (cluster: Cluster, app: string, account: string): Step => [
  `On each NATS server, remove the imports of ${importsPath(cluster, app)} from the account ${account}.`,
];
