/** The set-up in a project of its own, with stand-ins for npm and the compilers. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { beforeEach, test } from 'node:test';
import { leftToNightly } from '../size.js';
import { projectRoot, temporaryDirectory } from '../support/directories.js';
import { Program } from '../support/programs.js';

const lockOf = (version: string) =>
  JSON.stringify({ packages: { 'node_modules/vite': { version }, 'node_modules/typescript': { dev: true } } });
/** Prints its name as a step, does `work`, and then runs the variable of that name as code. */
const standIn = (name: string, work: string) => `const fs = process.getBuiltinModule('fs');
  const put = (path) => fs.cpSync('tsconfig.json', path);
  console.error('step: ' + ['${name}', ...process.argv.slice(2, 4)].join(' ')); ${work}; eval(process.env.${name});`;
const ci = 'npm ci --ignore-scripts';
const tsc = 'tsc -p tsconfig.json';
const compilerBinary = `@typescript/typescript-${process.platform}-${process.arch}`;
let root = '';

/** The small size keeps `npm start`, and what an installation from a git URL needs. */
const testNightly = (title: string, work: () => void | Promise<void>) => test(title, { skip: leftToNightly }, work);

beforeEach(() => {
  root = join(temporaryDirectory(), 'my clone');
  for (const name of ['package.json', 'scripts', 'deploy/bin', 'deploy/nats-package'])
    fs.cpSync(join(projectRoot, name), join(root, name), { recursive: true });
  write('tsconfig.json', '{"include":["store"]}');
  write('package-lock.json', lockOf('1'));
  write('store/source.ts', '');
  for (const name of ['vite', 'lightningcss', '@node-rs/crc32', 'rocksdb', 'typescript', compilerBinary]) {
    write(`registry/${name}/package.json`, '{"main":"index.js","scripts":{"install":"compile"}}');
    write(`registry/${name}/index.js`, '');
  }
  const install = `if (process.argv[2] === 'ci') fs.rmSync('node_modules', { recursive: true, force: true });
    if (process.env.offline) process.exit(1);
    fs.cpSync(__dirname + '/registry', 'node_modules', { recursive: true }); eval(process.env.halfway);
    fs.cpSync('package-lock.json', 'node_modules/.package-lock.json')`;
  write('npm.cjs', standIn('npm', install));
  write('registry/typescript/bin/tsc', standIn('tsc', "put('dist/client/index.d.ts'); put('dist/store/source.js')"));
  write('scripts/transpile.mjs', standIn('transpile', ''));
  write('scripts/bundle.mjs', standIn('bundle', "put('dist/bundle/ctl/main.js')"));
  write('scripts/build-page.mjs', standIn('page', "put('dist/inspector/page/index.html')"));
  write('bin/nats-server', '#!/bin/sh\n');
  write(
    'hide-system.cjs',
    `const fs = require('node:fs');
    const { existsSync } = fs;
    fs.existsSync = (path) => !String(path).startsWith('/usr/') && existsSync(path);
    require('node:module').syncBuiltinESMExports();`,
  );
  assert.deepEqual(setUp().steps, [ci, tsc, 'bundle', 'page']);
});

function write(name: string, content: string): void {
  fs.mkdirSync(dirname(join(root, name)), { recursive: true });
  fs.writeFileSync(join(root, name), content, { mode: 0o755 });
}

const remove = (name: string) => fs.rmSync(join(root, name), { recursive: true });
const optionsWith = (env = {}) => ({
  cwd: root,
  env: { PATH: join(root, 'bin'), npm_execpath: join(root, 'npm.cjs'), ...env },
});

function runNode(words: readonly string[], env = {}) {
  const args = ['--require', './hide-system.cjs', ...words];
  const { status, stderr } = spawnSync(process.execPath, args, { ...optionsWith(env), encoding: 'utf8' });
  return { status, stderr, steps: stderr.match(/(?<=^step: ).*/gm) ?? [] };
}

const setUp = (goal = '--all', env = {}) => runNode(['scripts/setup.mjs', goal], env);

function pretending(owner: string, name: string, value: string) {
  write('pretend.cjs', `Object.defineProperty(${owner}, '${name}', { value: '${value}' })`);
  return { NODE_OPTIONS: `-r "${root}/pretend.cjs" -r "${root}/scripts/setup/check-system.cjs"` };
}

