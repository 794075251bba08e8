/** Installs the npm packages, unless node_modules is complete and fits this machine. */
import { spawnSync } from 'node:child_process';
import { cpSync, existsSync, lstatSync, mkdirSync, readdirSync, renameSync, unlinkSync } from 'node:fs';
import { basename, join } from 'node:path';
import { bindPrebuilds } from '../bind-locally.mjs';
import { fail, report, run } from './commands.mjs';
import { inRoot, readJson, readStamp, remove, root, stamps, versionOf, writeStamp } from './sources.mjs';

export const bindingFolder = inRoot('node_modules', 'rocksdb');
/** npm writes its list of the installed packages last. */
const npmList = 'node_modules/.package-lock.json';
/** npm replaces a link with a folder, and so does the set-up: the link's target may belong to another clone. */
const isLinked = () => lstatSync(inRoot('node_modules'), { throwIfNoEntry: false })?.isSymbolicLink() === true;
/** Where npm installs. It is inside node_modules, because that may be a mount point. */
const stagingFolder = () => (isLinked() ? '.cache/staged' : 'node_modules/.staged');
const compilerBinary = `@typescript/typescript-${process.platform}-${process.arch}/package.json`;
/** These need binaries. npm silently leaves out a binary that does not fit the machine or the Node.js that installs. */
const nativePackages = ['vite', 'lightningcss', '@node-rs/crc32', compilerBinary];

/**
 * The stamp says that this installation has finished, and works on this machine. One without a stamp, such as that of
 * the user's own `npm install`, is examined before it is replaced.
 */
export async function installPackages({ needsStorage }) {
  const isComplete = hasLockedPackages() && existsSync(bindingFolder);
  if (isComplete && readStamp(stamps.installed) === describeInstallation()) return;
  const fits = isComplete && loads(...nativePackages) && (!needsStorage || storageLoads());
  if (!fits) await install();
  if (!needsStorage) return;
  if (!fits && !storageLoads()) await compileStorage();
  try {
    writeStamp(stamps.installed, describeInstallation());
  } catch (error) {
    // Read-only packages, as in a container's image, are examined each time.
    if (!['EACCES', 'EROFS'].includes(error.code)) throw error;
  }
}

/** Whether the programs have their packages, but the build has not, as after `npm prune --omit=dev`. */
export const isPruned = () =>
  !hasLockedPackages() && hasLockedPackages({ withDev: false }) && loads('@node-rs/crc32') && storageLoads();

/** The lock never marks a link as `dev`, but only its target. */
export function hasLockedPackages({ withDev = true } = {}) {
  const installed = listInstalled();
  return Object.entries(readJson('package-lock.json').packages)
    .filter(([path, { optional }]) => path !== '' && (!optional || path in installed))
    .filter(([, { dev, devOptional, link }]) => withDev || !(dev || devOptional || link))
    .every(([path, { version }]) => installed[path]?.version === version && existsSync(inRoot(path, 'package.json')));
}

function listInstalled() {
  try {
    return readJson(npmList).packages;
  } catch {
    return {}; // missing, or half written
  }
}

function describeInstallation() {
  const libc = process.report.getReport().header.glibcVersionRuntime ?? 'no glibc';
  return [process.versions.node, process.platform, process.arch, libc, versionOf(npmList)].join('\n');
}

