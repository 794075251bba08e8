/** Runs `quoratectl`, `quorate` and other programs as processes, and collects what they print. */
import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import { endWithThisProcess } from '../process/support/processes.js';
import { projectRoot } from './directories.js';
import { PATIENCE_MS, until } from './until.js';

export const quoratePath = join(projectRoot, 'deploy', 'bin', 'quorate');
export const quoratectlPath = join(projectRoot, 'deploy', 'bin', 'quoratectl');

export interface ProgramOptions {
  readonly cwd?: string;
  /** Added to the environment of this process. `undefined` removes a variable. */
  readonly env?: NodeJS.ProcessEnv;
  /** The program is killed after this time. */
  readonly timeout_ms?: number;
}

export interface RunOptions extends ProgramOptions {
  readonly stdin?: string | Uint8Array;
}

export interface ProgramResult {
  /** Null after a signal. */
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

/** A program that runs beside the test, at most as long as this process. */
export class Program {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<ProgramResult>;
  #output = '';
  #hasEnded = false;

  constructor(file: string, words: readonly string[], { cwd, env, timeout_ms }: ProgramOptions = {}) {
    const options = { cwd, env: { ...process.env, ...env }, timeout: timeout_ms };
    this.child = spawn(file, words, { ...options, killSignal: 'SIGKILL' });
    endWithThisProcess(this.child);
    // A program may end without reading its input.
    this.child.stdin.on('error', () => undefined);
    const printed = { stdout: '', stderr: '' };
    for (const stream of ['stdout', 'stderr'] as const) {
      this.child[stream].setEncoding('utf8').on('data', (text: string) => {
        printed[stream] += text;
        this.#output += text;
      });
    }
    this.ended = new Promise((resolve, reject) => {
      this.child.once('error', reject).once('close', (code) => {
        this.#hasEnded = true;
        resolve({ code, ...printed });
      });
    });
  }

  /** Both streams so far. */
  get output(): string {
    return this.#output;
  }

  /** Resolves with the first match in the output. Fails at once if the program ends without one. */
  printed(wanted: RegExp): Promise<RegExpExecArray> {
    const find = () => {
      const match = wanted.exec(this.#output);
      assert.ok(match !== null || !this.#hasEnded, `the program ended without printing ${wanted}:\n${this.#output}`);
      return match;
    };
    return until(`the program prints ${wanted}`, find, { details: () => this.#output });
  }

  stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<ProgramResult> {
    this.child.kill(signal);
    return this.ended;
  }
}

/** Runs a program to its end, whatever its exit code. */
export function run(file: string, words: readonly string[], options: RunOptions = {}): Promise<ProgramResult> {
  const program = new Program(file, words, { timeout_ms: PATIENCE_MS, ...options });
  program.child.stdin.end(options.stdin);
  return program.ended;
}

export const quorate = (words: readonly string[], options?: RunOptions): Promise<ProgramResult> =>
  run(process.execPath, [quoratePath, ...words], options);

export const quoratectl = (words: readonly string[], options?: RunOptions): Promise<ProgramResult> =>
  run(process.execPath, [quoratectlPath, ...words], options);

/** The standard output of a program that must succeed. */
export async function outputOf(running: Promise<ProgramResult>): Promise<string> {
  const { code, stdout, stderr } = await running;
  assert.equal(code, 0, `the program ended with exit code ${code}:\n${stdout}${stderr}`);
  return stdout;
}

/** The flags that lead `quoratectl` to a cluster. */
export const flagsFor = (cluster: { readonly servers: readonly string[]; readonly clusterName: string }): string[] => [
  `--servers=${cluster.servers.join(',')}`,
  `--cluster-name=${cluster.clusterName}`,
];
