/** Collects etcd's settings from its command line, its variables and its configuration file, with etcd's precedence. */
import { isSlipOf } from '../../common/base/suggestions.js';
import { ConfigError, invalidValue, type Given } from '../../server/config/config.js';
import { bare, readTruth } from '../../server/config/spellings.js';
import { namesSetIn } from '../../server/config/variables.js';
import { allowsUnknown } from '../check-variables.js';
import { readEtcdFile } from './config-file.js';
import { etcdFlags } from './flags.js';
import type { Note, Setting, Settings } from './types.js';

const GUARDING_SWITCH = /(client-cert-auth|enable-grpc-gateway)$/;

/** Go's rules for flags: one dash or two, a boolean flag never takes the next word, and the last value counts. */
export function readCommandLine(words: readonly string[]): Settings {
  const settings = new Map<string, Setting>();
  for (let at = 0; at < words.length; at++) {
    if (words[at] === '--' && at === words.length - 1) break;
    const [, name, attached] = /^--?([^-=][^=]*)(?:=(.*))?$/s.exec(words[at] ?? '') ?? [];
    // The word is not shown: it may be a part of a secret.
    if (name === undefined) {
      throw new ConfigError(
        `argument ${at + 1} is not a flag: write --flag=value, and a switch as --flag or --flag=false`,
      );
    }
    const flag = etcdFlags.get(name);
    if (flag === undefined) throw new ConfigError(`flag provided but not defined: -${name} (--help lists the flags)`);
    let text = attached ?? (flag.isSwitch ? 'true' : undefined);
    if (text === undefined) {
      at++;
      text = words[at];
    }
    if (text === undefined) throw new ConfigError(`flag needs an argument: -${name}`);
    // [safety] `--client-cert-auth=$UNSET` must not mean false.
    if (GUARDING_SWITCH.test(name) && bare(text) === '')
      throw new ConfigError(`--${name} is empty: expected true or false`);
    settings.set(name, { text, source: `--${name}` });
  }
  return settings;
}

export function isOn(settings: Settings, name: string): boolean {
  const { text, source } = settings.get(name) ?? { text: 'false', source: '' };
  const truth = readTruth(text);
  if (truth !== undefined) return truth;
  throw new ConfigError(invalidValue(source, JSON.stringify(text), 'true or false'));
}

/** A file replaces all other settings. Without a file, a flag wins over its variable. Empty values are left out. */
export function collectSettings(flags: Settings, environment: Given['environment'], notes: Note[]): Settings {
  const variables = readVariables(environment, notes);
  const given = withoutEmpty(new Map([...variables, ...flags]));
  // As in etcd, an empty flag does not hide the file that the variable names.
  const file = given.get('config-file') ?? variables.get('config-file');
  const unused = file
    ? [...given.values()].filter((setting) => setting !== file)
    : [...variables].filter(([name]) => flags.has(name)).map(([, setting]) => setting);
  if (unused.length > 0) {
    const text = file ? 'ignoring settings outside the configuration file' : 'flags override these variables';
    notes.push(['warn', text, { settings: unused.map(({ source }) => source) }]);
  }
  return file ? withoutEmpty(readEtcdFile(file.text, notes, allowsUnknown({ flags: {}, environment }))) : given;
}

const withoutEmpty = (settings: Settings): Settings =>
  new Map([...settings].filter(([, { text }]) => bare(text) !== ''));

/** Images set ETCD_VERSION to the version that they hold. */
const withVariable = [...etcdFlags.keys()].filter((name) => !['version', 'help', 'h'].includes(name));

const variableOf = (flag: string): string => `ETCD_${flag.toUpperCase().replaceAll('-', '_')}`;

/** `lock` and `watch` of quoratectl set these for their commands. */
const OF_COMMANDS = /^ETCD_(LOCK_|WATCH_(KEY|VALUE|REVISION|EVENT_TYPE)$)/;

function readVariables(environment: Given['environment'], notes: Note[]): Settings {
  const settings = new Map<string, Setting>();
  const unknown: string[] = [];
  for (const source of namesSetIn(environment).filter((name) => name.startsWith('ETCD_') && !OF_COMMANDS.test(name))) {
    const flag = withVariable.find((each) => variableOf(each) === source);
    if (flag === undefined) unknown.push(source);
    else settings.set(flag, { text: environment[source] ?? '', source });
  }
  if (unknown.length > 0) notes.push(['warn', 'ignoring unknown environment variables', { variables: unknown }]);
  return withoutEmpty(settings);
}

/** Images and scripts have many `ETCD_` variables of their own, so only a slip of a flag's name counts. */
export function misspelledEtcdVariables(environment: Given['environment']): readonly string[] {
  return namesSetIn(environment).flatMap((name) => {
    const [, prefix = '', rest = ''] = /^([a-z]+)[_.-]+(.+)$/i.exec(name) ?? [];
    if (!/^(etcd|ectd|etdc)$/i.test(prefix) || withVariable.map(variableOf).includes(name)) return [];
    const meant = withVariable.find((flag) => isSlipOf(rest, flag));
    return meant === undefined ? [] : [`unknown environment variable ${name}; did you mean ${variableOf(meant)}?`];
  });
}
