/** Stops a command of `quorate` that would ignore a variable which was meant for it. */
import { collectTexts, ConfigError, environmentName, resolveOptions } from '../server/config/config.js';
import type { Given, Options } from '../server/config/config.js';
import { ignoredEtcdVariables } from '../server/config/etcd-variables.js';
import { yesOrNo } from '../server/config/flag-types.js';
import { ALLOW_UNKNOWN, ALLOW_UNKNOWN_HELP, misspelledVariables, variablesError } from '../server/config/variables.js';

/** Every command has these. They cannot be in a configuration file. */
export const variableOptions = { [ALLOW_UNKNOWN]: { help: ALLOW_UNKNOWN_HELP, kind: yesOrNo } } satisfies Options;

export function allowsUnknown({ flags, environment }: Given): boolean {
  return (
    resolveOptions(variableOptions, { flags: { ...flags, 'config-file': '' }, environment })[ALLOW_UNKNOWN] === true
  );
}

/** `replacesEtcd`: the command may have inherited the variables of an etcd. Throws ConfigError. */
export function checkVariables(options: Options, given: Given, replacesEtcd: boolean): void {
  if (allowsUnknown(given)) {
    // The nodes of `quorate up` inherit the variables.
    process.env[environmentName(ALLOW_UNKNOWN)] = 'true';
    return;
  }
  const flags = Object.keys(options);
  const isGiven = (flag: string): boolean => collectTexts(options, given).has(flag);
  const error = variablesError([
    ...misspelledVariables(given.environment, flags, flags.map(environmentName)),
    ...(replacesEtcd ? ignoredEtcdVariables(given.environment, flags, isGiven) : []),
  ]);
  if (error !== undefined) throw new ConfigError(error);
}
