/**
 * Parses a command line as cobra does: flags anywhere, `-wjson`, `--hex=false`, prefixes of command names. Commander
 * only holds the tree of commands and flags.
 */
import { parseArgs, type ParseArgsOptionsConfig } from 'node:util';
import type { Command, Option } from 'commander';
import { flagIn } from '../../../common/text/secrets.js';
import { findSubcommand, unknownCommandText } from './command-names.js';
import { badArguments, CommandFailure, exitCodes } from '../command-error.js';
import { refuseEmptyValue } from './empty-values.js';
import { standsAlone, takesOf, whatIsWrong } from './flags.js';
import { refusedFlags, refusedShorthands } from '../globals.js';
import type { Settings } from '../../../server/config/client-settings.js';
import { quoteText } from '../go-format/quote.js';
import { longFlagIn, optionsOf, unknownFlagText, unknownShorthandText } from './unknown-flags.js';

export interface CommandLine {
  readonly command: Command;
  /** The command's arguments. */
  readonly words: readonly string[];
  /** The values of the command's flags and of the global flags, by their names in camel case. */
  readonly flags: object;
  readonly helpWanted: boolean;
  /** The number of arguments before `--`, or undefined if there is no `--`. */
  readonly dashAt: number | undefined;
  /** From flags, variables and the context. */
  readonly settings: Settings;
  /** The flags that are on the command line itself. */
  readonly flagNames: ReadonlySet<string>;
}

/** Supplies the settings that are not on the command line. */
type Beside = (command: Command, flags: Settings) => Settings;

/** [safety] Any other value of --help asks for help, so that the command does not run. */
const GO_FALSE = /^(0|f|false)$/i;

export function readCommandLine(
  program: Command,
  words: readonly string[],
  beside: Beside = () => new Map(),
): CommandLine {
  const { command, rest } = findCommand(program, words);
  const { flags, others, dashAt } = readFlags(command, rest);
  const helpWanted = flags.some(({ option, value }) => option === undefined && !GO_FALSE.test(value));
  for (const { option, value } of helpWanted ? [] : flags) if (option) refuseEmptyValue(command, option, value);
  const named = flags.flatMap(({ option, value }) => (option === undefined ? [] : [[option.name(), value] as const]));
  const settings = new Map([...(helpWanted ? [] : beside(command, new Map(named))), ...named]);
  const flagNames = new Set(named.map(([name]) => name));
  return { command, words: others, flags: flagValues(command, settings), helpWanted, dashAt, settings, flagNames };
}

export function flagValues(command: Command, settings: Settings): object {
  const values = optionsOf(command).map((option): readonly [string, unknown] => {
    const text = settings.get(option.name());
    const value: unknown = text === undefined ? option.defaultValue : (option.parseArg?.(text, undefined) ?? text);
    return [option.attributeName(), value];
  });
  return Object.fromEntries(values);
}

/* ---- which command ----------------------------------------------------------------------------------------------- */

function findCommand(program: Command, words: readonly string[]): { command: Command; rest: readonly string[] } {
  let command = program;
  let rest = words;
  while (command.commands.length > 0) {
    const at = firstWord(command, rest);
    const word = rest[at];
    if (word === undefined) break;
    const next = findSubcommand(command, word);
    if (next === undefined && command === program) throw unknownCommand(program, word, rest.slice(0, at + 1));
    if (next === undefined) break;
    rest = [...rest.slice(0, at), ...rest.slice(at + 1)];
    command = next;
  }
  return { command, rest };
}

/** An unknown flag may have consumed the command as its value; then the flag is reported. */
function unknownCommand(program: Command, word: string, upToIt: readonly string[]): CommandFailure {
  readFlags(program, upToIt);
  // [safety] The word may be a password that lacks its colon or its quotes.
  const followsLogin = upToIt.slice(-3, -1).some((each) => /^--[\w-]*(user|password|token)(=|$)/.test(each));
  return new CommandFailure(exitCodes.error, unknownCommandText(program, word, followsLogin));
}

/** The index of the first word that is neither a flag nor a flag's value. Out of range if there is none. */
function firstWord(command: Command, words: readonly string[]): number {
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? '';
    // After `--`, the command's flags would become its arguments.
    if (word === '--' && at + 1 < words.length) throw badArguments('the command must come before --');
    if (takesNext(command, word)) at++;
    else if (word !== '' && !word.startsWith('-')) return at;
  }
  return -1;
}

