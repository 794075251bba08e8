/**
 * How a command takes signals, and how it ends.
 *
 * A shell stops its script at Ctrl-C only if the command ends by SIGINT, so at a terminal that replaces the exit code.
 * Node.js forgets at its start whether `nohup` has made it ignore SIGHUP. So a command ignores that signal whenever its
 * streams look as `nohup` leaves them.
 */
import { setMaxListeners } from 'node:events';
import { closeSync, constants as files, openSync } from 'node:fs';
import { constants } from 'node:os';
import type { Writable } from 'node:stream';
import { isatty } from 'node:tty';
import { nextTurn, pause } from './clock.js';
import { loadLibc } from './libc.js';
import { hasFileWork } from './stuck-disk.js';
import { written } from './command-streams.js';

/** How long the last lines of an interrupted command wait for their reader. */
const LAST_LINES_MS = 1_000;
const STANDARD_DESCRIPTORS = [0, 1, 2];

const terminals = STANDARD_DESCRIPTORS.filter((descriptor) => isatty(descriptor));
/** Only the `nohup` of Linux replaces standard input too. */
const mayBeUnderNohup = terminals.every((descriptor) => descriptor === 0 && process.platform !== 'linux');

/** When signals end the process. */
type Ending = 'at once' | 'at a second signal' | 'never';

const stop = new AbortController();
// Each watch of `watch -i` listens.
setMaxListeners(0, stop.signal);
let receive: ((signal: NodeJS.Signals) => void) | undefined;
let ends: Ending = 'at once';
let isCtrlCPending = false;
let outputFailureCode: number | undefined;
let exiting: Promise<never> | undefined;

/**
 * `interruptedCode` is the exit code after SIGINT without a terminal, and after a second signal. Without one, the
 * signal itself ends the process.
 */
export function handleSignals(interruptedCode?: number): void {
  const hasTerminal = hasControllingTerminal();
  receive = (signal) => {
    // A hang-up arrives twice: from the shell, and from the kernel.
    if (signal === 'SIGHUP' && (mayBeUnderNohup || stop.signal.aborted)) return;
    if (signal === 'SIGINT' && hasTerminal) isCtrlCPending = true;
    const isRepeated = stop.signal.aborted;
    stop.abort(signal);
    if (ends === 'never' || (ends === 'at a second signal' && !isRepeated)) return;
    exitNow(signal === 'SIGINT' || isRepeated ? (interruptedCode ?? signal) : signal);
  };
  if (mayBeUnderNohup) listenTo('SIGHUP');
  if (interruptedCode !== undefined) listenTo('SIGINT');
  // The launcher's own listener would wait for a blocked pipe.
  if (process.pid === 1) listenTo('SIGTERM');
}

/** Only where needed: a listener cannot end a process that computes for long. */
function listenTo(signal: NodeJS.Signals): void {
  if (receive !== undefined && !process.listeners(signal).includes(receive)) process.on(signal, receive);
}

function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', files.O_RDONLY | files.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

export const ignoresHangup = (): boolean => receive !== undefined && mayBeUnderNohup;

/** Aborts at the first signal, whose name is its reason. Unless `ending` is 'at once', the command then ends itself. */
export function interruption(ending: Ending = 'at a second signal'): AbortSignal {
  ends = ending;
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) listenTo(signal);
  return stop.signal;
}

/** For a command whose child has caught Ctrl-C, and has chosen the exit code. */
export async function keepExitCode(): Promise<void> {
  // The child's exit can be reported before our own SIGINT.
  await receiveSignals();
  isCtrlCPending = false;
}

/** Stops the command when a write to standard output fails, if `exitCodeOf` has an exit code for the error. */
export function onOutputFailure(exitCodeOf: (error: NodeJS.ErrnoException) => number | undefined): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (outputFailureCode !== undefined) return;
    outputFailureCode = exitCodeOf(error);
    if (outputFailureCode === undefined) return;
    stop.abort('SIGPIPE');
    if (ends === 'at once') exiting = exit(outputFailureCode);
  });
}

/** Waits for the reader, but only briefly after a signal. */
function writtenInTime(stream: Writable): Promise<unknown> {
  return new Promise((resolve) => {
    const giveUp = (): void => void pause(LAST_LINES_MS).then(resolve);
    if (stop.signal.aborted) giveUp();
    stop.signal.addEventListener('abort', giveUp);
    void written(stream)
      .then(resolve)
      .then(() => stop.signal.removeEventListener('abort', giveUp));
  });
}

/** Waits for the reader of standard output. The command does not go on if a failed write is ending the process. */
export async function drained(): Promise<void> {
  await writtenInTime(process.stdout);
  await exiting;
}

/** Ends the process once its output is written. */
export async function exit(code: number): Promise<never> {
  // [safety] A signal that cuts off the output must not leave exit code 0.
  if (!stop.signal.aborted) ends = 'at once';
  await writtenInTime(process.stdout);
  await writtenInTime(process.stderr);
  // [safety] An exit would swallow a signal that came during the last stretch of work.
  await receiveSignals();
  if (hasControllingTerminal()) process.removeAllListeners('SIGINT');
  // A program that holds all our streams has sent SIGINT itself, to ask for the regular end.
  if (code === 0 && terminals.length === 0) isCtrlCPending = false;
  return exitNow(outputFailureCode || code);
}

/** A signal waits for the event loop, which is sure to look for one only between two of these turns. */
async function receiveSignals(): Promise<void> {
  await nextTurn();
  await nextTurn();
}

function exitNow(wanted: number | NodeJS.Signals): never {
  const end = isCtrlCPending ? 'SIGINT' : wanted;
  const code = typeof end === 'number' ? end : 128 + constants.signals[end];
  // As the last listener, so that the others clean up first.
  process.once('exit', () => {
    if (typeof end === 'string') raise(end);
    if (hasFileWork()) exitBesideThreads(code);
    // Node.js would reset them to their modes at its start, under a program such as `less` that has set its own.
    else for (const descriptor of STANDARD_DESCRIPTORS) closeSync(descriptor);
  });
  return process.exit(code);
}

/** Returns in the first process of a container, for which Linux ignores the signal. */
function raise(signal: NodeJS.Signals): void {
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}

/** Node.js would wait for a thread that is blocked on a pipe. Without the C library, only a signal avoids that. */
function exitBesideThreads(code: number): void {
  try {
    loadLibc()('void _exit(int)', code);
  } catch {
    if (code !== 0) raise('SIGTERM');
  }
}
