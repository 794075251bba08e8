/** How the set-up runs other programs, and reports to the user. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import { delimiter, join } from 'node:path';
import { claimFor } from './lock.mjs';
import { root } from './sources.mjs';

const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'];

export function report(what) {
  process.stderr.write(`quorate: ${what}\n`);
}

export function fail(what, exitCode = 1) {
  report(what);
  process.exit(exitCode);
}

/** Debian keeps servers in sbin, which is on the administrator's PATH only. */
export function isInstalled(program) {
  const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin', '/usr/local/sbin', '/usr/local/bin'];
  return folders.some((folder) => existsSync(join(folder, program)));
}

/**
 * Returns whether the program succeeded. A signal kills it at once: an interrupted npm would go on unpacking for a long
 * time, and then remove packages. The step has no stamp yet, so the next set-up repeats it.
 */
export async function run(program, args, cwd = root) {
  const child = spawn(program, args, { cwd, stdio: ['ignore', 2, 2] });
  let interruption;
  const interrupt = (signal) => {
    interruption = signal;
    child.kill('SIGKILL');
  };
  for (const signal of signals) process.on(signal, interrupt);
  const withdraw = claimFor(child.pid);
  const [exitCode] = await once(child, 'exit').catch(({ code }) => fail(`${program} cannot be started: ${code}`));
  withdraw?.();
  for (const signal of signals) process.off(signal, interrupt);
  if (interruption !== undefined) {
    fail('the set-up was interrupted. Run the command again to finish it.', 128 + constants.signals[interruption]);
  }
  return exitCode === 0;
}