/** Whether the flag consumes the next word. An unknown flag does, because it may belong to the command that follows. */
function takesNext(command: Command, word: string): boolean {
  const isLong = word.startsWith('--') && !word.includes('=');
  const isShort = /^-[^-]$/.test(word);
  if (!isLong && !isShort) return false;
  if (word === '--help' || word === '-h') return false;
  const option = optionsOf(command).find(({ long, short }) => word === long || word === short);
  return option === undefined || !standsAlone(option);
}

/* ---- which flags ------------------------------------------------------------------------------------------------- */

/** A flag on the command line. `option` is undefined for --help. */
interface Found {
  readonly option: Option | undefined;
  readonly value: string;
}

type FlagToken = Extract<ReturnType<typeof tokensOf>[number], { kind: 'option' }>;

/** Separates the flags from the other words. */
function readFlags(command: Command, words: readonly string[]) {
  const flags: Found[] = [];
  const others: string[] = [];
  let dashAt: number | undefined;
  for (const token of tokensOf(command, words)) {
    const word = words[token.index] ?? '';
    if (token.kind === 'option') flags.push(readFlag(command, words, token));
    else if (token.kind === 'positional') others.push(word);
    else if (word === '--') dashAt = others.length;
    else throw unknownFlag(command, '-', word);
  }
  return { flags, others, dashAt };
}

function tokensOf(command: Command, words: readonly string[]) {
  const options: ParseArgsOptionsConfig = { help: { type: 'boolean', short: 'h' } };
  for (const option of optionsOf(command).toReversed()) {
    const type = standsAlone(option) ? 'boolean' : 'string';
    options[option.name()] = option.short === undefined ? { type } : { type, short: option.short.slice(1) };
  }
  // Node.js does not know `-w=json`. Such a word may be no flag at all, so the callers take other texts from `words`.
  const args = words.map((word) => {
    const [, short = '', value] = /^-(\w)=(.+)/s.exec(word) ?? [];
    const name = Object.keys(options).find((each) => options[each]?.short === short);
    return name === undefined ? word : `--${name}=${value}`;
  });
  return parseArgs({ args, options, strict: false, tokens: true }).tokens;
}

function readFlag(command: Command, words: readonly string[], token: FlagToken): Found {
  const { name, rawName, index } = token;
  const word = words[index] ?? '';
  const isLong = word.startsWith('--');
  if (/^--[-=]/.test(word)) throw unreadable(`bad flag syntax: ${flagIn(word)}`);
  const long = isLong ? undefined : longFlagIn(command, word);
  if (long !== undefined) throw unreadable(`bad flag syntax: -${long}; did you mean --${long}?`);
  const given = givenValue(words, token);
  if (name === 'help') return { option: undefined, value: given ?? 'true' };
  const option = optionsOf(command).find((each) => each.name() === name);
  if (option === undefined) throw unknownFlag(command, name, word);
  const value = given ?? (standsAlone(option) ? 'true' : undefined);
  if (value === undefined) {
    const flag = isLong ? rawName : `'${rawName.slice(1)}' in ${word}`;
    throw unreadable(`flag needs an argument: ${flag}; it takes ${takesOf(option)}`);
  }
  const wrong = whatIsWrong(option, value);
  if (wrong === undefined) return { option, value };
  const names = option.short === undefined ? option.long : `${option.short}, ${option.long}`;
  throw unreadable(`invalid argument ${quoteText(value)} for "${names}" flag: ${wrong}`);
}

function givenValue(words: readonly string[], { rawName, index, inlineValue, value }: FlagToken): string | undefined {
  if (inlineValue === false) return words[index + 1];
  if (rawName.startsWith('--')) return value;
  // For `-iw=json`, Node.js leaves the `=` in the value.
  return value?.replace(/^=(?=.)/s, '');
}

function unknownFlag(command: Command, name: string, word: string): CommandFailure {
  const isLong = word.startsWith('--');
  const long = isLong ? name : (refusedShorthands.get(name) ?? '');
  const instead = refusedFlags.get(long);
  if (instead !== undefined) return badArguments(`--${long} does not apply to Quorate: ${instead}`);
  return unreadable(isLong ? unknownFlagText(command, name) : unknownShorthandText(command, name, word));
}

const unreadable = (message: string): CommandFailure => new CommandFailure(exitCodes.error, message);
