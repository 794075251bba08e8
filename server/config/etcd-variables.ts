/** Finds the variables of etcd that `quorate` would ignore, although it has such a setting. */
import { environmentName, type Given } from './config.js';
import { namesSetIn } from './variables.js';

/** The flags that take the place of one of etcd's. Otherwise it is the flag of the same name. */
const counterparts: Readonly<Record<string, readonly string[]>> = {
  'initial-cluster': ['initial-cluster', 'initial-members', 'join'],
  'initial-cluster-token': [],
  'listen-peer-urls': ['listen-peer-urls', 'servers'],
  'initial-advertise-peer-urls': ['initial-advertise-peer-urls', 'servers'],
  'peer-key-file': ['peer-cert-key-file'],
};

/** A variable does no harm if the command lacks its setting, or if that setting is `given`. */
export function ignoredEtcdVariables(
  environment: Given['environment'],
  flags: readonly string[],
  isGiven: (flag: string) => boolean,
): readonly string[] {
  return namesSetIn(environment).flatMap((name) => {
    const etcds = /^ETCD_(.+)/.exec(name)?.[1]?.toLowerCase().replaceAll('_', '-') ?? '';
    const ours = (Object.hasOwn(counterparts, etcds) ? counterparts[etcds] : undefined) ?? [etcds];
    const [flag = ''] = ours;
    if (!flags.includes(flag) || ours.some(isGiven)) return [];
    return [`only quorate-etcd reads ${name}: use --${flag} or ${environmentName(flag)}`];
  });
}
