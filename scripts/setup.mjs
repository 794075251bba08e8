/**
 * Brings a fresh clone to where `quorate` runs: packages, the NATS server, the build. Each step looks first and does
 * nothing when there is nothing to do. Plain JavaScript on Node's own modules, because nothing else is there yet.
 *
 * The whole build checks the types and writes their declarations, which takes most of its time. `--programs` builds
 * only the programs, and does neither. `--tests` adds the tests to that.
 */
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  realpathSync,
  renameSync,
  statSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { bindPrebuilds } from './bind-locally.mjs';
import { findManager, installByHand, installSystemPackages, which } from './system-packages.mjs';
import { hasCurrentCopy, makeCopy } from '../deploy/nats-package/into-clone.mjs';

const root = dirname(dirname(fileURLToPath(import.meta.url)));
const installedStamp = join(root, 'node_modules', '.package-lock.json');
const builtStamp = join(root, 'dist', '.built');
const programsStamp = join(root, 'dist', '.programs-built');
const packageStamp = join(root, 'dist', '.package-built');
const pageFolder = join(root, 'inspector', 'page');
const pageStamp = join(root, 'dist', '.page-built');
const bindingFolder = join(root, 'node_modules', 'rocksdb');
const sourceFolders = JSON.parse(readFileSync(join(root, 'tsconfig.json'), 'utf8')).include;

const compilers = {
  'apt-get': ['build-essential', 'python3'],
  dnf: ['gcc-c++', 'make', 'python3'],
  apk: ['build-base', 'python3', 'linux-headers'],
  pacman: ['base-devel', 'python'],
  zypper: ['gcc-c++', 'make', 'python3'],
  brew: ['python3'],
};

async function main() {
  checkNode();
  installPackages();
  if (process.argv.includes('--package')) return preparePackage();
  await checkStorageBinding();
  if (process.argv.includes('--dependencies')) return;
  if (process.argv.includes('--built')) {
    buildPage();
    return writeFileSync(builtStamp, '');
  }
  await installNatsServer();
  if (!isBuilt(builtStamp)) build();
  buildPage();
}

/**
 * Builds the package for `npm pack` and for an installation from a git URL: the programs without their tests, and
 * RocksDB with binaries that every Node loads, so that installing compiles nothing.
 */
