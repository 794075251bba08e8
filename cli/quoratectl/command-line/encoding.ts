/** Refuses arguments that are not UTF-8. Node.js turns their bytes into U+FFFD, so different keys would become one. */
import { badArguments } from '../command-error.js';
import type { Terminal } from '../terminal/terminal.js';
import type { CommandLine } from './arguments.js';

const READS = ['get', 'watch', 'ls', 'log', 'diff', 'locks', 'export'];
const LOGIN_FLAG = /^--(user|password)(=|$)/;

export function requireUtf8(words: readonly string[], line: CommandLine, terminal: Terminal): void {
  for (const [at, word] of words.entries()) {
    if (!word.includes('\uFFFD') || isLogin(words, at)) continue;
    // The argument may be a secret, so the messages give only its position.
    const argument = `argument ${at + 1}`;
    if (mayBeStored(word, line)) {
      throw badArguments(
        `${argument} is not valid UTF-8, or contains U+FFFD; convert it with iconv, or set the terminal to UTF-8. ` +
          'Pass other bytes through standard input, or as "\\xff" in a transaction',
      );
    }
    terminal.complain(replacementWarning(argument));
  }
}

export const replacementWarning = (what: string): string =>
  `Warning: ${what} contains U+FFFD, which may have replaced bytes that are not UTF-8. Check the terminal's encoding\n`;

/** Reads store nothing, and neither does the command that runs under a lock. */
function mayBeStored(word: string, { command, words }: CommandLine): boolean {
  if (command.name() === 'lock') return word === words[0];
  return !READS.includes(command.name());
}

/** A login stores nothing, and its password may have been set from the same terminal. */
function isLogin(words: readonly string[], at: number): boolean {
  if (words.includes('context') || words.slice(0, at).includes('--')) return false;
  return LOGIN_FLAG.test(words[at] ?? '') || ['--user', '--password'].includes(words[at - 1] ?? '');
}
