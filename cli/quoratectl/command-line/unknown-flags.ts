/** Errors for unknown flags: they suggest a similar flag, or name the command that has it. */
import type { Command, Option } from 'commander';
import { lineOf, pathOf, programOf } from './command-names.js';
import { refusedFlags } from '../globals.js';
import { listed, nearest } from '../../../common/base/suggestions.js';
import { flagIn } from '../../../common/text/secrets.js';

/** The flags of a command and of its parents. */
export const optionsOf = (command: Command | null): readonly Option[] =>
  command === null ? [] : [...command.options, ...optionsOf(command.parent)];

const namesOf = (command: Command): readonly string[] => [...optionsOf(command).map((option) => option.name()), 'help'];

export function unknownFlagText(command: Command, name: string): string {
  return `unknown flag: ${flagIn(`--${name}`)}${hintFor(command, name)}`;
}

function hintFor(command: Command, name: string): string {
  const own = namesOf(command);
  const begun = own.filter((each) => each.startsWith(`${name}-`));
  if (begun.length > 0) return `; did you mean ${dashed(begun)}?`;
  const others = commandsWith(programOf(command), name);
  if (others.length > 0 && command.parent === null) return `; put it after its command: ${listed(others)}`;
  if (others.length > 0) return `; it is a flag of ${listed(others, 'and')}`;
  const longer = own.filter((each) => `${each}-`.includes(`-${name}-`));
  if (longer.length > 0) return `; did you mean ${dashed(longer)}?`;
  const [refused] = nearest(name, [...own, ...refusedFlags.keys()]).filter((each) => refusedFlags.has(each));
  if (refused !== undefined) return `; --${refused} does not apply to Quorate: ${refusedFlags.get(refused)}`;
  const meant = nearest(name, own);
  return meant.length > 0 ? `; did you mean ${dashed(meant)}?` : `; ${lineOf(command)} --help lists its flags`;
}

const dashed = (names: readonly string[]): string => listed(names.map((name) => `--${name}`));

function commandsWith(command: Command, name: string): readonly string[] {
  const own = command.options.some((option) => option.name() === name) ? [pathOf(command).join(' ')] : [];
  return [...own, ...command.commands.flatMap((each) => commandsWith(each, name))];
}

/** Recognizes a long flag with one dash (`-write-out`), which would be read as short flags; else undefined. */
export function longFlagIn(command: Command, word: string): string | undefined {
  const name = word.slice(1).replace(/=.*$/s, '');
  return name.length > 1 && namesOf(command).includes(name) ? name : undefined;
}

export function unknownShorthandText(command: Command, character: string, word: string): string {
  const name = word.slice(1).replace(/=.*$/s, '');
  const meant = name.length > 2 ? nearest(name, namesOf(command)) : [];
  const hint = meant.length > 0 ? `did you mean ${dashed(meant)}?` : 'if it is not a flag, put -- before it';
  return `unknown shorthand flag: '${character}' in ${meant.length > 0 ? `-${name}` : flagIn(word)}; ${hint}`;
}
