/** Runs a user's program for a command, and describes its exit in Go's words. */
import { spawn } from 'node:child_process';
import type { StdioOptions } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { isatty } from 'node:tty';
import { getSystemErrorMap } from 'node:util';
import { childrenIgnoreHangup } from '../../../server/process/command-signals.js';

export interface ChildRun {
  /** The program and its arguments. */
  readonly words: readonly string[];
  /** Added to this process's variables. */
  readonly environment: Readonly<Record<string, string>>;
  /** The open files that the program inherits, by their descriptor number in the child. */
  readonly descriptors?: Readonly<Record<number, number>>;
  readonly onStart?: (pid: number) => void;
  /** Hands over the terminal, as an editor needs it. */
  readonly readsInput?: boolean;
}

export interface ChildEnd {
  readonly code: number;
  /** Empty if the program succeeded. */
  readonly error: string;
  readonly killedBy?: NodeJS.Signals | null;
  /** The program did not start, because its arguments or variables are too large. */
  readonly isTooLarge?: boolean;
}

/** Where a child's output goes: to ours, or to a listener. */
export type ChildOutput = 'inherit' | { out(chunk: Uint8Array): void; complain(text: string): void };

/** The exit code for a program that a signal killed, as Go's os.Exit produces it. */
const KILLED_CODE = 255;
const NO_INTERPRETER = 'its interpreter is missing, or its first line ends in CRLF';

/**
 * Node.js resets all signals in a child. Under `nohup`, this wrapper ignores SIGHUP again, and becomes the program.
 * `sh` drops variables with unusual names, but `nohup` redirects output away from a terminal, and may fail on macOS.
 */
const IGNORING_HANGUP =
  process.platform === 'linux' && !isatty(1) && !isatty(2)
    ? ['nohup', '--']
    : ['/bin/sh', '-c', 'trap "" HUP; exec "$0" "$@"'];

/** Never rejects. */
export const runChild = (run: ChildRun, output: ChildOutput): Promise<ChildEnd> =>
  runToEnd(run, output).catch((error: NodeJS.ErrnoException) => ({
    code: 1,
    error: startError(run, error),
    isTooLarge: error.code === 'E2BIG',
  }));

async function runToEnd(run: ChildRun, output: ChildOutput): Promise<ChildEnd> {
  const [program = '', ...rest] = childrenIgnoreHangup() ? [...IGNORING_HANGUP, ...run.words] : run.words;
  const pipe = output === 'inherit' ? 'inherit' : 'pipe';
  const given = Object.assign([run.readsInput === true ? 'inherit' : 'ignore', pipe, pipe], run.descriptors);
  const stdio = Array.from(given, (each) => each ?? 'ignore') as StdioOptions;
  const child = spawn(program, rest, { stdio, env: { ...process.env, ...run.environment } });
  if (child.pid !== undefined) run.onStart?.(child.pid);
  if (output !== 'inherit') {
    child.stdout?.on('data', (chunk: Uint8Array) => output.out(chunk));
    child.stderr?.on('data', (chunk: Uint8Array) => output.complain(String(chunk)));
  }
  const [code, killedBy] = (await once(child, 'close')) as [number | null, NodeJS.Signals | null];
  return endOf(code, killedBy);
}

function startError({ words: [program = ''], environment }: ChildRun, error: NodeJS.ErrnoException): string {
  if (program === '') return 'exec: no command';
  const reason = getSystemErrorMap().get(error.errno ?? 0)?.[1] ?? error.message;
  const failure = `fork/exec ${program}: ${reason}`;
  if (error.code === 'E2BIG') {
    const [name, value = ''] = Object.entries(environment).sort(([, a], [, b]) => b.length - a.length)[0] ?? [];
    return name === undefined ? failure : `${failure}; the variable ${name} has ${Buffer.byteLength(value)} bytes`;
  }
  const lacksInterpreter = error.code === 'ENOENT' && existsSync(program);
  if (program.includes('/')) return lacksInterpreter ? `${failure}; ${NO_INTERPRETER}` : failure;
  const notFound = `exec: ${JSON.stringify(program)}: executable file not found in $PATH`;
  if (error.code === 'EACCES') return `${notFound}; ${reason}`;
  return error.code === 'ENOENT' ? notFound : failure;
}

const signalWords: Readonly<Record<string, string>> = {
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGKILL: 'killed',
  SIGPIPE: 'broken pipe',
  SIGQUIT: 'quit',
  SIGSEGV: 'segmentation fault',
  SIGTERM: 'terminated',
};

function endOf(code: number | null, killedBy: NodeJS.Signals | null): ChildEnd {
  if (code !== null) return { code, error: code === 0 ? '' : `exit status ${code}` };
  return { code: KILLED_CODE, killedBy, error: `signal: ${signalWords[killedBy ?? ''] ?? String(killedBy)}` };
}
