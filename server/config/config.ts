/**
 * Where a value comes from: the flag, else QUORATE_… in the environment, else the file of --config-file, else the
 * default. An empty value is unset. The error for an invalid value has the flag, the value and the valid values.
 */
import { statSync } from 'node:fs';
import { readConfigFile } from './config-file.js';
import { bare, readPath } from './spellings.js';
import type { Kind } from './flag-types.js';

/** The command line, the environment or the data directory is not usable: exit code 2. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
}

export interface Option<T> {
  /** The text for `--help`. */
  readonly help: string;
  readonly kind: Kind<T>;
  readonly preset?: T;
}
export type Options = Readonly<Record<string, Option<unknown>>>;

/** By the flags' names; undefined for a flag without a value or a default. */
export type Values<O extends Options> = {
  readonly [Name in keyof O]: O[Name] extends { readonly kind: Kind<infer T> }
    ? O[Name] extends { readonly preset: unknown }
      ? T
      : T | undefined
    : never;
};

/** The raw values of each source. */
export interface Given {
  readonly flags: Readonly<Record<string, string | undefined>>;
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** `quorate-etcd` has added `--insecure-listen` by itself, so the flag opens only the ports that etcd has. */
  readonly isInsecureImplied?: boolean;
}

export const environmentName = (flag: string): string => `QUORATE_${flag.toUpperCase().replaceAll('-', '_')}`;

/**
 * The effective text of each flag; the file counts only for flags in `options`. An empty flag is effective
 * too: it restores the default, whatever the environment and the file hold.
 */
export function collectTexts(options: Options, given: Given): ReadonlyMap<string, Sourced> {
  const fileName = textOf('config-file', given)?.text ?? '';
  const file = isNothing(fileName)
    ? new Map<string, string>()
    : readConfigFile(readPath(fileName), Object.keys(options), (text) => new ConfigError(text));
  if (!isNothing(fileName) && [...file.values()].every(isNothing)) refuseEmptyFile(readPath(fileName));
  const texts = new Map<string, Sourced>();
  for (const flag of Object.keys(options)) {
    const inFile = file.get(flag) ?? '';
    const found =
      textOf(flag, given) ?? (isNothing(inFile) ? undefined : { text: inFile, source: `--${flag} (from ${fileName})` });
    if (found !== undefined) texts.set(flag, found);
  }
  return texts;
}

/** [safety] A file that was emptied would leave everything at its default, such as the cluster and its servers. */
export function refuseEmptyFile(file: string): void {
  // /dev/null is meant to be empty, and a pipe is empty once it has been read.
  if (!statSync(file).isFile()) return;
  throw new ConfigError(`--config-file: ${file} has no settings: put its content back, or leave the flag out`);
}

/** Compose files and systemd leave variables empty, also with quotes that `docker run --env-file` keeps. */
const isNothing = (text: string): boolean => bare(text) === '';

function textOf(flag: string, { flags, environment }: Given): Sourced | undefined {
  const text = flags[flag];
  if (text !== undefined) return { text, source: `--${flag}` };
  const variable = environmentName(flag);
  const set = environment[variable] ?? '';
  return isNothing(set) ? undefined : { text: set, source: `--${flag} (from ${variable})` };
}

interface Sourced {
  readonly text: string;
  readonly source: string;
}

/** Every option's value, or a ConfigError that names all that is wrong. */
export function resolveOptions<O extends Options>(options: O, given: Given): Values<O> {
  const texts = collectTexts(options, given);
  const values: Record<string, unknown> = {};
  const wrong: string[] = [];
  for (const [flag, { kind, preset }] of Object.entries(options)) {
    const found = texts.get(flag);
    const isGiven = found !== undefined && !isNothing(found.text);
    values[flag] = isGiven ? kind.read(found.text) : preset;
    if (!isGiven || values[flag] !== undefined) continue;
    const value = kind.secret?.(found.text) === true ? '(hidden)' : JSON.stringify(found.text);
    const why = kind.whyInvalid?.(found.text);
    wrong.push(why === undefined ? invalidValue(found.source, value, kind.takes) : `${found.source}: ${why}`);
  }
  if (wrong.length > 0) throw new ConfigError(wrong.join('\n'));
  return values as Values<O>;
}

export const invalidValue = (source: string, shown: string, expected: string): string =>
  `${source}: invalid value ${shown}: expected ${expected}`;

/** The value of a flag that must be given. */
export function required<T>(flag: string, value: T | undefined, kind: Kind<T>): T {
  if (value !== undefined) return value;
  throw new ConfigError(`--${flag} is required (or set ${environmentName(flag)}): expected ${kind.takes}`);
}
