/** Environment variables that look like settings, but set nothing. */
import type { Logger } from '../../actors/shared/ports.js';
import { environmentName } from '../config/config.js';

/** A variable that has our prefix and sets nothing is probably a typo. */
export function warnOfVariables(
  environment: Readonly<Record<string, string | undefined>>,
  flags: readonly string[],
  logger: Logger,
): void {
  // The context is quoratectl's.
  const known = new Set(['context', ...flags].map(environmentName));
  const unknown = Object.keys(environment).filter((name) => name.startsWith('QUORATE_') && !known.has(name));
  if (unknown.length > 0) logger.warn('ignoring unknown environment variables', { variables: unknown });
  const etcds = Object.keys(environment).filter((name) => isEtcdSetting(name) && environment[name] !== '');
  if (etcds.length === 0) return;
  logger.warn("ignoring etcd's environment variables", {
    variables: etcds,
    do: etcds.flatMap((name) => adviceFor(name, flags)),
  });
}

/** Leaves out the variables that Kubernetes sets for a service named etcd, and those of `lock` and `watch`. */
export const isEtcdSetting = (name: string): boolean =>
  /^ETCD_(?!(\w+_)?(SERVICE_(HOST|PORT)|PORT(_|$))|LOCK_|WATCH_(KEY|VALUE|REVISION|EVENT_TYPE)$)/.test(name);

/** Null: our flag of that name means something else. */
const counterparts: Readonly<Record<string, string | null>> = {
  'initial-cluster': 'initial-members',
  'initial-cluster-token': 'cluster-name',
  'listen-peer-urls': 'servers',
  'peer-key-file': null,
  'config-file': null,
};

function adviceFor(variable: string, flags: readonly string[]): readonly string[] {
  const etcds = variable.slice('ETCD_'.length).toLowerCase().replaceAll('_', '-');
  const { [etcds]: ours = etcds } = counterparts;
  if (ours === null || !flags.includes(ours)) return [];
  const note = ours === 'initial-members' ? ' (names only); without it, a new node creates a one-node cluster' : '';
  return [`instead of ${variable}, use --${ours} or ${environmentName(ours)}${note}`];
}
