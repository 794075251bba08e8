/**
 * Runs test files, each in a process of its own. `selection.mjs` chooses them by the words and flags that are given,
 * and `affected.mjs` by the paths of sources or `--changed`.
 * `--nats` keeps only the files that start a NATS server.
 * `--set-up` first installs and builds, `--list` only prints the choice, and `--times` lists the slowest files.
 * Node's own flags go to Node.
 * `node --test` is not used, since it sorts the files by name and gives all the same priority.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { SourceMap } from 'node:module';
import { availableParallelism, constants, getPriority, setPriority } from 'node:os';
import { delimiter, dirname, join, relative, resolve } from 'node:path';
import { performance } from 'node:perf_hooks';
import { clearTimeout, setTimeout } from 'node:timers';
import { needsPrograms, reachesAny } from '../scripts/setup/needs-programs.mjs';
import { root } from '../scripts/setup/sources.mjs';
import { changedSince, testsOf } from './affected.mjs';
import { isSelected, needsDeclarations, suites } from './selection.mjs';
import { skipsOf, unlistedSkips } from './skips.mjs';

const words = process.argv.slice(2).filter((argument) => !argument.startsWith('-'));
const fromRoot = (word) => relative(root, resolve(process.env.INIT_CWD ?? root, word));
const isSource = (word) =>
  !/\.test\.[jt]s$/.test(word) && statSync(join(root, fromRoot(word)), { throwIfNoEntry: false })?.isFile() === true;
/** A word may be the path of a test, as the report prints it. */
const wanted = words
  .filter((word) => !isSource(word))
  .map((word) => word.replace(/^(\.\/)?(dist\/)?test\//, '').replace(/\.ts$/, '.js'));
const givenFlags = process.argv.slice(2).filter((argument) => argument.startsWith('-') && argument !== '--set-up');
const suite = givenFlags.findLast((flag) => suites.includes(flag));
const changedFlag = givenFlags.findLast((flag) => /^--changed(=|$)/.test(flag));
const flags = givenFlags.filter((flag) => ![...suites, '--nats', '--times', '--list', changedFlag].includes(flag));
const cores = Math.min(4, availableParallelism());

/** Files with real processes spend much of their time waiting for timeouts and leases, so two share a core. */
const given = flags.findLast((flag) => flag.startsWith('--test-concurrency='))?.split('=')[1];
const concurrency = Number(given ?? 2 * cores);
/** A file that hangs or spins fails by name. One in a debugger gets a day. */
const isDebugged = flags.some((flag) => flag.startsWith('--inspect'));
const file_max_ms = (isDebugged ? 24 * 60 : 15) * 60_000;
/** A test reports when it ends. The longest tests of `npm test` take a fifth of this on an idle machine. */
const silence_max_ms = Number(process.env.TEST_SILENCE_SECONDS ?? 240) * 1_000;
const stop_max_ms = 10_000;

/** These only compute. In a whole run they get a low priority: they use the idle time and delay no heartbeat. */
const computesOnly = /^(simulation|machines|model-check|scenarios)\//;
/** At a low priority, the longest file of `npm test` would be left to run alone at the end. */
const longestFile = 'simulation/programs.test.js';
/** These count elections under load, which other tests' load would cause. They run last, one at a time. */
const runsAlone = /^process\/sites\//;
/** Long files start first, so that the run does not end with one of them alone. */
const longestFirst = [
  'simulation/',
  'fuzz/',
  'deploy/',
  'scripts/',
  'interop/',
  'process/',
  'server/',
  'replica/',
  'cli/',
  'inspector/',
  'access/',
  'auth/',
  'examples/',
  'conformance/',
  'docs.',
  'tidy.',
  'transport/',
  '',
];
const rankOf = (path) => longestFirst.findIndex((folder) => path.startsWith(folder));

const isByChange = changedFlag !== undefined || words.some(isSource);
const isOnlyNats = givenFlags.includes('--nats');
const isStandardRun = words.length === 0 && suite === undefined && !isByChange && !isOnlyNats;

/** A test's path is the one below dist/test/, where it may not be built yet. */
const sourceOf = (path) => `test/${path.replace(/\.js$/, '.ts')}`;
const pathOf = (source) => source.replace(/^test\//, '').replace(/\.ts$/, '.js');
const allFiles = readdirSync(join(root, 'test'), { recursive: true })
  .filter((path) => path.endsWith('.test.ts'))
  .map((path) => pathOf(`test/${path}`))
  .sort((a, b) => rankOf(a) - rankOf(b) || a.localeCompare(b));

function changedFiles() {
  try {
    return changedFlag === undefined ? [] : changedSince(changedFlag.split('=')[1] || 'HEAD');
  } catch (error) {
    return refuse(error.message);
  }
}

function chooseFiles() {
  const selected = allFiles.filter((path) => isSelected(path, suite, wanted, process.env.TEST_SIZE));
  if (!isByChange) return selected;
  const sources = [...words.filter(isSource).map(fromRoot), ...changedFiles()];
  const isInSuite = (path) => isSelected(path, suite, [], process.env.TEST_SIZE);
  const affected = testsOf(sources, allFiles.map(sourceOf), (source) => isInSuite(pathOf(source))).map(pathOf);
  const chosen = suite === undefined ? affected : affected.filter(isInSuite);
  return [...new Set([...chosen, ...(wanted.length > 0 ? selected : [])])];
}

const startsNats = (path) => reachesAny([sourceOf(path)], ['server/nats-server/program.ts']);
const files = chooseFiles().filter((path) => !isOnlyNats || startsNats(path));

// The last release and the installed packages that tests start look for the clone's NATS server only on PATH.
const env = { ...process.env, PATH: [process.env.PATH, join(root, '.cache')].join(delimiter) };

/** The files of `npm test` are never shortened. */
const envOf = (path) => (isSelected(path, undefined, []) ? { ...env, TEST_SIZE: 'full' } : env);

const running = new Set();
const results = [];
let isInterrupted = false;

/** Points stack traces at the sources. With `--enable-source-maps`, every process would load every module's map. */
function withSourceLines(text) {
  return text.replace(
    /\bdist\/(?<!(?:\.cache|node_modules)\/\S*)([\w./-]+\.c?js):(\d+):(\d+)/g,
    (place, name, line, column) => {
      const file = join(root, 'dist', `${name}.map`);
      if (!existsSync(file)) return place;
      const entry = new SourceMap(JSON.parse(readFileSync(file, 'utf8'))).findEntry(line - 1, column - 1);
      return entry.originalLine === undefined
        ? place
        : `${join('dist', dirname(name), entry.originalSource)}:${entry.originalLine + 1}:${entry.originalColumn + 1}`;
    },
  );
}

const print = (text) => process.stdout.write(`${withSourceLines(text)}\n`);
const seconds = (duration_ms) => `${(duration_ms / 1_000).toFixed(1)} s`;

/** Builds no more than the files need. */
function setUp() {
  const withoutTypes = needsPrograms(files.map(sourceOf)) ? '--tests' : '--modules';
  const args = [join(root, 'scripts', 'setup.mjs'), files.some(needsDeclarations) ? '--all' : withoutTypes];
  const { status } = spawnSync(process.execPath, args, { stdio: 'inherit' });
  if (status !== 0) process.exit(1);
}

function refuse(reason) {
  process.stderr.write(`${reason}\n`);
  process.exit(1);
}

/** SIGTERM lets a test end its servers. The pipes are closed too, since a process that it left may hold them open. */
function stop(child) {
  child.kill('SIGTERM');
  setTimeout(() => {
    child.kill('SIGKILL');
    child.stdout.destroy();
    child.stderr.destroy();
  }, stop_max_ms).unref();
}

function interrupt() {
  isInterrupted = true;
  running.forEach(stop);
}

/** Appends a line for each file, so that the several runs of `.ci/run` end up in one table. */
function saveTime(path, duration_ms, failure) {
  const outcome = failure === undefined ? 'passed' : 'failed';
  const row = [(duration_ms / 1_000).toFixed(1), sourceOf(path), outcome, new Date().toISOString()];
  mkdirSync(join(root, 'test-artefacts'), { recursive: true });
  appendFileSync(join(root, 'test-artefacts', 'times.tsv'), `${row.join('\t')}\n`);
}

/** The files of `npm test` and the quick folders have no long tests. Elsewhere, a test may take its file's time. */
const hasOnlyShortTests = (path) => isSelected(path, undefined, []) || isSelected(path, '--quick', [path]);

/** Calls `hangs` with the reason if the file takes too long. Returns the function that ends the watch. */
function watchForHang(path, child, hangs) {
  const whole = setTimeout(() => hangs(`did not end within ${seconds(file_max_ms)}`), file_max_ms);
  const silence_ms = hasOnlyShortTests(path) && !isDebugged ? silence_max_ms : file_max_ms;
  const silence = setTimeout(() => hangs(`hangs: no result has been reported for ${seconds(silence_ms)}`), silence_ms);
  child.stdout.on('data', (text) => {
    if (/[✔✖﹣]/.test(text)) silence.refresh();
  });
  return () => [whole, silence].forEach(clearTimeout);
}

/** A file in the background may get little CPU time until `foreground` has ended, so its time counts from then. */
async function runFile(path, foreground) {
  const isBackground = foreground !== undefined;
  const started_ms = performance.now();
  const args = [
    '--test-reporter=spec',
    '--import=./dist/test/support/failed-assertions.js',
    ...flags,
    join('dist', 'test', path),
  ];
  const child = spawn(process.execPath, args, { cwd: root, env: envOf(path), stdio: ['ignore', 'pipe', 'pipe'] });
  if (isBackground) setPriority(child.pid, Math.max(getPriority(), constants.priority.PRIORITY_BELOW_NORMAL));
  running.add(child);
  let output = '';
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text) => {
      output += text;
      if (files.length === 1) process.stdout.write(withSourceLines(text));
    });
  }
  let failure;
  const closed = once(child, 'close');
  await Promise.race([closed, foreground]);
  const endWatch = watchForHang(path, child, (reason) => {
    failure ??= reason;
    stop(child);
  });
  const [code, signal] = await closed;
  endWatch();
  running.delete(child);

  const [, report = output, totals = '', details = ''] =
    /^(.*)(ℹ tests \d+.*?ℹ duration_ms \S+)(.*)$/s.exec(output) ?? [];
  if (code !== 0) failure ??= `ended with ${signal ?? `exit code ${code}`}`;
  if (totals === '') failure ??= 'ended without reporting its tests';
  const skips = skipsOf(report);
  const unlisted = process.env.TEST_SKIPS === 'listed' ? unlistedSkips(path, skips) : [];
  if (unlisted.length > 0) failure ??= ['skipped what test/skips.mjs does not list:', ...unlisted].join('\n  ');
  const duration_ms = performance.now() - started_ms;
  results.push({ path, duration_ms, failure, totals, skips, details: details.trim() || report.slice(-2_000) });
  saveTime(path, duration_ms, failure);
  if (files.length === 1) return;
  const position = `${results.length}/${files.length}`.padStart(7);
  print(`${position} ${failure === undefined ? '✔' : '✖'} ${sourceOf(path)} (${seconds(duration_ms)})`);
  if (wanted.length > 0) print(report);
}

