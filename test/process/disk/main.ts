/** `npm run disk-faults`: runs one of the three sweeps. docs/how-it-is-tested.md describes them. */
import '../../support/failed-assertions.js';
import { spawn } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { callRows } from './calls.js';
import { damageRows } from './damage.js';
import { type FileSystem, fileSystemNames, LoopDisk, obstacleTo, run } from './loop-disk.js';
import { powerRows } from './power.js';
import { type Row, Sweep } from './sweep.js';
import { buildShim } from './trap.js';

const USAGE = `usage: npm run disk-faults -- calls|damage|power ['WORDS OF A ROW'...] [--list] [--seed N] [--jobs N]
         [--fs ${fileSystemNames.join('|')}] [--checkout DIRECTORY] [--no-sync]`;
/** A few calls depend on timing. If more rows than this miss theirs, the sweep itself is broken. */
const MISSED_SHARE_MAX = 0.05;

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function refuse(reason: string): never {
  process.stderr.write(`${reason}\n${USAGE}\n`);
  process.exit(2);
}

function readArguments() {
  const text = { type: 'string' } as const;
  const toggle = { type: 'boolean' } as const;
  const options = { seed: text, jobs: text, fs: text, checkout: text, list: toggle, 'no-sync': toggle, inside: text };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch (error) {
    return refuse((error as Error).message);
  }
}

const { values: flags, positionals } = readArguments();
const [sweepName = '', ...filters] = positionals;
const seed = Number(flags.seed ?? randomInt(2 ** 31));
// Rows also wait, for an election or for a node to end.
const jobs = Number(flags.jobs ?? availableParallelism() + 1);
const checkout = resolve(flags.checkout ?? fileURLToPath(new URL('../../../../', import.meta.url)));
if (!['calls', 'damage', 'power'].includes(sweepName)) refuse(`there is no sweep "${sweepName}"`);
if (!/^\d{1,10}$/.test(flags.seed ?? '0')) refuse(`--seed is "${flags.seed}": give a whole number`);
if (!Number.isInteger(jobs) || jobs < 1) refuse(`--jobs is "${flags.jobs}": give a whole number, 1 or more`);
if (!existsSync(join(checkout, 'dist'))) refuse(`--checkout is "${checkout}": give a built checkout of Quorate`);

function chooseFileSystems(): readonly FileSystem[] {
  if (flags.fs === undefined && sweepName !== 'power') return [];
  const chosen = fileSystemNames.filter((name) => name === (flags.fs ?? name));
  if (chosen.length === 0) refuse(`there is no file system "${flags.fs}"`);
  for (const name of chosen) {
    const obstacle = obstacleTo(name);
    if (obstacle !== undefined) refuse(`cannot mount ${name}: ${obstacle}`);
  }
  return chosen;
}

/** Runs this program again, in a new directory. Its mounts are in a namespace that ends with it. */
async function runInside(needsMounts: boolean): Promise<number> {
  const directory = realpathSync(mkdtempSync(join(tmpdir(), 'quorate-disk-')));
  const namespace = needsMounts ? ['unshare', '--mount', '--propagation=private'] : [];
  const [program = '', ...words] = [...namespace, ...process.argv, `--inside=${directory}`];
  const child = spawn(program, words, { stdio: 'inherit' });
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => child.kill(signal));
  const [code] = (await once(child, 'exit')) as [number | null];
  rmSync(directory, { recursive: true, maxRetries: 3 });
  return code ?? 1;
}

async function createSweep(root: string, fileSystems: readonly FileSystem[]): Promise<Sweep> {
  const shim = join(root, 'shim.so');
  buildShim(shim);
  const directory = join(root, 'rows');
  mkdirSync(directory);
  // The images are in memory, so that copying one takes no time.
  if (sweepName === 'power') await run('mount', '-t', 'tmpfs', 'images', directory);
  else if (fileSystems[0] !== undefined) await LoopDisk.create(directory, fileSystems[0], '8G');
  const environment = {
    ...process.env,
    LD_PRELOAD: shim,
    NO_SYNC: flags['no-sync'] === true ? '1' : undefined,
    // Calls through io_uring would bypass the shim.
    UV_USE_IO_URING: '0',
    // Starts take most of a sweep's time.
    NODE_COMPILE_CACHE: join(root, 'compiled'),
  };
  return new Sweep({ checkout, directory, environment, seed, jobs, filters: filters.map((text) => text.split(' ')) });
}

function commandFor(row: Row): string {
  const rocksPackage = process.env['QUORATE_ROCKSDB_PACKAGE'];
  const words = [
    ...(rocksPackage === undefined ? [] : [`QUORATE_ROCKSDB_PACKAGE=${rocksPackage}`]),
    `npm run disk-faults -- ${sweepName} '${row.name}' --seed ${seed}`,
    ...(flags.fs === undefined ? [] : [`--fs ${flags.fs}`]),
    ...(flags.checkout === undefined ? [] : [`--checkout ${checkout}`]),
    ...(flags['no-sync'] === true ? ['--no-sync'] : []),
  ];
  return words.join(' ');
}

async function runSweep(root: string, fileSystems: readonly FileSystem[]): Promise<number> {
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.on(signal, () => process.exit(1));
  const sweep = await createSweep(root, fileSystems);
  const findRows = sweepName === 'calls' ? callRows : damageRows;
  const rows = sweep.choose(sweepName === 'power' ? powerRows(fileSystems) : await findRows(sweep));
  if (flags.list === true) {
    for (const row of rows) print(row.name);
    return 0;
  }
  print(`Seed ${seed}, ${rows.length} rows.`);
  const verdicts = await sweep.map(rows, async (row) => {
    const { verdict, text, lastLines } = await sweep.run(row);
    const details = verdict === 'FAILED' ? [`To repeat it: ${commandFor(row)}`, ...lastLines] : [];
    print([`${verdict} ${row.name}: ${text}`, ...details].join('\n    '));
    return verdict;
  });
  const count = (wanted: string): number => verdicts.filter((verdict) => verdict === wanted).length;
  const totals = `${count('ok')} passed, ${count('FAILED')} failed, ${count('missed')} missed their call`;
  print(`Seed ${seed}: ${totals}, in ${Math.round(process.uptime())} s.`);
  return count('FAILED') === 0 && count('missed') <= rows.length * MISSED_SHARE_MAX ? 0 : 1;
}

const fileSystems = chooseFileSystems();
const exitCode = flags.inside === undefined ? runInside(fileSystems.length > 0) : runSweep(flags.inside, fileSystems);
process.exit(await exitCode);
