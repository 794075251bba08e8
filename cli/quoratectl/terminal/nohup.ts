/** Lets a child ignore SIGHUP, as it would under `nohup` if Node.js did not reset the signals of its children. */
import { accessSync, closeSync, constants, openSync, readSync, statSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { isatty } from 'node:tty';

/**
 * `nohup` fails on macOS without a console, and redirects output away from a terminal. It is still used where it works,
 * because Debian's `sh` drops variables with unusual names.
 */
const WRAPPER =
  process.platform === 'linux' && !isatty(1) && !isatty(2)
    ? (['nohup'] as const)
    : (['/bin/sh', '-c', 'trap "" HUP; exec "$0" "$@"'] as const);
const DEFAULT_PATH = '/usr/bin:/bin';
const FIRST_LINE_BYTES = 256;

/** A program that cannot start is not wrapped, so that it fails with its own error and exit code. */
export function ignoringHangup(words: readonly string[]): readonly string[] {
  const [program = ''] = words;
  const [name, ...flags] = WRAPPER;
  const wrapper = findProgram(name, DEFAULT_PATH) ?? findProgram(name);
  const canStart = findProgram(program) !== undefined && missingInterpreter(program) === undefined;
  return wrapper !== undefined && canStart && !program.startsWith('-') ? [wrapper, ...flags, ...words] : words;
}

function findProgram(program: string, path = process.env['PATH'] ?? DEFAULT_PATH): string | undefined {
  const files = program.includes('/') ? [program] : path.split(delimiter).map((folder) => join(folder, program));
  return files.find(isExecutable);
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return statSync(file).isFile();
  } catch {
    return false;
  }
}

/** The program that a script names after `#!`, if that cannot be run. */
export function missingInterpreter(program: string): string | undefined {
  const file = findProgram(program);
  const interpreter = file === undefined ? undefined : /^#![ \t]*([^ \t\n]+)/.exec(beginningOf(file))?.[1];
  return interpreter === undefined || isExecutable(interpreter) ? undefined : interpreter;
}

function beginningOf(file: string): string {
  try {
    const bytes = Buffer.alloc(FIRST_LINE_BYTES);
    const descriptor = openSync(file, 'r');
    const length = readSync(descriptor, bytes);
    closeSync(descriptor);
    return bytes.toString('utf8', 0, length);
  } catch {
    return ''; // a binary may be executable without being readable
  }
}
