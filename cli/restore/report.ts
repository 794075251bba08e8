/** Prints what was restored, and the command that starts the node. */
import { limits } from '../../common/limits.js';
import { sizeText } from '../../common/text/amounts.js';
import type { FileAccounts } from '../../store/etcd-file/accounts.js';
import type { Imported } from '../../store/restore/import-state.js';
import type { RestoreTarget } from '../../store/restore/restore-directory.js';
import { commandLine } from '../up/node-process.js';
import type { RestoreValues } from './options.js';
import { listNames } from './source-checks.js';

export interface RestoreReport extends Imported {
  readonly auth: FileAccounts | null;
  readonly source: 'file' | 'archive' | 'directory';
  readonly file_revision: number;
  readonly size_bytes: number;
  readonly warnings: readonly string[];
  /** The lines that say what was taken from an archive or a data directory. */
  readonly origin?: readonly string[];
  /** Set if the revision alone would give other users and roles. */
  readonly to_time_ms?: number | undefined;
}

export const warn = (text: string): void => void process.stderr.write(`warning: ${text}\n`);

/** [safety] Names, never hashes. */
const authLines = (auth: FileAccounts | null): string[] => [
  `  auth      ${auth?.enabled ? 'enabled' : 'disabled: every client that reaches the cluster may read and write'}`,
  `  users     ${listNames(auth?.users.map(({ name }) => name) ?? [])}`,
  `  roles     ${listNames(auth?.roles.map(({ name }) => name) ?? [])}`,
];

export function printReport(
  {
    revision,
    file_revision,
    keys,
    leases,
    detached,
    size_bytes,
    digest,
    auth,
    warnings,
    source,
    origin,
    to_time_ms,
  }: RestoreReport,
  directory: string,
  { name, members, cluster_name }: RestoreTarget,
  values: RestoreValues,
): void {
  const orphans = detached > 0 ? [`keys kept without their lease, which the file lacks: ${detached}`] : [];
  for (const warning of [...warnings, ...orphans]) warn(warning);
  const jumped = revision > file_revision;
  const others = members.filter((each) => each !== name);
  const keyFile = values['peer-key-file'];
  const drawsKey = keyFile === undefined && values['auto-peer-key'];
  const toAdd = drawsKey ? 'peer URLs and --auto-peer-key' : `--servers${keyFile ? '' : ' and --peer-key-file'}`;
  const flags = {
    name,
    'initial-members': members.join(),
    'cluster-name': cluster_name,
    'data-dir': directory,
    ...(values['config-file'] !== undefined && { 'config-file': values['config-file'] }),
    ...(keyFile !== undefined && { 'peer-key-file': keyFile }),
    ...(values['rocksdb-package'] !== undefined && { 'rocksdb-package': values['rocksdb-package'] }),
    // With the default quota a large state would soon refuse puts.
    ...(2 * size_bytes > limits.quota_bytes && { 'quota-backend-bytes': `${Math.ceil(size_bytes / 2 ** 29)}GiB` }),
  };
  const before = `${file_revision} in the ${source}`;
  const target =
    to_time_ms === undefined ? `--to-revision ${file_revision}` : `--to-time ${new Date(to_time_ms).toISOString()}`;
  const same = source === 'archive' ? `with ${target}` : `the same ${source}`;
  const lines = [
    `restored ${name} in ${directory}`,
    ...(origin ?? []),
    `  revision  ${revision}${jumped ? ` (${before}; older revisions count as compacted)` : ''}`,
    ...(jumped ? ['            the first start raises it by the clock, above all earlier fencing tokens'] : []),
    `  keys      ${keys}`,
    `  leases    ${leases}${jumped && leases > 0 ? ' (with new ids)' : ''}`,
    ...authLines(auth),
    `  size      ${sizeText(size_bytes)}`,
    `  state     ${digest}`,
    ...(others.length > 0
      ? [`Restore ${same} for ${others.join(', ')}: the cluster starts once all are running.`]
      : []),
    `Stop the old cluster, then start this node, adding your ${toAdd}:`,
    `  ${commandLine(['quorate', 'serve'], Object.entries(flags))}`,
  ];
  process.stdout.write(`${lines.join('\n')}\n`);
}
