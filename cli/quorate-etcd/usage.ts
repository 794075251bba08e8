/** The texts of `--version` and `--help`, in the forms that etcd's users parse. */
import { etcdVersion, version } from '../../server/process/version.js';
import { etcdFlags, type Fate } from './flags.js';

/** Tools search this for `version: X`, so only etcd's is worded that way. */
export const versionText = (): string =>
  `etcd Version: ${etcdVersion}\n` +
  `Quorate ${version} on Node.js ${process.versions.node}, ${process.platform}/${process.arch}\n`;

function describe(fate: Fate): string {
  if (fate.is === 'passed') return `see --${fate.to} in \`quorate serve --help\``;
  return fate.is === 'read' ? fate.how : `${fate.is}: ${fate.why}`;
}

export const helpText = (): string =>
  [
    'Usage:\n\n  etcd [flags]\n  etcd --config-file FILE\n',
    "Runs a Quorate node with etcd's flags, ETCD_ variables or configuration file (docs/quorate-etcd.md).",
    'QUORATE_ variables set the other options of `quorate serve`.\n',
    ...[...etcdFlags].map(([name, { fate }]) => `  --${name}\n    ${describe(fate)}`),
    '',
  ].join('\n');
