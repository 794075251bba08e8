/** A command's standard streams, signals and child programs. */
import { isatty, type ReadStream } from 'node:tty';
import { drained, handleSignals, interruption, onOutputFailure } from '../../../server/process/command-signals.js';
import { shareStandardStreams, standardInput } from '../../../server/log/command-streams.js';
import { memorySizeBytes } from '../../../server/memory/memory-size.js';
import { ownProcess } from '../../../server/process/process-table.js';
import { exitCodes, SilentFailure } from '../command-error.js';
import { type ChildEnd, type ChildRun, runChild } from './child-process.js';
import { createInput, type Input, readText } from './input.js';

const BACKLOG_BYTES_MAX = 256 * 1024 * 1024;
const BACKLOG_BYTES_MIN = 1024 * 1024;
/** What the process needs beside the backlog: Node.js, the client's buffers and garbage. */
const PROCESS_BYTES = 112 * 1024 * 1024;
/** In a small container, the backlog takes at most this share of the memory. */
const BACKLOG_SHARE_MAX = 1 / 4;
/** The memory that a waiting write takes beside its bytes. */
const WRITE_OVERHEAD_BYTES = 256;

export interface Terminal extends Input {
  out(chunk: string | Uint8Array): void;
  readonly complain: (text: string) => void;
  /** Reads a line without echo. The prompt may be empty. It goes to standard output, as in etcdctl. */
  readSecret(prompt: string): Promise<string>;
  /** From now on, prompts go to standard error, so that they do not spoil an output that is data. */
  promptOnStderr(): void;
  /** Writes everything that was passed to `out`. */
  flush(): void;
  /** Flushes, and waits until the reader has taken it, so that a long output does not gather in memory. */
  drain(): Promise<void>;
  /** The reader is so far behind that the command should wait, or leave out lines that only report progress. */
  isBacklogged(bytes_max?: number): boolean;
  /** In characters; undefined where the output is no terminal. */
  readonly columns: number | undefined;
  /** A person can see the output, and answer a question. */
  isInteractive(): boolean;
  /**
   * For a long-running command: exits the process once the reader, such as `head`, closes the output. Other commands
   * finish their work without output, so that their exit code is accurate.
   */
  exitWhenOutputCloses(exitCode: number): void;
  /**
   * Aborts on `SIGINT`, `SIGTERM` or `SIGHUP`, with the signal's name as the reason. Before the first call, a signal
   * terminates the process at once.
   */
  interruption(): AbortSignal;
  /** Runs a program that shares this process's output. Resolves when the program has exited. */
  run(child: ChildRun): Promise<ChildEnd>;
}

let backlog_bytes_max: number | undefined;
function backlogLimit(): number {
  if (backlog_bytes_max === undefined) {
    const memory_bytes = memorySizeBytes();
    backlog_bytes_max = Math.min(BACKLOG_BYTES_MAX, memory_bytes * BACKLOG_SHARE_MAX, memory_bytes - PROCESS_BYTES);
  }
  return Math.max(BACKLOG_BYTES_MIN, backlog_bytes_max);
}

export function processTerminal(): Terminal {
  shareStandardStreams();
  handleSignals(exitCodes.interrupted);
  const stdin = standardInput();
  const next = async (): Promise<Buffer | undefined> => (await stdin.next()).value;
  const input = createInput(next);
  let readHidden: ReturnType<typeof hiddenInput> | undefined;
  let promptsOnStderr = false;
  let exitCodeWhenClosed: number | undefined;
  onOutputFailure((error) => {
    if (error.code === 'EPIPE') return exitCodeWhenClosed;
    process.stderr.write(`Error: cannot write the output: ${error.message}\n`);
    return exitCodes.io;
  });
  let chunks: (string | Uint8Array)[] = [];
  let waitingWrites = 0;
  const onWritten = (): void => {
    waitingWrites--;
  };
  const flush = (): void => {
    if (chunks.length === 0) return;
    const parts = chunks.map((chunk) => (typeof chunk === 'string' ? Buffer.from(chunk) : chunk));
    waitingWrites++;
    process.stdout.write(Buffer.concat(parts), onWritten);
    chunks = [];
  };
  return {
    out: (chunk) => void chunks.push(chunk),
    flush,
    drain: () => {
      flush();
      return drained();
    },
    isBacklogged: (bytes_max = backlogLimit()) =>
      process.stdout.writableLength + waitingWrites * WRITE_OVERHEAD_BYTES > bytes_max,
    columns: process.stdout.columns,
    isInteractive: () => [0, 1, 2].every((descriptor) => isatty(descriptor)),
    exitWhenOutputCloses: (exitCode) => {
      exitCodeWhenClosed = exitCode;
    },
    interruption,
    run: (child) => {
      flush();
      return runChild(child, 'inherit');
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
        else process.stdout.write(text);
      };
      try {
        if (isatty(0)) {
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

const CTRL_C = '\x03';
const CTRL_D = '\x04';
const CTRL_U = '\x15';
const ERASE = ['\x7f', '\b'];

/**
 * Reads a password at a terminal without showing it.
 * Raw mode turns the terminal's line editing off with its echo, so the usual keys are handled here.
 */
function hiddenInput(stdin: ReadStream, next: () => Promise<Buffer | undefined>) {
  const decoder = new TextDecoder();
  /** Characters that were typed or pasted ahead. */
  const ahead: string[] = [];
  return async (showPrompt: () => void): Promise<string> => {
    const typed: string[] = [];
    const restore = (): void => void stdin.setRawMode(false);
    process.once('exit', restore);
    stdin.setRawMode(true);
    try {
      showPrompt();
      for (;;) {
        const character = ahead.shift();
        if (character === undefined) {
          const chunk = await next();
          if (chunk === undefined) return typed.join('');
          ahead.push(...decoder.decode(chunk, { stream: true }).replaceAll('\r\n', '\n'));
        } else if (['\r', '\n', CTRL_D].includes(character)) return typed.join('');
        else if (character === CTRL_C) interrupt();
        else if (character === CTRL_U) typed.length = 0;
        else if (ERASE.includes(character)) typed.pop();
        else typed.push(character);
      }
    } finally {
      process.off('exit', restore);
      restore();
    }
  };
}

/** Raw mode stops Ctrl-C from raising SIGINT, so this sends it to the process group, including a calling script. */
function interrupt(): never {
  if (ownProcess()?.isForeground === true) {
    process.stdin.setRawMode(false);
    process.kill(0, 'SIGINT');
    // The command would finish before the event loop delivers the signal.
    process.emit('SIGINT', 'SIGINT');
  }
  throw new SilentFailure(exitCodes.interrupted);
}
