/** Reads an operation of a transaction: a line of get, put or del as on the command line, with their flags. */
import { Command } from 'commander';
import { op } from '../../../client/txn.js';
import type { Op } from '../../../client/types.js';
import { type CommandLine, readCommandLine } from '../command-line/arguments.js';
import { delCommand, type DelFlags, delOperation } from './del.js';
import { CommandFailure, exitCodes } from '../command-error.js';
import { getCommand, type GetFlags, getOperation } from './get.js';
import { unquotePrefix } from '../go-format/quote.js';
import { putCommand, type PutFlags, putOperation } from './put.js';
import type { ToBytes } from '../command-context.js';
import type { Terminal } from '../terminal/terminal.js';
import { badInput, textOfLine } from './txn-compare.js';

/** Words are a character for each byte. */
export const fromLatin1: ToBytes = (word) => Buffer.from(word, 'latin1');

/** The commands that a transaction can hold. */
export const txnProgram = (): Command => programWith('txn', [putCommand(), getCommand(), delCommand()]);

/** `latin1` is the line, a character for each byte. */
export async function parseOperation(program: Command, latin1: string, terminal: Terminal): Promise<Op> {
  const line = Buffer.from(latin1, 'latin1').toString();
  const given = splitWords(latin1);
  if (given.length < 2) throw badInput(`invalid txn compare request: ${line}`);
  const invalid = (): CommandFailure => badInput(`invalid txn request: ${line}`);
  const { command, words, flags, helpWanted } = readLine(program, given, invalid);
  if (helpWanted) throw invalid();
  switch (command.name()) {
    case 'put': {
      const { key, value, options } = putOperation(words, flags as PutFlags, fromLatin1);
      return op.put(key, value, options);
    }
    case 'get': {
      const { key, options } = getOperation(words, flags as GetFlags, fromLatin1);
      return op.get(key, options);
    }
    case 'del': {
      const { key, options } = await delOperation(words, flags as DelFlags, fromLatin1, terminal);
      return op.delete(key, options);
    }
    default:
      throw invalid();
  }
}

export function programWith(name: string, commands: readonly Command[]): Command {
  const program = new Command(name);
  for (const command of commands) program.addCommand(command);
  return program;
}

/** Reads a line of input as a command line of `program`. */
export function readLine(
  program: Command,
  words: readonly string[],
  unreadable: (message: string) => CommandFailure,
): CommandLine {
  try {
    return readCommandLine(program, words);
  } catch (error) {
    throw error instanceof CommandFailure && error.exitCode === exitCodes.error ? unreadable(error.message) : error;
  }
}

const word = /"[^]*?(?<!\\)(?:\\\\)*"|'[^']*'|[^'"\t\n\f\r ][^\t\n\f\r ]*[^'"\t\n\f\r ]?/g;

/**
 * Splits a line into words, with one character for each byte. Words end at white space. Text in double quotes may have
 * Go's escapes, and text in single quotes is literal.
 */
export function splitWords(latin1: string): string[] {
  return (latin1.match(word) ?? []).map((each) => {
    if (each.startsWith("'")) return each.slice(1, -1);
    if (!each.startsWith('"')) return each;
    const unquoted = unquotePrefix(textOfLine(each));
    if (unquoted === undefined) throw badInput('invalid syntax');
    return Buffer.from(unquoted.bytes).toString('latin1');
  });
}
