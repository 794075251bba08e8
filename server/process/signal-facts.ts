/** What Node.js does not expose: whether SIGHUP was ignored at the start, and whether a SIGINT came from Ctrl-C. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import { isatty } from 'node:tty';
import { within } from '../system/clock.js';
import { ownProcess } from './process-table.js';

export type Hangup = 'ignored' | 'default' | 'unknown';
/** Whether the witness has seen Ctrl-C. */
export type WitnessAnswer = 'yes' | 'no' | 'unknown';

/** The witness is a `cat`, which exits as soon as its input closes. This limit matters only if it is suspended. */
const WITNESS_WAIT_MS = 5_000;

/**
 * Node.js resets an ignored SIGHUP at its start. The launchers in deploy/bin/ run before that, and pass on `ignored` or
 * `default` in this variable. It is deleted, so that no child inherits it.
 */
const launcherSays = process.env['_QUORATE_SIGHUP'];
delete process.env['_QUORATE_SIGHUP'];

/** How SIGHUP was handled at the start. It may be unknown without a launcher, as under `node FILE` or npm. */
export function hangupAtStart(): Hangup {
  if (launcherSays === 'ignored' || launcherSays === 'default') return launcherSays;
  // `nohup` redirects outputs that are terminals, and on Linux the input too. So a terminal there rules it out.
  if (isatty(1) || isatty(2) || (isatty(0) && process.platform === 'linux')) return 'default';
  // A task runner at a terminal connects all three streams to pipes. `nohup` leaves a file in place of one.
  const isPiped = [0, 1, 2]
    .map((descriptor) => fstatSync(descriptor))
    .every((each) => each.isFIFO() || each.isSocket());
  return isPiped && hasControllingTerminal() ? 'default' : 'unknown';
}

export function hasControllingTerminal(): boolean {
  try {
    closeSync(openSync('/dev/tty', constants.O_RDONLY | constants.O_NONBLOCK));
    return true;
  } catch {
    return false;
  }
}

/**
 * Ctrl-C signals the whole process group, but `kill` signals only this process. So this starts an idle child, the
 * witness, which only Ctrl-C kills. The returned function closes the witness's input, and waits for its end. Exit code
 * 0 means that it was still alive, and death by SIGINT means Ctrl-C. Ctrl-C never reaches a background process.
 */
export function startCtrlCWitness(): () => Promise<WitnessAnswer> {
  const isForeground = (): boolean => ownProcess()?.isForeground !== false;
  let witness: ChildProcess;
  try {
    witness = spawn('cat', { stdio: ['pipe', 'ignore', 'ignore'] });
  } catch {
    return () => Promise.resolve(isForeground() ? 'unknown' : 'no');
  }
  const ended = once(witness, 'exit').catch(() => undefined);
  const input = witness.stdin as Socket | undefined;
  witness.unref();
  input?.unref();
  return async () => {
    input?.destroy();
    const end = await within(WITNESS_WAIT_MS, ended);
    if (end?.[0] === 0 || !isForeground()) return 'no';
    return end?.[1] === 'SIGINT' ? 'yes' : 'unknown';
  };
}
