/** scripts/setup.mjs in a project of its own, with an npm that only writes down what it is asked. */
import assert from 'node:assert/strict';
import { execFileSync, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, test } from 'node:test';
import { fileURLToPath } from 'node:url';

const project = fileURLToPath(new URL('../../../', import.meta.url));
let root = '';

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'quorate-setup-'));
  for (const name of [
    'scripts/setup.mjs',
    'scripts/system-packages.mjs',
    'scripts/bind-locally.mjs',
    'deploy/nats-package',
  ])
    cpSync(join(project, name), join(root, name), { recursive: true });
  for (const name of ['package.json', 'package-lock.json', 'machines/source.ts']) write(name, '{}', -60);
  write('tsconfig.json', '{"include":["machines"]}', -60);
  write('scripts/build-page.mjs', "console.error('the page is built')", -60);
  write('scripts/bundle.mjs', '', -60);
  write('inspector/page/main.tsx', '', -60);
  // Everything is there and newer than what it comes from.
  write('node_modules/.package-lock.json', '');
  write('node_modules/rocksdb/package.json', '{"main":"index.js"}');
  write('node_modules/rocksdb/index.js', '');
  write('dist/.built', '', 30);
  write('dist/.page-built', '', 30);
  write('bin/nats-server', '#!/bin/sh\n');
  chmodSync(join(root, 'bin/nats-server'), 0o755);
  write(
    'hide-system.cjs',
    `const fs = require('node:fs');
    const { accessSync } = fs;
    fs.accessSync = (path, mode) => accessSync(path.startsWith('/usr/') ? '' : path, mode);
    require('node:module').syncBuiltinESMExports();`,
  );
  write(
    'npm.cjs',
    `require('fs').appendFileSync(${JSON.stringify(join(root, 'asked'))}, process.argv.slice(2).join(' ') + '\\n')`,
  );
});
afterEach(() => rmSync(root, { recursive: true }));

function write(name: string, content: string, age_s = 0): void {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
  const time = Date.now() / 1_000 + age_s;
  utimesSync(path, time, time);
}

/** What npm was asked, and how it ended. */
function setUp(...flags: readonly string[]) {
  const path = join(root, 'bin');
  write('asked', '');
  const args = ['--require', join(root, 'hide-system.cjs'), join(root, 'scripts', 'setup.mjs'), ...flags];
  const { status, stderr } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    env: { PATH: path, npm_execpath: join(root, 'npm.cjs') },
  });
  return { status, stderr, asked: readFileSync(join(root, 'asked'), 'utf8').trim().split('\n').filter(Boolean) };
}

test('with nothing to do it does nothing and says nothing', () => {
  assert.deepEqual(setUp(), { status: 0, stderr: '', asked: [] });
});

test('a newer lockfile, or a package that npm left out, installs anew', () => {
  write('package-lock.json', '', 60);
  assert.match(setUp().asked[0] ?? '', /^ci --include=dev --ignore-scripts/);
  write('package-lock.json', '', -60);
  rmSync(join(root, 'node_modules', 'rocksdb'), { recursive: true });
  assert.match(setUp().asked[0] ?? '', /^ci /);
});

test('a newer source builds', () => {
  write('machines/source.ts', '', 60);
  assert.deepEqual(setUp().asked, ['run --silent build']);
});

test('an older copy that takes the place of a source builds', () => {
  write('dist/.built', '', -10);
  write('machines/source.ts', '', -60);
  assert.deepEqual(setUp().asked, ['run --silent build']);
});

test('the programs are built once and without tsc, and the tests only when they are wanted', () => {
  write('machines/source.ts', '', -30);
  write('dist/.built', '', -60);
  write('scripts/transpile.mjs', "console.error(['compiles', ...process.argv.slice(2)].join(' '))");
  write('scripts/bundle.mjs', "console.error('bundles')");
  const stderr = 'quorate: building\ncompiles --without-tests\nbundles\n';
  assert.deepEqual(setUp('--programs'), { status: 0, stderr, asked: [] });
  assert.deepEqual(setUp('--programs'), { status: 0, stderr: '', asked: [] });
  // A cluster may be running from the bundle.
  assert.deepEqual(setUp('--tests'), { status: 0, stderr: 'compiles\n', asked: [] });
  assert.deepEqual(setUp().asked, ['run --silent build']);
});

test('a source that does not compile fails the set-up each time', () => {
  write('machines/source.ts', '', -30);
  write('dist/.built', '', -60);
  write('scripts/transpile.mjs', 'process.exit(1)');
  for (const flag of ['--programs', '--programs', '--tests']) assert.equal(setUp(flag).status, 1);
});

