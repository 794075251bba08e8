/** Gets a clone a NATS server of its own, without root: unpacked from the system's package, or built with Go. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, statSync, utimesSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath, URL } from 'node:url';
import { buildNatsServer, pinFile } from './build.mjs';

/** server/nats-server/program.ts looks for it here. */
const copy = fileURLToPath(new URL('../../.cache/nats-server', import.meta.url));

/** A copy that was made for another machine does not run. */
export const hasWorkingCopy = () => spawnSync(copy, ['-v']).status === 0;
export const hasCurrentCopy = () => hasWorkingCopy() && statSync(copy).mtimeMs >= statSync(pinFile).mtimeMs;
export const removeCopy = () => rmSync(copy, { force: true });

/** Unpacking takes seconds. Building takes a minute or more, and fills Go's caches in the home directory. */
const ways = [
  { program: 'apt-get', doing: "unpacking the system's package of the NATS server", get: unpack },
  { program: 'go', doing: 'building the NATS server, which takes a minute', get: build },
];

/** Tries each way whose program `isInstalled`. False if none has worked. */
export function makeCopy(isInstalled, report) {
  mkdirSync(dirname(copy), { recursive: true });
  for (const { program, doing, get } of ways.filter((way) => isInstalled(way.program))) {
    report(`${doing} (${program}, into .cache/)`);
    const folder = mkdtempSync(`${copy}-`);
    try {
      const made = get(folder);
      run(folder, made, '-v');
      utimesSync(made, new Date(), new Date());
      renameSync(made, copy);
      return true;
    } catch (error) {
      report(error.message);
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  }
  return false;
}

function build(folder) {
  buildNatsServer(join(folder, 'nats-server'));
  return join(folder, 'nats-server');
}

function unpack(folder) {
  try {
    run(folder, 'apt-get', 'download', 'nats-server');
  } catch {
    // The system's lists of packages may be missing or old, and only root can update those.
    mkdirSync(join(folder, 'lists', 'partial'), { recursive: true });
    const ownLists = ['-o', `Dir::State::Lists=${join(folder, 'lists')}`, '-o', `Dir::Cache=${folder}`];
    run(folder, 'apt-get', ...ownLists, 'update');
    run(folder, 'apt-get', ...ownLists, 'download', 'nats-server');
  }
  const debianPackage = readdirSync(folder).find((name) => name.endsWith('.deb'));
  run(folder, 'dpkg', '-x', debianPackage, '.');
  const found = ['sbin', 'bin'].map((each) => join(folder, 'usr', each, 'nats-server')).find(existsSync);
  if (found === undefined) throw new Error(`${debianPackage} has no nats-server in /usr/sbin or /usr/bin`);
  return found;
}

function run(cwd, program, ...args) {
  const { status, error } = spawnSync(program, args, { cwd, stdio: ['ignore', 2, 2] });
  if (status !== 0) throw new Error(`${program} ${args.join(' ')} failed${error ? `: ${error.message}` : ''}`);
}
