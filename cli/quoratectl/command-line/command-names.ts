/** Finds a command by its name, an alias or a unique prefix. */
import type { Command } from 'commander';
import { didYouMean, listed } from '../../../common/base/suggestions.js';

/** etcdctl's commands that come in later versions. A prefix that also fits one of these is not unique. */
const laterCommands = ['alarm', 'downgrade'];

/** Commands that cannot be abbreviated, so that `lo` means `lock`, as in etcdctl. */
const wholeNames = ['log', 'locks', 'profile', 'replica', 'tasks', 'top', 'usage'];

/** What other tools call our commands. These names run nothing, but get a suggestion. */
const otherNames = new Map([
  ['set', 'put'],
  ['write', 'put'],
  ['read', 'get'],
  ['cat', 'get'],
  ['rm', 'del'],
  ['delete', 'del'],
  ['remove', 'del'],
  ['list', 'ls'],
  ['keys', 'ls'],
  ['dump', 'export'],
  ['load', 'import'],
  ['history', 'log'],
  ['status', 'endpoint status'],
  ['health', 'endpoint health'],
  ['backup', 'snapshot save'],
  ['restore', 'quorate restore'],
  ['start', 'quorate up'],
  ['up', 'quorate up'],
]);

export function findSubcommand(parent: Command, word: string): Command | undefined {
  const exact = parent.commands.find((command) => command.name() === word || command.aliases().includes(word));
  if (exact !== undefined) return exact;
  const fitting = parent.commands.filter(
    (command) => command.name().startsWith(word) && !wholeNames.includes(command.name()),
  );
  const later = parent.parent === null ? laterCommands.filter((name) => name.startsWith(word)) : [];
  return fitting.length + later.length === 1 ? fitting[0] : undefined;
}

/** The words of a command, without the program's name. */
export function pathOf(command: Command): string[] {
  return command.parent === null ? [] : [...pathOf(command.parent), command.name()];
}

/** As a person types it. */
export const lineOf = (command: Command): string =>
  command.parent === null ? command.name() : `${lineOf(command.parent)} ${command.name()}`;

export const programOf = (command: Command): Command => (command.parent === null ? command : programOf(command.parent));

/** cobra's text for a word that is not a command of `parent`, with the commands that may have been meant. */
export function unknownCommandText(parent: Command, word: string, mayBeSecret = false): string {
  const unknown = `unknown command "${word.replace(/:.*/s, ':***')}" for "${lineOf(parent)}"`;
  const later = parent.parent === null ? laterCommands : [];
  if (later.includes(word)) return `${unknown}; Quorate does not support this etcdctl command`;
  const ours = parent.parent === null ? otherNames.get(word.toLowerCase()) : undefined;
  if (ours !== undefined) return `${unknown}; did you mean ${ours}?`;
  const names = parent.commands.map((command) => command.name());
  const meant = didYouMean(word, names);
  if (meant !== '') return `${unknown}${meant}`;
  if (mayBeSecret)
    return 'unknown command after the login; write it as --user NAME:PASSWORD, in quotes if it has spaces';
  return `${unknown}; ${parent.parent === null ? 'quoratectl help lists them' : `expected ${listed(names)}`}`;
}
