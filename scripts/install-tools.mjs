/** Installs the packages that only one tool needs in .cache/, where no compiler, test or newcomer meets them. */
import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { fail, report } from './setup/commands.mjs';
import { inRoot, readStamp, writeStamp } from './setup/sources.mjs';

/** `source` is a folder of the clone with a package.json and its lock. Returns the folder that has the packages. */
export function installTools(source) {
  const folder = `.cache/${basename(source)}`;
  const lock = readFileSync(inRoot(source, 'package-lock.json'), 'utf8');
  const stamp = `${folder}/node_modules/.installed-lock`;
  if (readStamp(stamp) !== lock) {
    report(`installing the packages of ${source}`);
    for (const file of ['package.json', 'package-lock.json']) cpSync(inRoot(source, file), inRoot(folder, file));
    // A tool finds its peers, such as ESLint, in the clone's own node_modules.
    const flags = ['--omit=peer', '--ignore-scripts', '--no-audit', '--no-fund', '--prefer-offline'];
    const { status } = spawnSync('npm', ['ci', ...flags], { cwd: inRoot(folder), stdio: ['ignore', 2, 2] });
    if (status !== 0) fail(`npm could not install the packages of ${source}. Check the network, and try again.`);
    writeStamp(stamp, lock);
  }
  return realpathSync(inRoot(folder));
}
