/** The kinds of flag that a command can have, with the values that Go's flag package takes. */
import { InvalidArgumentError, Option } from 'commander';
import {
  bare,
  readDurationMs,
  readPath,
  readTruth,
  readWhole,
  withoutLineEnd,
} from '../../../server/config/spellings.js';
import { parseBool, parseDuration, parseInt64, ParseError, toCount } from '../go-format/numbers.js';
import { badArguments } from '../command-error.js';
import { listed } from '../../../common/base/suggestions.js';

/** `flag` ends with its placeholder: `--prefix <prefix>`. */
export const textFlag = (flag: string, preset: string, help: string): Option => new Option(flag, help).default(preset);

/** For names and addresses, which are trimmed. */
export const nameFlag = (flag: string, preset: string, help: string): Option =>
  textFlag(flag, preset, help).argParser((text: string) => bare(text) || preset);

export const secretFlag = (flag: string, help: string): Option => textFlag(flag, '', help).argParser(withoutLineEnd);

export const fileFlag = (flag: string, help: string): Option =>
  new Option(`${flag} <path>`, help).default('').argParser((text: string) => (bare(text) === '' ? '' : readPath(text)));

export const takesFile = (option: Option): boolean => option.flags.endsWith('<path>');

/** A flag with a few possible values. The command rejects others with etcdctl's text and exit code. */
export function choiceFlag(flag: string, preset: string, help: string, choices: readonly string[]): Option {
  const option = textFlag(`${flag} <${choices.join('|')}>`, preset, help);
  option.argChoices = [...choices];
  return option;
}

/** `--flag` alone is true; a value needs the equals sign. */
export const boolFlag = (flag: string, preset: boolean, help: string): Option =>
  valued(new Option(`${flag} [bool]`, help).preset('true').default(preset), parseBool, readTruth, 'true or false');

export const countFlag = (flag: string, help: string, placeholder = 'number'): Option =>
  valued(new Option(`${flag} <${placeholder}>`, help).default(0), readCount, readWhole, 'a whole number');

const readCount = (text: string): number => toCount(parseInt64(text, 0));

/** A number of whole units of time, which may also be written as a duration. */
export const timeFlag = (flag: string, unit_ms: number, help: string): Option =>
  valued(
    new Option(`${flag} <${unit_ms === 1 ? 'ms' : 'seconds'}>`, help).default(0),
    readCount,
    (text) => {
      const count = (readDurationMs(text) ?? Number.NaN) / unit_ms;
      return Number.isInteger(count) ? count : undefined;
    },
    `a whole number of ${unit_ms === 1 ? 'milliseconds' : 'seconds'}, or a duration such as 2s`,
  );

/** A TTL. Its default is undefined, so that a given 0 cannot pass for no TTL. */
export const ttlFlag = (flag: string, unit_ms: number, help: string): Option =>
  timeFlag(flag, unit_ms, help).default(undefined, '');

export function refuseZeroTtl(what: string, ttl: number): void {
  if (ttl <= 0) throw badArguments(`${what} is ${ttl}; it must be above 0`);
}

/** A flag whose value is read as milliseconds; `shown` is the default as Go writes it. */
export const durationFlag = (flag: string, shown: string, help: string): Option =>
  valued(
    new Option(`${flag} <duration>`, help).default(parseDuration(shown), shown),
    parseDuration,
    readDurationMs,
    'a duration such as 500ms, 5s or 1m30s',
  );

/** A value that Go accepts has Go's meaning; `readAsWritten` accepts more. An empty value counts as unset. */
function valued<T>(
  option: Option,
  parse: (text: string) => T,
  readAsWritten: (text: string) => T | undefined,
  takes: string,
): Option {
  option.negate = false; // a name that begins with no- is a flag of its own, as in etcdctl
  return option.argParser((text: string) => {
    if (bare(text) === '') return option.defaultValue as T;
    try {
      return parse(text);
    } catch (error) {
      if (!(error instanceof ParseError)) throw error;
      const read = readAsWritten(text);
      if (read === undefined) throw new InvalidArgumentError(`${error.message}; it takes ${takes}`);
      return read;
    }
  });
}

export function whatIsWrong(option: Option, value: string): string | undefined {
  try {
    option.parseArg?.(value, undefined);
    return undefined;
  } catch (error) {
    if (error instanceof InvalidArgumentError) return error.message;
    throw error;
  }
}

const kinds: readonly (readonly [RegExp, string])[] = [
  [/<(number|revision|ms|seconds)\b/, 'a whole number'],
  [/<duration>/, 'a duration such as 500ms or 5s'],
  [/<path>/, 'a path'],
];

/** Describes the flag's value, for the error when it is missing. */
export function takesOf(option: Option): string {
  if (option.argChoices !== undefined) return listed(option.argChoices);
  return kinds.find(([kind]) => kind.test(option.flags))?.[1] ?? option.flags.replace(/.* </, '<');
}

/** Go's NoOptDefVal: the flag may be given without a value, and then does not consume the next argument. */
export const standsAlone = (option: Option): boolean => option.flags.endsWith('[bool]');