async function install() {
  const [manager] = /^(pnpm|yarn|bun|deno)/.exec(basename(process.env.npm_execpath ?? '')) ?? [];
  if (manager !== undefined) fail(`${manager} cannot install from package-lock.json: use npm, as in "npm start".`);
  report('installing packages (npm ci)');
  // `npm ci` begins by deleting all packages, so it runs in a folder of its own.
  const staging = stagingFolder();
  remove(staging);
  // A failed installation must not keep the space, which may have run out.
  process.prependOnceListener('exit', () => remove(staging));
  for (const name of ['package.json', 'package-lock.json', '.npmrc', 'scripts/node-gyp']) {
    if (existsSync(inRoot(name))) cpSync(inRoot(name), inRoot(staging, name), { recursive: true, dereference: true });
  }
  // No install scripts: the packages with one bring their binaries along, and may compile needlessly.
  const flags = ['--ignore-scripts'];
  // Whatever the calling npm or the user's .npmrc says, this installs everything, here and for this machine.
  flags.push('--include=dev', '--include=optional', '--include=peer', '--no-global', '--no-dry-run');
  flags.push(`--os=${process.platform}`, `--cpu=${process.arch}`, '--no-engine-strict');
  // npm would warn of outdated packages that only tests use.
  flags.push('--no-audit', '--no-fund', '--loglevel=error');
  await npm(['ci', ...flags], inRoot(staging));
  // npm also exits with 0 on a full disk.
  if (!existsSync(inRoot(staging, npmList))) {
    fail(
      `npm ci left no ${npmList}: the disk is probably full.\n` +
        'The old packages stay until the new ones are there. If there is no room for both, delete node_modules.',
    );
  }
  // npm silently leaves out an optional package that it cannot download.
  if (existsSync(bindingFolder) && !existsSync(inRoot(staging, 'node_modules/rocksdb'))) {
    fail('npm could not get the package rocksdb. Check the network, and try again.');
  }
  replacePackages(staging);
  const broken = nativePackages.find((name) => !loads(name));
  if (broken === undefined) return;
  const machine = `${process.platform}-${process.arch}`;
  fail(`npm got no binary of ${broken} for ${machine}. Check the network, and try again. (${loadError(broken)})`);
}

/** npm's list goes first and comes last, so that the next set-up sees an interruption. */
function replacePackages(staging) {
  const entriesOf = (folder) => readdirSync(inRoot(folder, 'node_modules')).map((name) => join('node_modules', name));
  if (isLinked()) {
    unlinkSync(inRoot('node_modules'));
    mkdirSync(inRoot('node_modules'));
  }
  remove(npmList, ...entriesOf('.').filter((path) => path !== staging));
  const packages = entriesOf(staging).filter((path) => path !== npmList);
  for (const path of [...packages, npmList]) renameSync(inRoot(staging, path), inRoot(path));
  remove(staging);
}

/** RocksDB's first package comes compiled for x64 and for macOS, its second one for arm64 on Linux too. */
function storageLoads() {
  // The ready-made binaries clash with the symbols of Node.js; see bind-locally.mjs.
  if (process.platform === 'linux') bindPrebuilds(bindingFolder);
  return loads('rocksdb') || loads('@harperfast/rocksdb-js');
}

async function compileStorage() {
  if (process.arch === 'arm64') fail(`RocksDB does not load on arm64: ${loadError('@harperfast/rocksdb-js')}`);
  report(
    'RocksDB has no prebuilt binary for this machine: compiling it, which is slow and needs g++, make and python3',
  );
  await npm(['rebuild', 'rocksdb', '--foreground-scripts', '--no-ignore-scripts']);
  const cause = loadError('rocksdb');
  if (cause !== undefined) {
    const advice = 'Install a C++ compiler, make and python3, then run: npm rebuild rocksdb';
    fail(`RocksDB could not be loaded (${cause}). ${advice}`);
  }
}

/** In a process of its own: a binary that does not fit may abort the one that loads it. */
function loadError(...names) {
  const script = names.map((name) => `require('${name}');`).join('');
  const { status, signal, stderr } = spawnSync(process.execPath, ['-e', script], { cwd: root, encoding: 'utf8' });
  return status === 0 ? undefined : (/^\w*Error\b.*/m.exec(stderr)?.[0] ?? signal ?? `exit code ${status}`);
}

function loads(...names) {
  return loadError(...names) === undefined;
}

async function npm(args, cwd) {
  const [program, ...before] = process.env.npm_execpath ? [process.execPath, process.env.npm_execpath] : ['npm'];
  const hasSucceeded = await run(program, [...before, ...args], cwd);
  if (!hasSucceeded) fail(`npm ${args[0]} failed.`);
}
