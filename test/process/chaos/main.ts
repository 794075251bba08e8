/** `npm run soak`: the chaos run with the whole product. docs/how-it-is-tested.md describes it. */
import { randomInt } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { findNatsServer } from '../../../server/nats-server/program.js';
import { historyAlone } from './checks/linearizable.js';
import { historyLines } from './history-file.js';
import { leftOutOf, type Plan, wholeProduct } from './plans.js';
import type { RoundRecord } from './record.js';
import { failureText } from './report.js';
import { runChaos } from './run.js';
import { Summary } from './summary.js';

const USAGE =
  'usage: npm run soak -- [--minutes 60] [--seed N] [--round-trip MS] [--only "kill NATS,pause one"] [--history FILE]';

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}

function refuse(reason: string): never {
  process.stderr.write(`${reason}\n${USAGE}\n`);
  process.exit(2);
}

function readFlags() {
  const text = { type: 'string' } as const;
  try {
    return parseArgs({ options: { minutes: text, seed: text, 'round-trip': text, only: text, history: text } }).values;
  } catch (error) {
    return refuse((error as Error).message);
  }
}

/** Two faults that can run at once always do. */
function withOnly(plan: Plan, names: readonly string[]): Plan {
  const known: readonly string[] = [...plan.faults, ...plan.recoveries];
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined) refuse(`--only has "${unknown}": give some of ${known.join(', ')}`);
  const isNamed = (name: string): boolean => names.includes(name);
  const overlap = names.length === 2 ? 1 : plan.overlap;
  return { ...plan, overlap, faults: plan.faults.filter(isNamed), recoveries: plan.recoveries.filter(isNamed) };
}

const flags = readFlags();
const seed = Number(flags.seed ?? randomInt(2 ** 31));
const minutes = Number(flags.minutes ?? 60);
const roundTrip = flags['round-trip'] ?? '0';
if (!/^\d{1,3}$/.test(roundTrip)) refuse(`--round-trip is "${roundTrip}": give milliseconds, from 0 to 999`);
if (!/^\d{1,10}$/.test(flags.seed ?? '0')) refuse(`--seed is "${flags.seed}": give a whole number`);
if (!(minutes > 0 && Number.isFinite(minutes))) refuse(`--minutes is "${flags.minutes}": give a number above 0`);
try {
  findNatsServer();
  if (flags.history !== undefined) writeFileSync(flags.history, '');
} catch (error) {
  refuse((error as Error).message);
}

const whole = { ...wholeProduct(seed, minutes * 60), round_trip_ms: Number(roundTrip) };
const leftOut = leftOutOf(whole);
for (const line of leftOut) print(line);
const only = flags.only?.split(',').map((name) => name.trim());
const plan = only === undefined ? whole : withOnly(whole, only);
const onlyFlag = only === undefined ? '' : ` --only "${only.join()}"`;
const repeating = `--minutes ${minutes} --seed ${seed} --round-trip ${roundTrip}${onlyFlag}`;
print(`Seed ${seed}. To repeat its faults: npm run soak -- ${repeating}`);

const summary = new Summary(plan);
const onRound = (record: RoundRecord): void => {
  summary.add(record);
  if (flags.history === undefined || record.faults.length === 0) return;
  writeFileSync(flags.history, historyLines(historyAlone(record)));
};
const failure = await runChaos(plan, { log: print, onRound });
if (failure === null) print([...summary.lines(), ...leftOut, `Seed ${seed} has passed.`].join('\n'));
else print(failureText(failure));
process.exit(failure === null ? 0 : 1);
