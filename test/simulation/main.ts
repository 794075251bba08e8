/**
 * `npm run simulate -- [--hours H | --minutes M | --seeds N] [--from S] [--level L] [--seconds F]
 * [--processes P]`: fresh seeds on all cores until H simulated hours, M real minutes or N seeds are done. `--trace`
 * runs one seed and prints every event. `--variants [--write]` hunts the broken variants and writes
 * test/simulation/broken-variants.md. `engine/worker.ts` lists the levels.
 */
import { parseArgs } from 'node:util';
import { type Figures, runPool } from './engine/worker-pool.js';
import { levels, runJob, type Level, type SeedResult } from './engine/worker.js';
import { huntAll } from './variants/variants-table.js';

const { values } = parseArgs({
  options: {
    hours: { type: 'string' },
    minutes: { type: 'string' },
    seeds: { type: 'string' },
    from: { type: 'string', default: '1' },
    level: { type: 'string', default: 'cluster' },
    seconds: { type: 'string' },
    processes: { type: 'string' },
    trace: { type: 'boolean', default: false },
    variants: { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
    write: { type: 'boolean', default: false },
  },
});

/** A longer run prints its progress from time to time, and names only the seeds that failed. */
const seeds_named_max = 100;
const progress_ms = 15_000;

function numberOf(flag: 'hours' | 'minutes' | 'seeds' | 'from' | 'seconds' | 'processes'): number | null {
  const value = values[flag];
  if (value === undefined) return null;
  const number = Number(value);
  if (number > 0) return number;
  process.stderr.write(`--${flag} takes a number above 0, not '${value}'\n`);
  process.exit(2);
}

const level = values.level as Level;
if (!levels.includes(level)) {
  process.stderr.write(`--level is one of ${levels.join(', ')}, not '${values.level}'\n`);
  process.exit(2);
}
const [hours, minutes, from] = [numberOf('hours'), numberOf('minutes'), numberOf('from') ?? 1];
const seeds = numberOf('seeds') ?? (hours === null && minutes === null ? 20 : Infinity);
const seconds = numberOf('seconds');
const faulty_ms = seconds === null ? null : seconds * 1000;

async function traceOne(): Promise<number> {
  const result = await runJob({ seed: from, level, faulty_ms }, (line) => console.log(line));
  console.log(lineOf(result));
  if (result.failure !== null) console.log(`  ${result.failure}`);
  return result.failure === null ? 0 : 1;
}

async function runAll(): Promise<number> {
  let printed_ms = 0;
  const orders = {
    level,
    from,
    faulty_ms,
    seeds,
    processes: numberOf('processes'),
    simulated_ms: hours === null ? Infinity : hours * 3_600_000,
    real_ms: minutes === null ? Infinity : minutes * 60_000,
  };
  const figures = await runPool(orders, (result, soFar) => {
    if (seeds <= seeds_named_max || result.failure !== null) console.log(lineOf(result));
    if (result.failure !== null) console.log(`  ${result.failure}\n  again: ${commandFor(result.seed)}`);
    if (seeds <= seeds_named_max || soFar.real_ms - printed_ms < progress_ms) return;
    printed_ms = soFar.real_ms;
    console.log(sumOf(soFar));
  });
  return conclude(figures);
}

function conclude(figures: Figures): number {
  const counts = Object.entries(figures.counts).map(([what, count]) => `${what} ${count}`);
  console.log(`${figures.interrupted ? 'interrupted: ' : ''}${sumOf(figures)}`);
  console.log(`  ${counts.join(', ')}`);
  for (const { seed, why } of figures.failed) console.log(`failed: ${commandFor(seed)}\n  ${why}`);
  const progress = level === 'raft' ? figures.counts['committed'] : figures.counts['answered'];
  if ((progress ?? 0) === 0) console.log('nothing happened in this run: it proves nothing');
  return figures.failed.length === 0 && !figures.interrupted && (progress ?? 0) > 0 ? 0 : 1;
}

function sumOf({ seeds: done, simulated_ms, real_ms, failed }: Figures): string {
  const simulated = `${(simulated_ms / 3_600_000).toFixed(2)} simulated hours`;
  const ratio = `${(simulated_ms / real_ms).toFixed(1)} × real time`;
  return `${done} seeds, ${simulated} in ${(real_ms / 1000).toFixed(0)} s: ${ratio}; ${failed.length} failed`;
}

const commandFor = (seed: number): string =>
  `npm run simulate -- --from ${seed} --level ${level}${seconds === null ? '' : ` --seconds ${seconds}`} --trace`;

function lineOf(result: SeedResult): string {
  const counts = Object.entries(result.counts).map(([what, count]) => `${what} ${count}`);
  const verdict = result.failure === null ? 'ok' : 'FAILED';
  const simulated = (result.simulated_ms / 1000).toFixed(1);
  const faults = result.faults.join(' ');
  return `seed ${result.seed} ${verdict} ${simulated} s, ${result.steps} steps, ${counts.join(', ')}; ${faults}`;
}

if (values.variants) process.exitCode = await huntAll(values.write, values.only);
else process.exitCode = await (values.trace ? traceOne() : runAll());