test('the quick tests get no NATS server and no checked build', () => {
  write('machines/source.ts', '', 60);
  rmSync(join(root, 'bin'), { recursive: true });
  assert.deepEqual(setUp('--dependencies'), { status: 0, stderr: '', asked: [] });
});

test('a newer part of the page builds the page alone', () => {
  write('inspector/page/main.tsx', '', 60);
  const { status, stderr, asked: requests } = setUp();
  assert.deepEqual([status, requests], [0, []]);
  assert.match(stderr, /the page is built/);
});

test('a binding that aborts the process that loads it is seen, and said', () => {
  write('node_modules/rocksdb/index.js', 'process.abort()');
  const { status, stderr, asked: requests } = setUp();
  assert.deepEqual(requests, ['rebuild rocksdb --foreground-scripts']);
  assert.match(stderr, /RocksDB could not be loaded\. Install a C\+\+ compiler, make and python3/);
  assert.equal(status, 1);
});

test('a package is built once, needs no NATS server, and is no build for tests', () => {
  write('machines/source.ts', '', -30);
  write('dist/.built', '', -60);
  write('node_modules/typescript/bin/tsc', "console.error('compiles', process.argv.slice(2).join(' '))");
  write('node_modules/rocksdb/package.json', '{"main":"index.js","scripts":{"install":"compile"}}');
  rmSync(join(root, 'bin'), { recursive: true });
  const first = setUp('--package');
  assert.doesNotMatch(readFileSync(join(root, 'node_modules/rocksdb/package.json'), 'utf8'), /compile/);
  assert.match(first.stderr, /compiles -p .*scripts\/package\.tsconfig\.json/);
  assert.deepEqual([first.status, first.asked], [0, []]);
  assert.deepEqual(setUp('--package'), { status: 0, stderr: '', asked: [] });
  write('bin/nats-server', '#!/bin/sh\n');
  chmodSync(join(root, 'bin/nats-server'), 0o755);
  assert.deepEqual(setUp().asked, ['run --silent build']);
});

test("npm's global link to a temporary clone becomes a folder again, and the link of npm link stays", () => {
  write('node_modules/typescript/bin/tsc', '');
  const folder = join(root, 'prefix/lib/node_modules/quorate');
  mkdirSync(dirname(folder), { recursive: true });
  symlinkSync(root, folder);
  const prepare = (more: NodeJS.ProcessEnv) =>
    execFileSync(process.execPath, [join(root, 'scripts/setup.mjs'), '--package'], {
      env: { npm_config_global_prefix: join(root, 'prefix'), ...more },
    });
  prepare({});
  assert.ok(lstatSync(folder).isSymbolicLink());
  prepare({ _PACOTE_NO_PREPARE_: 'git+file:///quorate' });
  assert.ok(lstatSync(folder).isDirectory());
});

test('npm install in a clone does not compile RocksDB on Linux with arm64', () => {
  write('compiler.cjs', "process.stdout.write('compiles')");
  const rebuildOn = (arch: string): string => {
    write(
      'machine.cjs',
      `Object.defineProperties(process, { platform: { value: 'linux' }, arch: { value: '${arch}' } })`,
    );
    return execFileSync(
      process.execPath,
      ['--require', './machine.cjs', join(project, 'scripts/node-gyp/rebuild.mjs')],
      {
        cwd: root,
        encoding: 'utf8',
        env: { npm_config_node_gyp: 'compiler.cjs' },
      },
    );
  };
  assert.deepEqual([rebuildOn('arm64'), rebuildOn('riscv64')], ['', 'compiles']);
});

interface Machine {
  /** Each writes its call to `calls`. The system's own programs are hidden. */
  readonly scripts: Readonly<Record<string, string>>;
  readonly isRoot?: boolean;
  /** What is typed at the terminal. Without it there is no terminal. */
  readonly typed?: string;
}

function setUpOn({ scripts, isRoot = false, typed }: Machine) {
  rmSync(join(root, 'bin'), { recursive: true });
  write('calls', '');
  for (const [name, script] of Object.entries(scripts)) {
    write(`bin/${name}`, `#!/bin/sh\nPATH=/usr/bin:/bin\necho ${name} "$@" >>${root}/calls\n${script}\n`);
    chmodSync(join(root, 'bin', name), 0o755);
  }
  write(
    'machine.cjs',
    `require('./hide-system.cjs');
    process.getuid = () => ${isRoot ? 0 : 1000};
    process.stdin.isTTY = process.stderr.isTTY = ${typed !== undefined};`,
  );
  const { status, stderr } = spawnSync(process.execPath, ['--require', './machine.cjs', 'scripts/setup.mjs'], {
    cwd: root,
    encoding: 'utf8',
    env: { PATH: join(root, 'bin') },
    input: typed ?? 'y\n',
  });
  const copy = join(root, '.cache', 'nats-server');
  return {
    status,
    stderr,
    copy: existsSync(copy) ? execFileSync(copy, { encoding: 'utf8' }).trim() : undefined,
    systemChanges: readFileSync(join(root, 'calls'), 'utf8').match(/^(sudo|systemctl|\S+ install).*/gm) ?? [],
  };
}

