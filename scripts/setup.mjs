/**
 * Brings a clone to where `quorate` runs: packages, the NATS server, the build. Each step looks first and does nothing
 * when there is nothing to do. Plain JavaScript on Node's own modules, because nothing else is there yet.
 */
import '../deploy/bin/check-node.js';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { hasCurrentCopy, hasWorkingCopy, makeCopy, removeCopy } from '../deploy/nats-package/into-clone.mjs';
import { bindPrebuilds } from './bind-locally.mjs';
import { buildPage, bundle, compileAll, compilePackage, hasRecentPrograms, transpile } from './setup/build.mjs';
import { fail, isInstalled, report } from './setup/commands.mjs';
import { lock } from './setup/lock.mjs';
import { bindingFolder, hasLockedPackages, installPackages, isPruned } from './setup/packages.mjs';
import { inRoot, remove, root, stamps } from './setup/sources.mjs';

const install = () => installPackages({ needsStorage: true });
const transpilePrograms = () => transpile('--without-tests');
const forgetBuild = () => remove(stamps.checked, stamps.page);

/** The steps for each flag. Only `compileAll` checks the types, which takes longer than all the rest of a build. */
const goals = {
  '--all': [install, installNatsServer, compileAll, bundle, buildPage],
  '--rebuild': [install, forgetBuild, compileAll, bundle, buildPage],
  '--tests': [install, installNatsServer, transpile, bundle, buildPage],
  '--programs': [install, installNatsServer, transpilePrograms, bundle, buildPage],
  '--modules': [install, transpile],
  '--dependencies': [install],
  '--package': [preparePackage],
};

async function main(goal = '--all') {
  if (!Object.hasOwn(goals, goal)) fail(`the set-up has no flag ${goal}: give one of ${Object.keys(goals).join(', ')}`);
  await lock(report);
  if (goal === '--programs' && isPruned() && hasRecentPrograms()) return installNatsServer();
  for (const step of goals[goal]) await step();
}

/**
 * Builds the package for `npm pack` and for an installation from a git URL: the programs without their tests, and
 * RocksDB with binaries that Node.js loads, so that installing compiles nothing.
 */
async function preparePackage() {
  const isForProduction = hasLockedPackages({ withDev: false }) && !existsSync(inRoot('node_modules/typescript'));
  const isPacking = ['pack', 'publish'].includes(process.env.npm_command);
  if (isForProduction && !isPacking) return report('skipping the build: development dependencies are not installed');
  await installPackages({ needsStorage: false });
  bindPrebuilds(bindingFolder);
  compileNothing(bindingFolder);
  await compilePackage();
  await bundle();
  await buildPage();
  removeLinkToTemporaryClone();
}

/**
 * For `npm install -g GIT-URL`, npm runs a second npm in a temporary clone. That one inherits "global" and replaces the
 * package's folder with a link to the clone, which is deleted afterwards. The first npm needs its empty folder back.
 */
function removeLinkToTemporaryClone() {
  const { npm_config_global_prefix: prefix, _PACOTE_NO_PREPARE_: fromGit } = process.env;
  // The link of `npm link` or `npm install -g .` is wanted.
  if (prefix === undefined || fromGit === undefined) return;
  const folder = join(prefix, 'lib', 'node_modules', 'quorate');
  if (!existsSync(folder) || !lstatSync(folder).isSymbolicLink() || realpathSync(folder) !== root) return;
  unlinkSync(folder);
  mkdirSync(folder);
}

/** Where its binary does not load, npm would compile it for minutes, and another package takes its place there. */
function compileNothing(folder) {
  const path = join(folder, 'package.json');
  const description = JSON.parse(readFileSync(path, 'utf8'));
  // Not in place: npm may have linked the file from elsewhere.
  writeFileSync(`${path}.next`, `${JSON.stringify({ ...description, scripts: {}, gypfile: false }, null, 2)}\n`);
  renameSync(`${path}.next`, path);
}

/** A copy in the clone needs no root, and changes nothing in the system. */
async function installNatsServer() {
  if (process.env.QUORATE_SETUP_NATS === 'no' || hasCurrentCopy()) return;
  // An outdated copy would hide the server on PATH.
  if (isInstalled('nats-server')) return removeCopy();
  const hasCopy = makeCopy(isInstalled, report);
  if (hasCopy) return;
  if (hasWorkingCopy()) return report('could not update the NATS server; using the older one in .cache/');
  removeCopy();
  fail(
    "nats-server is missing. Install it with your system's packages, as in `sudo dnf install nats-server` or " +
      '`brew install nats-server`.\n' +
      'Or install Go (https://go.dev/dl), and it will be built from source, without root.\n' +
      'Or put nats-server 2.9 or newer on PATH: https://github.com/nats-io/nats-server/releases',
  );
}

await main(process.argv[2]).catch((error) => {
  // A full disk, or files that an earlier run with sudo has left.
  if (error.syscall !== undefined) fail(`the set-up failed: ${error.message}`);
  throw error;
});