async function runQueue(queue, atOnce, foreground) {
  const work = async () => {
    while (queue.length > 0 && !isInterrupted) await runFile(queue.shift(), foreground);
  };
  await Promise.all(Array.from({ length: atOnce }, work));
}

/** Adds up the times of the files that `groupOf` gives one name, and prints the longest first. */
function printTimes(title, groupOf, rows_max) {
  const times = new Map();
  for (const { path, duration_ms } of results) times.set(groupOf(path), (times.get(groupOf(path)) ?? 0) + duration_ms);
  print(title);
  for (const [name, duration_ms] of [...times].sort((a, b) => b[1] - a[1]).slice(0, rows_max)) {
    print(`${seconds(duration_ms).padStart(9)}  ${name}`);
  }
}

/** The sum of one of the counts that Node prints at the end of each file. */
function countOf(name) {
  const counts = results.map(({ totals }) => Number(new RegExp(`ℹ ${name} (\\d+)`).exec(totals)?.[1] ?? 0));
  return counts.reduce((sum, count) => sum + count, 0);
}

function printSummary(failed) {
  const skips = results.flatMap((result) => result.skips);
  print('');
  for (const reason of new Set(skips.map((line) => line.replace(/^.*? # /, '')))) print(`skipped: ${reason}`);
  for (const { path } of failed) print(`failed: ${sourceOf(path)}`);
  const failures = countOf('fail') + countOf('cancelled');
  print(`tests: ${countOf('pass')} passed, ${failures} failed, ${skips.length} skipped`);
  print(
    `files: ${results.length - failed.length} of ${files.length} passed in ${seconds(performance.now() - began_ms)}`,
  );
  if (isInterrupted) print('The run was interrupted.');
  else if (failed.length > 0) print(`To repeat one file: npm test -- ${sourceOf(failed[0].path)}`);
  else if (isStandardRun) {
    print('All passed. npm run test:all adds the long tests, and those that need etcd, Go, Python or a browser.');
  }
}

const usage =
  `usage: npm test -- [${suites.join(' | ')}] [--changed[=COMMIT]] [--nats] [--list] [--times] ` +
  '[--test-concurrency=N] [flags of Node] [words or paths]';
for (const flag of flags) {
  const isNodeFlag = flag.startsWith('--test-') || process.allowedNodeEnvironmentFlags.has(flag);
  if (!isNodeFlag) refuse(`the runner has no flag ${flag}\n${usage}`);
}
for (const word of wanted) {
  const isFound = files.some((path) => path.includes(word));
  if (!isFound) refuse(`no test file${suite === undefined ? '' : ` of ${suite}`} has ${word} in its path`);
}
if (files.length === 0 && isByChange) {
  if (words.length > 0) refuse(`no test was found for ${words.join(', ')}: name tests by a word in their path`);
  print('No test was found for the changed files. --changed=COMMIT also counts the commits since that one.');
  process.exit(0);
}
if (files.length === 0) refuse('no test file is selected: check test/selection.mjs');
if (!Number.isInteger(concurrency) || concurrency < 1) {
  refuse(`--test-concurrency is "${given}": give a whole number of files, 1 or more`);
}
if (!(silence_max_ms > 0)) {
  refuse(`TEST_SILENCE_SECONDS is "${process.env.TEST_SILENCE_SECONDS}": give a number of seconds above 0`);
}
if (givenFlags.includes('--list')) {
  writeFileSync(process.stdout.fd, files.map((path) => `${sourceOf(path)}\n`).join(''));
  process.exit(0);
}
if (process.argv.includes('--set-up')) setUp();
const unbuilt = files.find((path) => !existsSync(join(root, 'dist', 'test', path)));
if (unbuilt !== undefined) refuse(`${sourceOf(unbuilt)} is not built: run it with npm test`);
const began_ms = performance.now();
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, interrupt);
// The reader of a pipe has gone, as `head` does.
process.stdout.on('error', interrupt);

const isWholeRun = wanted.length === 0 && !isByChange && suite !== '--quick';
const background = isWholeRun ? files.filter((path) => computesOnly.test(path) && path !== longestFile) : [];
const alone = files.filter((path) => runsAlone.test(path));
const others = files.filter((path) => !background.includes(path) && !alone.includes(path));
const foreground = runQueue(others, concurrency);
await Promise.all([foreground, runQueue(background, Math.min(cores, concurrency), foreground)]);
await runQueue(alone, 1);

if (givenFlags.includes('--times')) {
  printTimes('slowest files:', (path) => path, 10);
  printTimes('folders (the sum of their files, which run side by side):', (path) => path.replace(/\/.*/, '/'));
}
const failed = results.filter(({ failure }) => failure !== undefined);
for (const { path, failure, details } of failed) print(`\n✖ ${path} ${failure}\n${files.length > 1 ? details : ''}`);
if (files.length > 1) printSummary(failed);
process.exitCode = failed.length > 0 || isInterrupted ? 1 : 0;
