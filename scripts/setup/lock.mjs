/**
 * Lets one set-up at a time work in a clone, as when `npm start` and `npm test` begin in two shells.
 *
 * A set-up writes a claim, a file named after its process, and then looks for the claims of other running processes. If
 * there is one, it withdraws its own and tries again later. Its children get claims too, since they outlive a set-up
 * that is killed. The claim of a process that has exited counts for nothing, so no lock is ever left behind.
 */
import { mkdirSync, readFileSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { inRoot } from './sources.mjs';

const folder = inRoot('.cache', 'setting-up');
const START_TIME_FIELD = 19;

/** Holds the lock until this process exits. */
export async function lock(report) {
  for (let attempt = 0; ; attempt++) {
    const withdraw = claimFor(process.pid);
    if (withdraw === undefined) return;
    const rival = readdirSync(folder).find(isRival);
    if (rival === undefined) {
      process.once('exit', withdraw);
      return;
    }
    withdraw();
    if (attempt === 0) report(`waiting for another set-up of this clone (process ${parseInt(rival)})`);
    await sleep(100 + 400 * Math.random());
  }
}

/** Returns the function that withdraws the claim, or undefined if no claim is needed. */
export function claimFor(pid) {
  const name = nameOf(pid);
  if (name === undefined) return undefined;
  try {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, name), '');
  } catch (error) {
    // A read-only clone can run if it is built. For a read-only file system, mkdir reports ENOENT.
    if (['EACCES', 'EROFS', 'ENOENT'].includes(error.code)) return undefined;
    throw error;
  }
  return () => rmSync(join(folder, name), { force: true });
}

function isRival(name) {
  const pid = parseInt(name);
  if (nameOf(pid) === name) return pid !== process.pid;
  rmSync(join(folder, name), { force: true });
  return false;
}

/** Undefined once the process has exited. Containers soon reuse an ID, so on Linux the name has the start time too. */
function nameOf(pid) {
  try {
    if (process.platform !== 'linux') {
      process.kill(pid, 0);
      return String(pid);
    }
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').pop().split(' ');
    const isZombie = fields[0] === 'Z';
    return isZombie ? undefined : `${pid}-${fields[START_TIME_FIELD]}`;
  } catch {
    return undefined;
  }
}
