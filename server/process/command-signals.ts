/** Signal handling and exit for command-line programs. This file reports events to signal-rules.ts, and obeys it. */
import { setMaxListeners } from 'node:events';
import { closeSync } from 'node:fs';
import { constants } from 'node:os';
import type { Writable } from 'node:stream';
import { nextTurn, pause } from '../system/clock.js';
import { loadLibc } from '../system/libc.js';
import { hangupAtStart, hasControllingTerminal, startCtrlCWitness } from './signal-facts.js';
import { type Ending, type Event, type State, transition } from './signal-rules.js';
import { hasFileWork } from './stuck-disk.js';
import { written } from '../log/command-streams.js';

/** How long the last lines of an interrupted command wait for their reader. */
const LAST_LINES_MS = 1_000;
const STANDARD_DESCRIPTORS = [0, 1, 2];

const stop = new AbortController();
// Each watch of `watch -i` adds a listener.
setMaxListeners(0, stop.signal);
let state: State = { hangup: 'default', hasTerminal: false, ending: 'at once' };
/** A server does not call `handleSignals`, and has listeners of its own. */
let handlesSignals = false;
let askWitness: ReturnType<typeof startCtrlCWitness> | undefined;
let asking: Promise<void> | undefined;
let exiting: Promise<void> | undefined;

function report(event: Event): void {
  const step = transition(state, event);
  state = step.state;
  if (step.askWitness) asking = askWitness?.().then((answer) => report({ type: 'witnessAnswered', answer }));
  if (step.stop !== undefined) stop.abort(step.stop);
  if (step.flushAndExit !== undefined) exiting = exit(step.flushAndExit);
  if (step.exitNow !== undefined) exitNow(step.exitNow);
}

const receive = (signal: NodeJS.Signals): void => report({ type: 'signal', signal });

/** Call it once, at the start of a command. `State` explains `interruptedCode`. */
export function handleSignals(interruptedCode?: number): void {
  handlesSignals = true;
  state = { ...state, hangup: hangupAtStart(), hasTerminal: hasControllingTerminal(), interruptedCode };
  if (state.hangup !== 'default') listenTo('SIGHUP');
  if (interruptedCode !== undefined) listenTo('SIGINT');
  // The launcher's own listener would wait for a blocked pipe.
  if (process.pid === 1) listenTo('SIGTERM');
}

/** Call only where needed: with a listener, the signal cannot interrupt a long computation. */
function listenTo(signal: NodeJS.Signals): void {
  if (!handlesSignals || process.listeners(signal).includes(receive)) return;
  if (signal === 'SIGINT' && state.hasTerminal) askWitness = startCtrlCWitness();
  process.on(signal, receive);
}

/** If the use of `nohup` is unknown, children ignore SIGHUP only with a terminal: without one there is no hang-up. */
export const childrenIgnoreHangup = (): boolean =>
  state.hangup === 'ignored' || (state.hangup === 'unknown' && state.hasTerminal);

/** Whether the interruption is Ctrl-C, which has reached our children too. */
export const isCtrlC = (): boolean => state.isCtrlC === true;

/** Aborts at the first signal, whose name is its reason. Unless `ending` is 'at once', the command then ends itself. */
export function interruption(ending: Ending = 'at a second signal'): AbortSignal {
  report({ type: 'endingChosen', ending });
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) listenTo(signal);
  return stop.signal;
}

/** For a command whose child has caught Ctrl-C, and has chosen the exit code. */
export async function keepExitCode(): Promise<void> {
  // The child's exit can be reported before our own SIGINT.
  await receiveSignals();
  report({ type: 'childCaughtCtrlC' });
}

/** Stops the command when a write to standard output fails, if `exitCodeOf` has an exit code for the error. */
export function onOutputFailure(exitCodeOf: (error: NodeJS.ErrnoException) => number | undefined): void {
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (state.outputFailureCode !== undefined) return;
    const code = exitCodeOf(error);
    if (code !== undefined) report({ type: 'outputFailed', code });
  });
}

/** Waits until the stream's output is written, or at most LAST_LINES_MS after a signal. */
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
export async function exit(code: number): Promise<void> {
  report({ type: 'flushing' });
  await writtenInTime(process.stdout);
  await writtenInTime(process.stderr);
  // [safety] An exit would swallow a signal that came during the last stretch of work.
  await receiveSignals();
  if (state.hasTerminal) process.removeAllListeners('SIGINT');
  // Always end the witness: as an orphan, it would stay a zombie in a container whose first process reaps none.
  const answer = await askWitness?.();
  report({ type: 'flushed', code, answer });
}

/** Lets pending signals be handled. The event loop is only sure to poll for signals between two of these turns. */
export async function receiveSignals(): Promise<void> {
  await nextTurn();
  await nextTurn();
  await asking;
}

function exitNow(end: number | NodeJS.Signals): never {
  const code = typeof end === 'number' ? end : 128 + constants.signals[end];
  // Registered last, so that the other exit listeners clean up first.
  process.once('exit', () => {
    if (typeof end === 'string') raise(end);
    if (hasFileWork()) exitBesideThreads(code);
    // Otherwise Node.js restores the descriptors' initial modes, overriding those of a program such as `less`.
    else for (const descriptor of STANDARD_DESCRIPTORS) closeSync(descriptor);
  });
  return process.exit(code);
}

/** Kills this process with the signal. Returns if this is PID 1 of a container, for which Linux ignores the signal. */
function raise(signal: NodeJS.Signals): void {
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
}

/** Exits without waiting for a thread that is blocked on a pipe. Without the C library, only a signal can do that. */
function exitBesideThreads(code: number): void {
  try {
    loadLibc()('void _exit(int)', code);
  } catch {
    if (code !== 0) raise('SIGTERM');
  }
}
