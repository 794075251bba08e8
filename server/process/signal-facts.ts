/** What Node.js does not tell about signals: whether SIGHUP was ignored at the start, and who has sent a SIGINT. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, fstatSync, openSync } from 'node:fs';
import type { Socket } from 'node:net';
import { isatty } from 'node:tty';
import { within } from './clock.js';
import { ownProcess, processFile } from './process-table.js';

const WITNESS_WAIT_MS = 1_000;

/** The launchers in deploy/bin/ set it to `ignored` or `default`. It is not true of our children. */
const launcherSays = process.env['_QUORATE_SIGHUP'];
delete process.env['_QUORATE_SIGHUP'];

/** Without a launcher, as under `node FILE`, only the traces of `nohup` are left. */
export function hangupAtStart(): 'ignored' | 'default' | 'unknown' {
  if (launcherSays === 'ignored' || launcherSays === 'default') return launcherSays;
  // Only the `nohup` of Linux replaces standard input too.
  if (isatty(1) || isatty(2) || (isatty(0) && process.platform === 'linux')) return 'default';
  // It replaces a terminal with an input that is open for writing only.
  if (/^flags:.*1$/m.test(processFile(process.pid, 'fdinfo/0'))) return 'ignored';
  if (/^SigIgn:.*[13579bdf]$/m.test(processFile(process.ppid, 'status'))) return 'ignored';
  // Bash and zsh name the program that they start in `_`. Other parents only pass it on.
  const isNamed = process.env['_']?.endsWith('/nohup') === true;
  if (isNamed && !processFile(process.ppid, 'environ').includes('/nohup\0')) return 'ignored';
  const outputs = [fstatSync(1), fstatSync(2)];
  return outputs.every((output) => output.isFIFO() || output.isSocket()) ? 'default' : 'unknown';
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
 * Ctrl-C reaches the whole process group, while a program signals only us. So an idle child serves as a witness. The
 * result ends it, and tells whether a SIGINT was Ctrl-C. In doubt it was, because a script must not go on after that.
 */
export function startCtrlCWitness(): () => Promise<boolean> {
  const isForeground = (): boolean => ownProcess()?.isForeground !== false;
  let witness: ChildProcess;
  try {
    witness = spawn('cat', { stdio: ['pipe', 'ignore', 'ignore'] });
  } catch {
    return () => Promise.resolve(isForeground());
  }
  const ended = once(witness, 'exit').catch(() => undefined);
  const input = witness.stdin as Socket | undefined;
  witness.unref();
  input?.unref();
  return async () => {
    input?.destroy();
    const end = await within(WITNESS_WAIT_MS, ended);
    return end?.[0] !== 0 && isForeground();
  };
}