testNightly("with nothing to do it does nothing and says nothing, also after the user's own installation", () => {
  assert.deepEqual(setUp(), { status: 0, stderr: '', steps: [] });
  remove('node_modules/.installed');
  assert.deepEqual(setUp(), { status: 0, stderr: '', steps: [] });
});

testNightly('packages that are outdated, missing or made for another machine are installed again', () => {
  write('package-lock.json', lockOf('2'));
  assert.deepEqual(setUp('--dependencies').steps, [ci]);
  for (const name of ['rocksdb', 'typescript', '.package-lock.json']) {
    remove(`node_modules/${name}`);
    assert.deepEqual(setUp('--dependencies').steps, [ci], name);
  }
  write('node_modules/vite/index.js', 'throw new Error("no binary")');
  assert.deepEqual(setUp('--dependencies', pretending('process.versions', 'node', '99.0.0')).steps, [ci]);
});

test('a built clone starts without its development packages, until a source changes', () => {
  remove('node_modules/typescript');
  // npm prune rewrites the lock.
  write('package-lock.json', lockOf('1'));
  assert.deepEqual(setUp('--programs'), { status: 0, stderr: '', steps: [] });
  write('store/source.ts', 'edited');
  assert.equal(setUp('--programs').steps[0], ci);
});

testNightly('an installation that fails, or lacks RocksDB, leaves the packages as they were', () => {
  remove('node_modules/typescript');
  remove('registry/rocksdb');
  for (const env of [{ offline: 'yes' }, {}]) {
    const { status, steps } = setUp('--all', env);
    assert.deepEqual([status, steps], [1, [ci]]);
    assert.ok(!fs.existsSync(join(root, 'node_modules/.staged')));
    assert.deepEqual(setUp('--programs'), { status: 0, stderr: '', steps: [] });
  }
});

testNightly('an installation replaces a linked node_modules, and leaves its target alone', () => {
  remove('node_modules/typescript');
  fs.renameSync(join(root, 'node_modules'), join(root, '../shared'));
  fs.symlinkSync('../shared', join(root, 'node_modules'));
  assert.equal(setUp('--dependencies').status, 0);
  assert.ok(fs.existsSync(join(root, 'node_modules/typescript')));
  assert.ok(!fs.existsSync(join(root, '../shared/typescript')));
});

for (const signal of ['SIGINT', 'SIGKILL'] as const) {
  testNightly(
    `after ${signal} during the installation, the next set-up installs, but never beside the first`,
    async () => {
      remove('node_modules/vite');
      const start = (env = {}) => new Program(process.execPath, ['scripts/setup.mjs'], optionsWith(env));
      const hang = 'Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 120_000)';
      const first = start({ halfway: `console.error('pid', String(process.pid)); ${hang}` });
      const [, npm] = await first.printed(/pid (\d+)\n/);
      first.child.kill(signal);
      await once(first.child, 'exit');
      const second = start();
      if (signal === 'SIGINT') assert.throws(() => process.kill(Number(npm), 0), /ESRCH/);
      else await second.printed(/waiting for another set-up/).finally(() => process.kill(Number(npm)));
      assert.equal((await second.ended).code, 0);
      assert.match(second.output, /step: npm ci/);
    },
  );
}

testNightly('where it cannot install, it says in one line what to do', () => {
  remove('node_modules');
  const refuses = (env: object, advice: string) => {
    const { status, stderr } = setUp('--programs', env);
    assert.match(`${status} ${stderr}`, new RegExp(`^1 quorate: .*${advice}.*\n$`));
  };
  for (const node of ['9.0.0', '25.9.0']) refuses(pretending('process.versions', 'node', node), 'needs 26');
  for (const npm_execpath of ['/bin/pnpm.cjs', '/bin/yarn.js']) refuses({ npm_execpath }, 'use npm');
  refuses(pretending('process', 'platform', 'win32'), 'WSL');
});

test('npm start builds and passes its flags on, also with ignore-scripts', () => {
  write('deploy/bin/quorate', "console.error(process.argv.slice(2).join('|'))");
  const words = ['start', '--ignore-scripts', '--no-update-notifier', '--', '--data-dir', 'a b'];
  const { stderr } = spawnSync('npm', words, { cwd: root, env: { ...process.env, QUORATE_SETUP_NATS: 'no' } });
  assert.match(String(stderr), /step: transpile --without-tests\nup\|--data-dir\|a b\n/);
});