function preparePackage() {
  const compiler = inRoot('node_modules/typescript/bin/tsc');
  if (!existsSync(compiler)) return report('skipping the build: development dependencies are not installed');
  bindPrebuilds(bindingFolder);
  compileNothing(bindingFolder);
  // npm asks twice when it installs from a git URL.
  if (!isBuilt(builtStamp) && !isBuilt(packageStamp)) {
    report('building the package (tsc)');
    node([compiler, '-p', inRoot('scripts/package.tsconfig.json')], 'the package');
    node([inRoot('scripts/bundle.mjs')], 'the package');
    writeFileSync(packageStamp, '');
  }
  buildPage();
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

function checkNode() {
  const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
  if (major > 20 || (major === 20 && minor >= 19)) return;
  fail(`Node.js ${process.versions.node} is too old: Quorate needs 20.19 or newer (https://nodejs.org).`);
}

function installPackages() {
  const isFresh = existsSync(installedStamp) && modified(installedStamp) >= modified(join(root, 'package-lock.json'));
  // npm leaves an optional package out, without a word, when its install script fails.
  if (isFresh && existsSync(bindingFolder)) return;
  report('installing packages (npm ci)');
  // No install scripts: the packages with one bring their binaries along, and may compile needlessly. "global" and
  // "dry run" are not inherited from the calling npm: this installs into this folder.
  const flags = ['--include=dev', '--ignore-scripts', '--no-global', '--no-dry-run'];
  // npm would warn of packages that only a newer Node loads, and of outdated ones that only tests use.
  const quiet = ['--no-audit', '--no-fund', '--loglevel=error'];
  npm(['ci', ...flags, ...quiet]);
  if (!existsSync(installedStamp))
    fail('npm ci left no node_modules/.package-lock.json: is this really npm 7 or newer?');
}

/**
 * RocksDB's first package comes compiled for x64 (Linux, macOS, Windows) and arm64 (macOS), its second one for arm64 on
 * Linux too. Where neither has a binary, it is compiled here, once.
 */
async function checkStorageBinding() {
  // The ready-made binaries clash with newer Nodes' symbols; see bind-locally.mjs.
  if (process.platform === 'linux') bindPrebuilds(bindingFolder);
  if (bindingLoads()) return;
  if (loads("import('@harperfast/rocksdb-js')")) return;
  if (process.arch === 'arm64') {
    // npm leaves the second package's binary out where the Node that installs is too old for it.
    fail(
      `RocksDB does not load on this machine with Node.js ${process.versions.node}. It needs 22.18 or newer here. ` +
        'After changing Node.js, run: npm ci --ignore-scripts',
    );
  }
  report('RocksDB has no prebuilt binary for this machine: compiling it, which takes a while');
  const manager = findManager();
  if (manager !== undefined && !['make', 'g++', 'python3'].every(which)) {
    const packages = compilers[manager.program];
    const areInstalled = await installSystemPackages(manager, packages);
    if (!areInstalled) fail(installByHand(manager, packages));
  }
  npm(['rebuild', 'rocksdb', '--foreground-scripts']);
  if (!bindingLoads()) {
    fail('RocksDB could not be loaded. Install a C++ compiler, make and python3, then run: npm rebuild rocksdb');
  }
}

/** Remembered in a file: loading it takes longer than all the rest of a set-up with nothing to do. */
function bindingLoads() {
  const stamp = join(bindingFolder, '.loads');
  const machine = `${process.versions.node} ${process.platform} ${process.arch}`;
  if (existsSync(stamp) && readFileSync(stamp, 'utf8') === machine) return true;
  if (!loads("require('rocksdb')")) return false;
  writeFileSync(stamp, machine);
  return true;
}

/** In a process of its own: a binding that does not fit may abort the one that loads it. */
function loads(script) {
  return spawnSync(process.execPath, ['-e', script], { cwd: root, stdio: 'ignore' }).status === 0;
}

/** A copy in the clone comes first: it needs no root, and changes nothing in the system. */
async function installNatsServer() {
  if (process.env.QUORATE_SETUP_NATS === 'no' || hasCurrentCopy() || which('nats-server')) return;
  const hasCopy = makeCopy(which, report);
  if (hasCopy) return;
  const otherWays =
    'Or install Go (https://go.dev/dl), and it will be built from source, without root.\n' +
    'Or put nats-server 2.9 or newer on PATH: https://github.com/nats-io/nats-server/releases';
  const manager = findManager();
  if (manager === undefined) fail(`nats-server is missing. Install it with your system's packages.\n${otherWays}`);
  const isInstalled = await installSystemPackages(manager, ['nats-server']);
  if (!isInstalled) fail(`${installByHand(manager, ['nats-server'])}\n${otherWays}`);
  if (!which('nats-server')) fail(`${manager.program} installed nats-server, but it is not on PATH.\n${otherWays}`);
}

function isBuilt(stamp) {
  return existsSync(stamp) && modified(stamp) >= newestSource(sourceFolders.map(inRoot), ['.ts']);
}

function build() {
  if (process.argv.includes('--programs')) return buildPrograms();
  if (process.argv.includes('--tests')) {
    buildPrograms();
    return node([inRoot('scripts/transpile.mjs')], 'the tests');
  }
  report('building (tsc)');
  npm(['run', '--silent', 'build']);
}

function buildPrograms() {
  if (isBuilt(programsStamp)) return;
  report('building');
  node([inRoot('scripts/transpile.mjs'), '--without-tests'], 'the programs');
  node([inRoot('scripts/bundle.mjs')], 'the programs');
  writeFileSync(programsStamp, '');
}

function buildPage() {
  const sources = [pageFolder, inRoot('machines'), inRoot('common')];
  const newest = Math.max(
    newestSource(sources, ['.ts', '.tsx', '.css', '.html', '.svg']),
    modified(inRoot('scripts/build-page.mjs')),
  );
  if (existsSync(pageStamp) && modified(pageStamp) >= newest) return;
  report("building the inspector's page (vite)");
  node([inRoot('scripts/build-page.mjs')], "the inspector's page");
  writeFileSync(pageStamp, '');
}

function inRoot(path) {
  return join(root, path);
}

function newestSource(folders, endings) {
  let newest = Math.max(modified(join(root, 'tsconfig.json')), modified(join(root, 'package.json')));
  const walk = (folder) => {
    if (!existsSync(folder)) return;
    for (const found of readdirSync(folder, { withFileTypes: true })) {
      const path = join(folder, found.name);
      if (found.isDirectory()) walk(path);
      else if (endings.some((ending) => found.name.endsWith(ending))) newest = Math.max(newest, changed(path));
    }
  };
  for (const folder of folders) walk(folder);
  return newest;
}

const toStderr = ['ignore', 2, 2];

function node(args, what) {
  const { status } = spawnSync(process.execPath, args, { cwd: root, stdio: toStderr });
  if (status !== 0) fail(`${what} could not be built.`);
}

function npm(args) {
  const [program, ...before] = process.env.npm_execpath ? [process.execPath, process.env.npm_execpath] : ['npm'];
  const done = spawnSync(program, [...before, ...args], { cwd: root, stdio: toStderr });
  if (done.status !== 0) fail(`npm ${args.join(' ')} failed${done.error ? `: ${done.error.message}` : ''}.`);
}

function modified(path) {
  return statSync(path).mtimeMs;
}

/** This also rises when a file is renamed, or when an older copy takes its place. */
function changed(path) {
  const { mtimeMs, ctimeMs } = statSync(path);
  return Math.max(mtimeMs, ctimeMs);
}

function report(what) {
  process.stderr.write(`quorate: ${what}\n`);
}

function fail(what) {
  process.stderr.write(`quorate: ${what}\n`);
  process.exit(1);
}

await main();
