/**
 * Parses a command line as cobra does: flags anywhere, `-wjson`, `--hex=false`, prefixes of command names. Commander
 * only holds the tree of commands and flags.
 */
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
  const flags: Found[] = [];
  const { others, dashAt } = readFlags(command, rest, flags);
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
  readFlags(program, upToIt, []);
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

/** Adds the flags to `found`, and returns the other words. */
function readFlags(
  command: Command,
  words: readonly string[],
  found: Found[],
): { readonly others: readonly string[]; readonly dashAt: number | undefined } {
  const others: string[] = [];
  for (let at = 0; at < words.length; at++) {
    const word = words[at] ?? '';
    if (word === '--') return { others: [...others, ...words.slice(at + 1)], dashAt: others.length };
    const next = words[at + 1];
    if (word.startsWith('--')) at += readLong(command, word, next, found);
    else if (word.startsWith('-') && word.length > 1) at += readShort(command, word, next, found);
    else others.push(word);
  }
  return { others, dashAt: undefined };
}

/** Returns how many of the following words it consumed. */
function readLong(command: Command, word: string, next: string | undefined, found: Found[]): 0 | 1 {
  const [, name = '', value] = /^--([^=]*)(?:=(.*))?$/s.exec(word) ?? [];
  if (name === '' || name.startsWith('-')) throw unreadable(`bad flag syntax: ${flagIn(word)}`);
  if (name === 'help') return add(found, undefined, value ?? 'true', 0);
  const option = optionsOf(command).find(({ long }) => long === `--${name}`);
  if (option === undefined) throw refusal(name) ?? unreadable(unknownFlagText(command, name));
  if (value !== undefined) return add(found, option, value, 0);
  if (standsAlone(option)) return add(found, option, 'true', 0);
  if (next === undefined) throw unreadable(`flag needs an argument: --${name}; it takes ${takesOf(option)}`);
  return add(found, option, next, 1);
}

/** `-h`, `-w json`, `-wjson`, `-w=json`, `-hi`. */
function readShort(command: Command, word: string, next: string | undefined, found: Found[]): 0 | 1 {
  const long = longFlagIn(command, word);
  if (long !== undefined) throw unreadable(`bad flag syntax: -${long}; did you mean --${long}?`);
  for (let characters = word.slice(1); characters !== ''; characters = characters.slice(1)) {
    const character = characters[0] ?? '';
    const option = optionsOf(command).find(({ short }) => short === `-${character}`);
    if (option === undefined && character !== 'h') {
      throw refusal(refusedShorthands.get(character)) ?? unreadable(unknownShorthandText(command, character, word));
    }
    const value = characters.slice(1);
    if (value.length > 1 && value.startsWith('=')) return add(found, option, value.slice(1), 0);
    if (option === undefined || standsAlone(option)) add(found, option, 'true', 0);
    else if (value !== '') return add(found, option, value, 0);
    else if (next === undefined) {
      throw unreadable(`flag needs an argument: '${character}' in ${word}; it takes ${takesOf(option)}`);
    } else return add(found, option, next, 1);
  }
  return 0;
}

function add(found: Found[], option: Option | undefined, value: string, taken: 0 | 1): 0 | 1 {
  const wrong = option === undefined ? undefined : whatIsWrong(option, value);
  if (option !== undefined && wrong !== undefined) {
    const name = option.short === undefined ? option.long : `${option.short}, ${option.long}`;
    throw unreadable(`invalid argument ${quoteText(value)} for "${name}" flag: ${wrong}`);
  }
  found.push({ option, value });
  return taken;
}

const unreadable = (message: string): CommandFailure => new CommandFailure(exitCodes.error, message);

function refusal(name: string | undefined): CommandFailure | undefined {
  const instead = name === undefined ? undefined : refusedFlags.get(name);
  return instead === undefined ? undefined : badArguments(`--${name} does not apply to Quorate: ${instead}`);
}