testNightly('a source builds once if it is older, newer, deleted, or edited during the build', () => {
  for (const change of [
    () => fs.utimesSync(join(root, 'store/source.ts'), 0, 0),
    () => fs.utimesSync(join(root, 'store/source.ts'), 4e9, 4e9),
    () => setUp('--rebuild', { tsc: "put('store/source.ts')" }),
    () => remove('store/source.ts'),
  ]) {
    change();
    assert.deepEqual([setUp().steps, setUp().steps], [[tsc, 'bundle'], []]);
  }
});

testNightly('a step that fails is repeated', () => {
  assert.equal(setUp('--tests', { transpile: 'process.exit(1)' }).status, 1);
  remove('dist/bundle');
  assert.equal(setUp('--all', { bundle: 'process.exit(1)' }).status, 1);
  assert.deepEqual(setUp().steps, ['bundle']);
});

testNightly('the runner bundles only for tests that start processes, and runs tsc only for declarations', () => {
  for (const name of ['run', 'affected', 'selection', 'skips'])
    fs.cpSync(`test/${name}.mjs`, join(root, `test/${name}.mjs`));
  const stepsFor = (name: string, source: string, env = {}) => {
    write(`test/${name}.test.ts`, source);
    return runNode(['test/run.mjs', '--set-up', name], env).steps;
  };
  write('store/source.ts', "import { spawn } from 'node:child_process';");
  write('dist/store/source.js', 'edited');
  assert.deepEqual(stepsFor('unit', "import type { Node } from '../store/source.js';", { PATH: '' }), ['transpile']);
  assert.deepEqual(stepsFor('nodes', "await import('../store/source.js');"), ['transpile', 'bundle']);
  assert.deepEqual(stepsFor('nodes', "import '../store/source.js';"), ['transpile']);
  assert.deepEqual(stepsFor('examples/guide', ''), [tsc, 'bundle']);
});

testNightly('a new part of the page builds the page alone', () => {
  write('inspector/page/main.tsx', '');
  assert.deepEqual(setUp().steps, ['page']);
});

testNightly('a binding that aborts the process that loads it is seen, and said', () => {
  write('registry/rocksdb/index.js', 'process.abort()');
  remove('node_modules');
  const { status, stderr, steps } = setUp();
  assert.deepEqual([status, steps], [1, [ci, 'npm rebuild rocksdb']]);
  assert.match(stderr, /RocksDB could not be loaded \(SIGABRT\)\. Install a C\+\+ compiler, make and python3/);
});

test('a package is built once, needs no NATS server, and is no build for tests', () => {
  write('store/source.ts', 'edited');
  assert.deepEqual(setUp('--package', { PATH: '' }).steps, ['tsc -p scripts/package.tsconfig.json', 'bundle']);
  assert.doesNotMatch(fs.readFileSync(join(root, 'node_modules/rocksdb/package.json'), 'utf8'), /compile/);
  assert.deepEqual(setUp('--package'), { status: 0, stderr: '', steps: [] });
  assert.deepEqual(setUp().steps, [tsc, 'bundle']);
  remove('node_modules/typescript');
  assert.match(setUp('--package', { npm_command: 'ci' }).stderr, /skipping the build/);
  assert.deepEqual(setUp('--package', { npm_command: 'pack' }).steps, [ci]);
});

testNightly(
  'an installation for production stays one, although the lock does not mark a link as for development',
  () => {
    const packages = { 'scripts/tool': { dev: true }, 'node_modules/tool': { link: true, resolved: 'scripts/tool' } };
    write('package-lock.json', JSON.stringify({ packages }));
    remove('node_modules/typescript');
    assert.deepEqual(setUp('--package', { npm_command: 'ci' }).steps, []);
  },
);

testNightly('read-only packages that work need no stamp', () => {
  remove('node_modules/.installed');
  write('read-only.cjs', "require('fs').writeFileSync = () => { throw Object.assign(new Error(), { code: 'EROFS' }) }");
  assert.deepEqual(setUp('--all', { NODE_OPTIONS: '-r ./read-only.cjs' }), { status: 0, stderr: '', steps: [] });
});

testNightly('a module of a page that tsc leaves out keeps no outdated output', () => {
  write('dist/store/page/view.js', 'outdated');
  write('store/page/view.ts', 'edited');
  assert.equal(setUp().status, 0);
  assert.ok(!fs.existsSync(join(root, 'dist/store/page/view.js')));
});

