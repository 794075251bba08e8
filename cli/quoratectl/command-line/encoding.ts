/** Refuses arguments that are not UTF-8. Node.js turns their bytes into U+FFFD, so different keys would become one. */
import { isUtf8 } from 'node:buffer';
import type { Environment } from '../../../server/config/client-settings.js';
import { processFile } from '../../../server/process/process-table.js';
import { badArguments } from '../command-error.js';
import type { Terminal } from '../terminal/terminal.js';
import type { CommandLine } from './arguments.js';

const REPLACEMENT = '\uFFFD';
const READS = ['get', 'watch', 'ls', 'log', 'diff', 'locks', 'export'];
const LOGIN_FLAG = /^--(user|password)(=|$)/;

export function requireUtf8(
  words: readonly string[],
  line: CommandLine,
  environment: Environment,
  terminal: Terminal,
): void {
  const suspects = [...words.entries()].filter(([at, word]) => word.includes(REPLACEMENT) && !isLogin(words, at));
  if (suspects.length === 0) return;
  const commandLine = processFile(process.pid, 'cmdline');
  const given = commandLine.split('\0').map((word) => Buffer.from(word, 'latin1'));
  for (const [at, word] of suspects) {
    const readings = given.filter((bytes) => bytes.toString() === word);
    // The argument may be a secret, so the messages give only its position.
    const argument = `argument ${at + 1}`;
    const isInvalid = !readings.every((bytes) => isUtf8(bytes));
    if (isInvalid && mayBeStored(word, line)) {
      throw badArguments(
        `${argument} is not valid UTF-8; convert it with iconv, or set the terminal to UTF-8. ` +
          'Pass other bytes through standard input, or as "\\xff" in a transaction',
      );
    }
    // Without /proc, the bytes are unknown. Under npx, another Node.js has read them first.
    const isInDoubt = readings.length === 0 || environment['npm_command'] === 'exec';
    if (isInvalid || isInDoubt) terminal.complain(replacementWarning(argument));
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
