/** The runner, on a copy of it with test files of its own, and the ports that keep its processes apart. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { basename, dirname, join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { freePorts, reservePort } from './process/support/ports.js';
import { temporaryDirectory } from './support/directories.js';

const read = (path: string): string => readFileSync(path, 'utf8');
const sources = readdirSync('test', { recursive: true, encoding: 'utf8' });
const tests = sources.filter((path) => /\.test\.\w+$/.test(path));
const { isSelected } = (await import(pathToFileURL('test/selection.mjs').href)) as {
  isSelected: (path: string, suite: string | undefined, words: string[], size?: string) => boolean;
};

/** Runs test files that each have a passing test and `source`. */
function run(names: string | string[], source: string, TEST_SKIPS?: string, ...args: string[]) {
  const root = temporaryDirectory();
  const write = (path: string, text: string): void => {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  };
  for (const name of [names].flat()) {
    write(`test/${name}.test.ts`, '');
    write(`dist/test/${name}.test.js`, `const { describe, test } = require('node:test'); test('runs'); ${source}`);
    // Everything comes from the source's third line.
    write(
      `dist/test/${name}.test.js.map`,
      JSON.stringify({ version: 3, sources: [`../../../test/${name}.test.ts`], mappings: 'AAEA,CAAA;' }),
    );
  }
  write('dist/test/support/failed-assertions.js', '');
  for (const file of [
    ...sources.filter((path) => /^\w+\.mjs$/.test(path)).map((path) => `test/${path}`),
    'scripts/setup',
    'tsconfig.json',
  ])
    cpSync(file, join(root, file), { recursive: true });
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, INIT_CWD: undefined, TEST_SIZE: 'full', TEST_SKIPS };
  const again = (...words: string[]) =>
    spawnSync(process.execPath, [join(root, 'test/run.mjs'), ...words], { env, encoding: 'utf8' });
  return { root, write, again, ...again(...args) };
}

const skips = {
  'a test': `test('it', { skip: 'no Chromium' });`,
  'a test without a reason': `test('it', { skip: true });`,
  'a test that has begun': `test('it', (t) => t.skip('no etcd'));`,
  'a test in a suite': `describe('all', () => { test('it', { skip: 'no etcd' }); });`,
  'a whole suite': `describe('it', { skip: 'no Chromium' }, () => { test('inner'); });`,
};

for (const [what, source] of Object.entries(skips)) {
  test(`the skip of ${what} fails the run only with TEST_SKIPS=listed`, () => {
    assert.equal(run('some', source, undefined, '--all').status, 0);
    const { status, stdout } = run('some', source, 'listed', '--all');
    assert.equal(status, 1);
    assert.match(stdout, /✖ some\.test\.js skipped what test\/skips\.mjs does not list:\n {2}it /);
  });
}

test('a listed skip passes, but only in its file and for its reason', () => {
  const skipped = (reason: string): string => `test('it', { skip: '${reason}' });`;
  assert.equal(run('conformance/etcd', skipped('since 3.5: it is new'), 'listed', '--all').status, 0);
  assert.match(run('conformance/quorate', skipped('since 3.5: it is new'), 'listed', '--all').stdout, /does not list/);
  assert.match(run('conformance/etcd', skipped('no etcd on PATH'), 'listed', '--all').stdout, /does not list/);
});

test('a quick run leaves out servers and mutants, prints the time of each folder and saves that of each file', () => {
  const names = ['store/one', 'store/log/two', 'client/three', 'process/four', 'machines/raft/chart-coverage'];
  const { root, stdout } = run(names, '', undefined, '--quick', '--times');
  assert.match(read(join(root, 'test-artefacts/times.tsv')), /^(\d+\.\d\ttest\/\S+\tpassed\t\S+\n){3}$/);
  assert.match(stdout, /files: 3 of 3 passed/);
  assert.deepEqual(stdout.match(/(?<=\d s {2})\S+\/$/gm)?.sort(), ['client/', 'store/']);
});

test('npm test and the rest share no file, and together they are all; a word finds any file', () => {
  const names = ['store/one', 'store/two', 'interop/etcdctl', 'simulation/variants/variants', 'unlisted/new'];
  const ran = (...args: string[]) =>
    run(names, '', undefined, ...args)
      .stdout.match(/(?<=✔ test\/)\S+(?=\.test\.ts)/g)
      ?.sort();
  assert.deepEqual(ran(), ['store/one', 'store/two']);
  assert.deepEqual(ran('--rest'), ['interop/etcdctl', 'simulation/variants/variants', 'unlisted/new']);
  assert.deepEqual(ran('--all'), [...names].sort());
  assert.deepEqual(ran('etcdctl', 'test/store/one.test.ts'), ['interop/etcdctl', 'store/one']);
});