test("npm's global link to a temporary clone becomes a folder again, and the link of npm link stays", () => {
  const folder = join(root, 'prefix/lib/node_modules/quorate');
  fs.mkdirSync(dirname(folder), { recursive: true });
  fs.symlinkSync(root, folder);
  const prepare = (more: object) => setUp('--package', { npm_config_global_prefix: join(root, 'prefix'), ...more });
  prepare({});
  assert.ok(fs.lstatSync(folder).isSymbolicLink());
  prepare({ _PACOTE_NO_PREPARE_: 'git+file:///quorate' });
  assert.ok(fs.lstatSync(folder).isDirectory());
});

testNightly('npm install in a clone does not compile RocksDB on Linux with arm64', () => {
  write('compiler.cjs', "process.stdout.write('compiles')");
  const rebuildOn = (arch: string): string => {
    write(
      'machine.cjs',
      `Object.defineProperties(process, { platform: { value: 'linux' }, arch: { value: '${arch}' } })`,
    );
    return execFileSync(
      process.execPath,
      ['--require', './machine.cjs', join(projectRoot, 'scripts/node-gyp/rebuild.mjs')],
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
}

function setUpOn({ scripts, isRoot = false }: Machine) {
  remove('bin');
  write('calls', '');
  for (const [name, script] of Object.entries(scripts)) {
    write(`bin/${name}`, `#!/bin/sh\nPATH=/usr/bin:/bin\necho ${name} "$@" >>'${root}/calls'\n${script}\n`);
  }
  write(
    'machine.cjs',
    `require('./hide-system.cjs');
    process.getuid = () => ${isRoot ? 0 : 1000};`,
  );
  const { status, stderr } = spawnSync(process.execPath, ['--require', './machine.cjs', 'scripts/setup.mjs'], {
    cwd: root,
    encoding: 'utf8',
    env: { PATH: join(root, 'bin') },
  });
  const copy = join(root, '.cache', 'nats-server');
  return {
    status,
    stderr,
    copy: fs.existsSync(copy) ? execFileSync(copy, { encoding: 'utf8' }).trim() : undefined,
    systemChanges: fs.readFileSync(join(root, 'calls'), 'utf8').match(/^(sudo|systemctl|\S+ install).*/gm) ?? [],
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

testNightly('the NATS server is copied into the clone once, and again for a new pin or another machine', () => {
  assert.equal(setUpOn({ scripts: { go } }).copy, 'built');
  assert.deepEqual(setUpOn({ scripts: debian }), { status: 0, stderr: '', copy: 'built', systemChanges: [] });
  fs.utimesSync(join(root, '.cache', 'nats-server'), 0, 0);
  assert.equal(setUpOn({ scripts: debian }).copy, 'unpacked');
  write('.cache/nats-server', 'a program for another machine');
  assert.equal(setUpOn({ scripts: { go } }).copy, 'built');
});

testNightly('an outdated NATS server stays in use until another is there', () => {
  setUpOn({ scripts: { go } });
  fs.utimesSync(join(root, '.cache', 'nats-server'), 0, 0);
  const offline = setUpOn({ scripts: { go: 'exit 1' } });
  assert.deepEqual([offline.status, offline.copy], [0, 'built']);
  assert.match(offline.stderr, /could not update the NATS server/);
  assert.equal(setUpOn({ scripts: { 'nats-server': '' } }).copy, undefined);
});

for (const isRoot of [false, true]) {
  testNightly(`the system stays as it is for ${isRoot ? 'root' : 'a user with sudo'}`, () => {
    const { status, copy, systemChanges } = setUpOn({ scripts: { go, ...debian }, isRoot });
    assert.deepEqual([status, copy, systemChanges], [0, 'unpacked', []]);
  });
}

testNightly("where the system's package cannot be had, Go builds the server", () => {
  const { status, copy, systemChanges } = setUpOn({ scripts: { ...debian, go, 'apt-get': 'exit 100' }, isRoot: true });
  assert.deepEqual([status, copy, systemChanges], [0, 'built', []]);
});

testNightly('where every way fails, it says what to install, and keeps no server that does not run', () => {
  const dpkg = 'mkdir -p usr/bin; touch usr/bin/nats-server';
  const { status, stderr, copy, systemChanges } = setUpOn({ scripts: { ...debian, dpkg, go: 'exit 1' } });
  assert.match(stderr, /needs Go 1\.\d+/);
  assert.match(stderr, /nats-server is missing\. Install it .*\nOr install Go/);
  assert.deepEqual([status, copy, systemChanges], [1, undefined, []]);
});