const makeServer = (path: string, says: string) => `printf '#!/bin/sh\\necho ${says}' >${path}; chmod +x ${path}`;
const go = `while [ "$1" != -o ]; do shift; done; ${makeServer('"$2"', 'built')}`;
const debian = {
  // Its lists of packages are empty.
  'apt-get': 'case "$*" in *Lists=*download*) touch server.deb;; *Lists=*update) ;; *) exit 100;; esac',
  dpkg: `mkdir -p usr/sbin; ${makeServer('usr/sbin/nats-server', 'unpacked')}`,
  sudo: '',
  systemctl: '',
};
const fedora = { dnf: makeServer('bin/nats-server', 'installed'), sudo: makeServer('bin/nats-server', 'installed') };

test('the NATS server is copied into the clone once, and again for a new pin', () => {
  assert.equal(setUpOn({ scripts: { go } }).copy, 'built');
  assert.deepEqual(setUpOn({ scripts: debian }), { status: 0, stderr: '', copy: 'built', systemChanges: [] });
  utimesSync(join(root, '.cache', 'nats-server'), 0, 0);
  assert.equal(setUpOn({ scripts: debian }).copy, 'unpacked');
});

for (const isRoot of [false, true]) {
  test(`the system stays as it is for ${isRoot ? 'root' : 'a user with sudo'}`, () => {
    const { status, copy, systemChanges } = setUpOn({ scripts: { go, ...debian }, isRoot, typed: 'y\n' });
    assert.deepEqual([status, copy, systemChanges], [0, 'unpacked', []]);
  });
}

test("where the system's package cannot be had, Go builds the server", () => {
  const { status, copy, systemChanges } = setUpOn({ scripts: { ...debian, go, 'apt-get': 'exit 100' }, isRoot: true });
  assert.deepEqual([status, copy, systemChanges], [0, 'built', []]);
});

test('where every way fails, it says what to install, and keeps no server that does not run', () => {
  const dpkg = 'mkdir -p usr/bin; touch usr/bin/nats-server';
  const { status, stderr, copy, systemChanges } = setUpOn({ scripts: { ...debian, dpkg, go: 'exit 1' } });
  assert.match(stderr, /needs Go 1\.\d+/);
  assert.match(stderr, /Please run:\n.*\n {2}sudo apt-get install .*nats-server\nOr install Go/);
  assert.deepEqual([status, copy, systemChanges], [1, undefined, []]);
});

test('at a terminal, the package manager runs only after a yes', () => {
  for (const isRoot of [false, true]) {
    for (const typed of ['', '\n', 'no\n']) {
      const { status, systemChanges } = setUpOn({ scripts: fedora, isRoot, typed });
      assert.deepEqual([status, systemChanges], [1, []]);
    }
  }
  const { status, stderr, systemChanges } = setUpOn({ scripts: fedora, typed: 'y\n' });
  assert.match(stderr, /\n {2}sudo dnf install -y nats-server\n.*\[y\/N\]/);
  assert.deepEqual([status, systemChanges], [0, ['sudo dnf install -y nats-server']]);
});

test('on a Mac without Go, Homebrew installs the server, and never through sudo', () => {
  const brew = makeServer('bin/nats-server', 'installed');
  const { status, systemChanges } = setUpOn({ scripts: { brew, sudo: '' }, typed: 'y\n' });
  assert.deepEqual([status, systemChanges], [0, ['brew install nats-server']]);
});

test('after the answer, the set-up ends although the terminal stays open', { timeout: 120_000 }, async (t) => {
  setUpOn({ scripts: fedora, typed: 'no\n' });
  const args = ['--require', './machine.cjs', 'scripts/setup.mjs'];
  const child = spawn(process.execPath, args, { cwd: root, env: { PATH: join(root, 'bin') }, signal: t.signal });
  child.stdin.write('y\n');
  assert.deepEqual(await once(child, 'exit'), [0, null]);
});

test('without a terminal, only root uses the package manager', () => {
  assert.deepEqual(setUpOn({ scripts: fedora }).systemChanges, []);
  assert.deepEqual(setUpOn({ scripts: fedora, isRoot: true }).systemChanges, ['dnf install -y nats-server']);
});