test('a path or a change finds the tests that import it, the nearest first, and those of its folder', () => {
  const names = ['store/far', 'store/near', 'store/space', 'store/other', 'cli/init/folder', 'docs'];
  const { root, write, again } = run(names, '', undefined, '--help');
  write('store/core.ts', '');
  write('store/outer.ts', "import './core.js';");
  write('cli/init/write.ts', '');
  write('test/store/near.test.ts', "import '../../store/core.js';");
  for (const name of ['far', 'space']) write(`test/store/${name}.test.ts`, "import '../../store/outer.js';");
  const ran = (...args: string[]) => again('--test-concurrency=1', ...args).stdout.match(/(?<=✔ test\/)\S+(?=\.test)/g);
  assert.deepEqual(ran('store/core.ts'), ['store/near', 'store/far'], 'a long test must import it directly');
  assert.deepEqual(ran('./store/core.ts', '--all'), ['store/near', 'store/far', 'store/space']);
  assert.deepEqual(ran('cli/init/write.ts', 'other'), ['cli/init/folder', 'store/other']);
  assert.match(again('--changed').stderr, /^--changed needs git and a clone/);

  const git = (words: string) => execFileSync('git', words.split(' '), { cwd: root, stdio: 'ignore' });
  const commit = () => ['add .', '-c user.name=t -c user.email=t@t commit --no-gpg-sign -m t'].forEach(git);
  git('init');
  commit();
  assert.match(again('--changed').stdout, /^No test was found/);
  write('store/outer.ts', '');
  write('new.md', '');
  assert.deepEqual(ran('--changed'), ['store/far', 'store/space', 'docs']);
  commit();
  assert.deepEqual(ran('--changed=HEAD~1'), ['store/far', 'store/space', 'docs']);
});

test("tests of a source's name and folder come first, and --list prints the choice without running it", () => {
  const { write, again } = run([], '', undefined, '--help');
  write('store/log/raft-log.ts', '');
  write('store/log/outer.ts', "import './raft-log.js';");
  write('test/actors/direct.test.ts', "import '../../store/log/raft-log.js';");
  for (const name of ['beside', 'raft-log-faults']) {
    write(`test/store/log/${name}.test.ts`, "import '../../../store/log/outer.js';");
  }
  const { status, stdout } = again('store/log/raft-log.ts', '--list');
  const expected = ['store/log/raft-log-faults', 'store/log/beside', 'actors/direct'];
  assert.deepEqual([status, stdout], [0, expected.map((name) => `test/${name}.test.ts\n`).join('')]);
});

const hangs = {
  spins: `test('it', () => { for (;;); });`,
  waits: `test('it', () => new Promise(() => setInterval(() => {}, 100)));`,
  logs: `test('it', () => new Promise(() => setInterval(() => console.log('again'), 100)));`,
  'leaves a timer behind': `setInterval(() => {}, 100);`,
};

for (const [how, source] of Object.entries(hangs)) {
  test(`a file that ${how} fails by itself, and is named`, (t) => {
    process.env['TEST_SILENCE_SECONDS'] = '0.5';
    t.after(() => delete process.env['TEST_SILENCE_SECONDS']);
    const { status, stdout } = run('store/space', source, undefined, 'space');
    assert.equal(status, 1);
    assert.match(stdout, /✖ store\/space\.test\.js hangs: no result has been reported for 0\.5 s/);
  });
}

test('a mistyped flag or word runs nothing', () => {
  for (const args of [['--al'], ['one', 'nosuch']]) {
    const { status, stdout, stderr } = run('store/one', '', undefined, ...args);
    assert.deepEqual([status, stdout], [1, '']);
    assert.match(stderr, /has no flag --al\nusage: |no test file has nosuch in its path/);
  }
});

test('a run ends with its counts, the reasons of skips, and the files that failed', () => {
  const source = `test('a', { skip: 'no etcd' }); test('b', () => { if (__filename.includes('two')) throw 1; });`;
  const { status, stdout } = run(['store/one', 'store/two'], source);
  assert.equal(status, 1);
  assert.deepEqual(
    stdout
      .replace(/in [\d.]+ s/, 'in …')
      .split('\n')
      .slice(-6),
    [
      'skipped: no etcd',
      'failed: test/store/two.test.ts',
      'tests: 3 passed, 1 failed, 2 skipped',
      'files: 1 of 2 passed in …',
      'To repeat one file: npm test -- test/store/two.test.ts',
      '',
    ],
  );
});

test('every path in the selection names a test, so that a renamed file does not leave npm test unseen', () => {
  const entries =
    (read('test/selection.mjs') + read('test/affected.mjs').split('function git')[0]).match(
      /(?<=')\w[\w/-]*[./-](?=')/g,
    ) ?? [];
  assert.ok(entries.length > 20);
  assert.deepEqual(
    entries.filter((entry) => !tests.some((path) => path.startsWith(entry))),
    [],
  );
});

