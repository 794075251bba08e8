/** A command's standard streams, signals and child programs. */
import { fstatSync, writeFileSync } from 'node:fs';
import { runChild } from './child-process.js';
import type { ChildEnd, ChildRun } from './child-process.js';
import { exitCodes } from '../command-error.js';
import { hiddenInput } from './hidden-input.js';
import { createInput, readText } from './input.js';
import type { Input } from './input.js';

export interface Terminal extends Input {
  out(chunk: string | Uint8Array): void;
  readonly complain: (text: string) => void;
  /** Reads a line, which a terminal does not show. A prompt goes to the output, as in etcdctl; it may be empty. */
  readSecret(prompt: string): Promise<string>;
  /** From now on, prompts go to standard error, so that they do not spoil an output that is data. */
  promptOnStderr(): void;
  /** Writes everything that was passed to `out`. */
  flush(): void;
  /** Flushes, and waits until the reader has taken it, so that a long output does not gather in memory. */
  drain(): Promise<void>;
  /** In characters; undefined where the output is no terminal. */
  readonly columns: number | undefined;
  /** A person can see the output, and answer a question. */
  isInteractive(): boolean;
  /**
   * For a command that would print for long or for ever: ends the process once the output's reader has gone, as `head`
   * does. Other commands then finish their work unseen, so that their exit code is true.
   */
  exitWhenOutputCloses(exitCode: number): void;
  /**
   * Aborts on `SIGINT`, `SIGTERM` or `SIGHUP`, which is its reason. Until this is first called, a signal ends the
   * process at once.
   */
  interruption(): AbortSignal;
  /** Runs a program whose output is ours. Resolves when it has ended. */
  run(child: ChildRun): Promise<ChildEnd>;
}

export function processTerminal(): Terminal & { close(): void } {
  let stdin: AsyncIterator<Buffer, undefined> | undefined;
  const next = async (): Promise<Buffer | undefined> => {
    stdin ??= process.stdin[Symbol.asyncIterator]() as AsyncIterator<Buffer, undefined>;
    return (await stdin.next()).value;
  };
  const input = createInput(next);
  let readHidden: ReturnType<typeof hiddenInput> | undefined;
  let promptsOnStderr = false;
  const output = standardOutput();
  let chunks: (string | Uint8Array)[] = [];
  const flush = (): void => {
    if (chunks.length > 0) output.write(Buffer.concat(chunks.map((chunk) => Buffer.from(chunk as string))));
    chunks = [];
  };
  return {
    out: (chunk) => void chunks.push(chunk),
    flush,
    drain: () => {
      flush();
      return output.written();
    },
    columns: process.stdout.columns,
    isInteractive: () => process.stdin.isTTY && process.stdout.isTTY && process.stderr.isTTY,
    exitWhenOutputCloses: output.exitWhenClosed,
    interruption: interruptions(),
    run: (child) => {
      flush();
      return runChild(child, 'inherit');
    },
    close: () => {
      // An open standard input would keep the process alive.
      if (stdin !== undefined) process.stdin.destroy();
    },
    complain: (text) => {
      flush();
      process.stderr.write(text);
    },
    promptOnStderr: () => {
      promptsOnStderr = true;
    },
    readSecret: async (prompt) => {
      const show = (text: string): void => {
        flush();
        if (prompt === '') return;
        if (promptsOnStderr) process.stderr.write(text);
        else output.write(Buffer.from(text));
      };
      try {
        if (process.stdin.isTTY) {
          readHidden ??= hiddenInput(process.stdin, next);
          return await readHidden(() => show(prompt));
        }
        show(prompt);
        return await readText(input);
      } finally {
        show('\n');
      }
    },
    readAll: () => input.readAll(),
    readChunks: () => input.readChunks(),
    readLine: () => {
      flush();
      return input.readLine();
    },
  };
}

function standardOutput() {
  const { stdout, stderr } = process;
  const isFile = fstatSync(stdout.fd).isFile();
  let exitCodeWhenClosed: number | undefined;
  let written = Promise.resolve();
  const fail = (error: NodeJS.ErrnoException): void => {
    if (error.code !== 'EPIPE') {
      stderr.write(`Error: cannot write the output: ${error.message}\n`);
      process.exit(exitCodes.io);
    }
    if (exitCodeWhenClosed !== undefined) process.exit(exitCodeWhenClosed);
  };
  stdout.on('error', fail);
  stderr.on('error', () => undefined);
  return {
    write: (bytes: Uint8Array): void => {
      if (!isFile) {
        written = new Promise((resolve) => stdout.write(bytes, () => resolve()));
        return;
      }
      // [safety] process.stdout ignores it when a full disk takes only a part of a write.
      try {
        writeFileSync(stdout.fd, bytes);
      } catch (error) {
        fail(error as NodeJS.ErrnoException);
      }
    },
    written: () => written,
    exitWhenClosed: (exitCode: number): void => {
      exitCodeWhenClosed = exitCode;
    },
  };
}

/** A command that awaits an interruption ends cleanly at the first signal; a second one ends the process. */
function interruptions(): () => AbortSignal {
  let waiting: AbortController | undefined;
  const interrupt = (signal: NodeJS.Signals): void => {
    if (waiting === undefined || waiting.signal.aborted) process.exit(exitCodes.interrupted);
    waiting.abort(signal);
  };
  process.on('SIGINT', interrupt);
  return () => {
    if (waiting === undefined) process.on('SIGTERM', interrupt).on('SIGHUP', interrupt);
    waiting ??= new AbortController();
    return waiting.signal;
  };
}
