/** Finds the environment variables that look like settings of a program, but set nothing. */
import { didYouMean, isSlipOf } from '../../common/base/suggestions.js';
import type { Environment } from './client-settings.js';
import { VARIABLES } from './variable-names.js';

export const ALLOW_UNKNOWN = 'allow-unknown-variables';
export const ALLOW_UNKNOWN_HELP = 'Run although an environment variable looks like a misspelled setting';

/** The variables of our examples and scripts, and the one with which images name their version. */
const WITHOUT_FLAG = ['QUORATE_APP_FILE', 'QUORATE_SETUP_NATS', 'QUORATE_TEST_SEED', 'QUORATE_VERSION'];

/** Other programs' names for settings of `quoratectl`. Without them, it would go to its default cluster. */
const isEtcdctls = (name: string): boolean => /^QUORATECTL_(ENDPOINTS?|USERNAME)$/i.test(name);

/** Kubernetes sets these for each service, such as `QUORATE_PORT=tcp://10.0.0.1:2379` for one named `quorate`. */
const isOfService = (name: string, text = ''): boolean =>
  /_(SERVICE_(HOST|PORT(_\w+)?)|PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$/.test(name) ||
  (name.endsWith('_PORT') && /^(tcp|udp|sctp):\/\//.test(text));

/** A pod finds its API server by the variables of this service. */
const API_SERVER = 'KUBERNETES_';

export const withoutServices = (environment: Environment): Environment =>
  Object.fromEntries(
    Object.entries(environment).filter(([name, text]) => name.startsWith(API_SERVER) || !isOfService(name, text)),
  );

/** The names of the variables that have a value, except those of Kubernetes. */
export const namesSetIn = (environment: Environment): readonly string[] =>
  Object.entries(withoutServices(environment)).flatMap(([name, text = '']) => (text.trim() === '' ? [] : [name]));

/**
 * Says what is wrong with each variable that nearly sets one of the `flags`, and that none of our programs reads.
 * The program reads the `own` variables. Values are never shown.
 */
export function misspelledVariables(
  environment: Environment,
  flags: readonly string[],
  own: readonly string[],
): readonly string[] {
  return namesSetIn(environment).flatMap((name) => {
    const [, prefix = '', rest = ''] = /^([a-z]+?(?:[_-]?ctl)?)[_.-]+(.+)$/i.exec(name) ?? [];
    const isOurs =
      isSlipOf(prefix, 'quorate') ||
      isSlipOf(prefix.replace(/.?ctl$/i, ''), 'quorate') ||
      isSlipOf(prefix, 'quoratectl');
    if (
      !isOurs ||
      [...own, ...VARIABLES, ...WITHOUT_FLAG].includes(name) ||
      !(isEtcdctls(name) || resemblesOne(rest, flags))
    )
      return [];
    const meant = own.filter((each) => isSlipOf(rest, each.replace(/^[^_]*_/, '')));
    return [`unknown environment variable ${name}${didYouMean(meant[0] ?? name, own)}`];
  });
}

/** People put these before a flag's name. */
const PREFIXES = ['', 'etcd-', 'nats-', 'node-'];

/** A slip of a flag, a flag of several words that goes on, or several words of one flag, as in `CA_FILE`. */
function resemblesOne(name: string, flags: readonly string[]): boolean {
  const words = name.toLowerCase().split(/[_.-]+/);
  const typed = words.join('');
  return flags.some((flag) => {
    const own = flag.split('-');
    const isStart = own.length > 1 && (typed.startsWith(own.join('')) || typed === own.slice(0, -1).join(''));
    const isPart =
      words.length > 1 && words.every((word) => own.includes(word.replace(/s$/, '')) || own.includes(word));
    return PREFIXES.some((prefix) => isSlipOf(name, prefix + flag)) || (isStart && typed !== own[0]) || isPart;
  });
}

/** The whole error, or undefined without `problems`. `allow` is how the user turns the check off. */
export const variablesError = (problems: readonly string[], allow = `add --${ALLOW_UNKNOWN}`): string | undefined =>
  problems.length === 0 ? undefined : `${problems.join('\n')}\nCorrect or unset each such variable, or ${allow}`;