/** The test files that these parts of `.ci/run` run at full size, apart from those that `--nats` repeats. */
function filesOfParts(parts: readonly string[]): string[] {
  const { scripts } = JSON.parse(read('package.json')) as { scripts: { 'test:install': string } };
  const bodies = parts.map((part) => new RegExp(`^run_${part}\\(\\) {$[^]*?^}$`, 'm').exec(read('.ci/run'))?.[0]);
  const commands = bodies.join('\n').replaceAll('npm run test:install', scripts['test:install']);
  return [...commands.matchAll(/^(.*)npm test -- (?!--nats)(--\w+)?(.*)$/gm)].flatMap(([, before = '', suite, words]) =>
    tests
      .filter((path) => path.endsWith('.ts') && isSelected(path, suite, words?.match(/\S+/g) ?? []))
      .filter((path) => before.includes('TEST_INSTALL=') || !/env\.TEST_INSTALL\b/.test(read(`test/${path}`))),
  );
}

test('every test file runs at full size: in TEST_SIZE=full .ci/run, and in the nightly workflow', () => {
  const defaultParts = /set -- (.*)/.exec(read('.ci/run'))?.[1]?.split(' ') ?? [];
  const nightly = read('.github/workflows/nightly.yml');
  assert.ok(nightly.includes('run: TEST_SIZE=full .ci/run ${{ matrix.part }}'));
  const nightlyParts = /part: \[(.*)\]/.exec(nightly)?.[1]?.split(', ') ?? [];
  for (const parts of [defaultParts, nightlyParts]) {
    const ran = new Set(filesOfParts(parts));
    const missed = tests.filter((path) => !ran.has(path));
    assert.deepEqual(missed, [], `the parts ${parts.join(', ')} leave these files out`);
  }
});

test('the small size leaves a nightly file out of the suites, and a word still finds it', () => {
  const soak = 'process/chaos/soak.test.js';
  for (const suite of ['--all', '--rest']) {
    assert.equal(isSelected(soak, suite, [], 'small'), false);
    assert.equal(isSelected(soak, suite, [], 'full'), true);
  }
  assert.equal(isSelected(soak, undefined, ['soak'], 'small'), true);
});

test('the small size does not shorten the files of npm test', () => {
  const { root } = run(['store/one', 'cli/two'], `test('size ' + process.env.TEST_SIZE);`, undefined, '--help');
  const env = { ...process.env, NODE_TEST_CONTEXT: undefined, INIT_CWD: undefined, TEST_SIZE: 'small' };
  const output = (word: string) => execFileSync(process.execPath, [join(root, 'test/run.mjs'), word], { env });
  assert.match(String(output('store/one')), /size full/);
  assert.match(String(output('cli/two')), /size small/);
});

test('--nats keeps the files of npm test that start a NATS server, and among them those of the guarantees', () => {
  const listed = execFileSync(process.execPath, ['test/run.mjs', '--nats', '--list'], { encoding: 'utf8' });
  for (const name of ['faults/kill', 'faults/chaos', 'faults/minority', 'conformance/etcd-api', 'nats/nats']) {
    assert.ok(listed.includes(`${name}.test.ts\n`), name);
  }
  assert.doesNotMatch(listed, /^test\/(machines|interop)\//m);
});

test('every suite is imported', () => {
  const imports = sources.filter((path) => path.endsWith('.ts')).map((path) => read(`test/${path}`));
  const isImported = (path: string) => imports.some((text) => text.includes(`/${basename(path, '.ts')}.js'`));
  const missed = sources.filter((path) => path.endsWith('.suite.ts') && !isImported(path));
  assert.deepEqual(missed, []);
});

test('npm test starts no cluster of NATS servers, since the oldest server has bugs in its routes', () => {
  const startsCluster = /\b(startNatsCluster|startNatsServers|OwnNodes)\(/;
  const found = tests.filter((path) => isSelected(path, undefined, []) && startsCluster.test(read(`test/${path}`)));
  assert.deepEqual(found, [], 'list these under leftOut in test/selection.mjs');
});

test('a failure names the line of the source', () => {
  assert.match(
    run('store/some', `test('it', () => { throw new Error(); });`).stdout,
    /at .*\/test\/store\/some\.test\.ts:3:1/,
  );
});

test('a reserved port can be listened on, but no process can reserve it again', async () => {
  const [port = 0] = await freePorts(1);
  assert.equal(await reservePort(port), false);
  const url = new URL('process/support/ports.js', import.meta.url).href;
  const script = `import(${JSON.stringify(url)}).then((ports) => ports.reservePort(${port}))
    .then(String).then(console.log)`;
  assert.equal(spawnSync(process.execPath, ['-e', script], { encoding: 'utf8' }).stdout, 'false\n');
  const server = createServer().listen(port, '127.0.0.1');
  await once(server, 'listening');
  server.close();
});

test('.ci/run turns the check on', () => {
  assert.match(read('.ci/run'), /^export TEST_SKIPS=listed$/m);
});
