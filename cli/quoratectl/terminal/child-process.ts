/** Runs a user's program for a command, and describes its exit in Go's words. */
import { spawn } from 'node:child_process';
import type { StdioOptions } from 'node:child_process';

export interface ChildRun {
  /** The program and its arguments. */
  readonly words: readonly string[];
  /** Added to this process's variables. */
  readonly environment: Readonly<Record<string, string>>;
  /** Open files that it inherits, by the number that each has there. */
  readonly descriptors?: Readonly<Record<number, number>>;
  readonly onStart?: (pid: number) => void;
  /** Hands over the terminal, as an editor needs it. */
  readonly readsInput?: boolean;
}

export interface ChildEnd {
  readonly code: number;
  /** Empty if the program succeeded. */
  readonly error: string;
}

/** Where a child's output goes: to ours, or to a listener. */
export type ChildOutput = 'inherit' | { out(chunk: Uint8Array): void; complain(text: string): void };

/** The exit code for a program that a signal killed, as Go's os.Exit produces it. */
const KILLED_CODE = 255;

export function runChild(run: ChildRun, output: ChildOutput): Promise<ChildEnd> {
  const [program = '', ...rest] = run.words;
  const pipe = output === 'inherit' ? 'inherit' : 'pipe';
  const given = Object.assign([run.readsInput === true ? 'inherit' : 'ignore', pipe, pipe], run.descriptors);
  const stdio = Array.from(given, (each) => each ?? 'ignore') as StdioOptions;
  const child = spawn(program, rest, { stdio, env: { ...process.env, ...run.environment } });
  if (child.pid !== undefined) run.onStart?.(child.pid);
  if (output !== 'inherit') {
    child.stdout?.on('data', (chunk: Uint8Array) => output.out(chunk));
    child.stderr?.on('data', (chunk: Uint8Array) => output.complain(String(chunk)));
  }
  return new Promise<ChildEnd>((resolve) => {
    child.once('error', (error: NodeJS.ErrnoException) => resolve({ code: 1, error: startError(program, error) }));
    child.once('close', (code, killedBy) => resolve(endOf(code, killedBy)));
  });
}

function startError(program: string, error: NodeJS.ErrnoException): string {
  if (!program.includes('/')) return `exec: ${JSON.stringify(program)}: executable file not found in $PATH`;
  const why = error.code === 'ENOENT' ? 'no such file or directory' : 'permission denied';
  return `fork/exec ${program}: ${why}`;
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
  return { code: KILLED_CODE, error: `signal: ${signalWords[killedBy ?? ''] ?? String(killedBy)}` };
}
