/** `npm run model-check`: explores the configurations, or shows that the checker finds the planted bugs. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { raftChart } from '../../machines/raft/raft.machine.js';
import type { RaftMachine } from '../../playground/player/raft-actor.js';
import { parse } from '../../playground/player/scenario.js';
import { importWith } from '../simulation/variants/slips/plant-slip.js';
import { boundsText, type Configuration } from './configuration.js';
import { configurations } from './configurations.js';
import { scenarioOf } from './counterexample.js';
import { type PlantedBug, plantedBugs } from './planted-bugs.js';
import { type Result, search } from './search.js';

const usage = `Usage: npm run model-check -- [--states N] [CONFIGURATION...]
       npm run model-check -- [--states N] --planted [BUG...]

  --states N  Give up a configuration after N states (default: 2000000)
  --planted   Plant each bug in a copy of the chart, and fail unless the checker finds it

Exit code: 0 if all is well, 1 for a violation or a missed bug, 2 for an unfinished search or a wrong argument.

Configurations: ${configurations.map(({ name }) => name).join(', ')}

Bugs: ${plantedBugs.map(({ name }) => name).join(', ')}`;

/** The playground lists the scenarios in this folder. */
const COUNTEREXAMPLES = 'test-artefacts/counterexamples';

const print = (line: string): boolean => process.stdout.write(`${line}\n`);
const count = (number: number): string => number.toLocaleString('en-US');

function cpu_s(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** A terminal gets one line that is rewritten, and a log a line for each 50,000 states. */
function showProgress(states: number, depth: number): void {
  if (states % 5_000 !== 0) return;
  const line = `  ${count(states)} states so far, depth ${depth}`;
  if (process.stdout.isTTY) process.stdout.write(`${line}\r`);
  else if (states % 50_000 === 0) print(line);
}

function explore(configuration: Configuration, machine: RaftMachine, states_max: number): Result {
  const began_s = cpu_s();
  let seen = 0;
  const onState = (_state: unknown, depth: number): void => {
    seen += 1;
    showProgress(seen, depth);
  };
  const result = search(configuration, machine, { states_max, onState });
  const { states, trace, isComplete, violation } = result;
  const unfinished = violation === null ? 'NOT COMPLETE: stopped by --states' : 'violation found';
  const time = `${(cpu_s() - began_s).toFixed(1)} s of CPU time`;
  print(`  ${count(states)} states, depth ${trace.length}, ${time}, ${isComplete ? 'complete' : unfinished}`);
  return result;
}

function showCounterexample(name: string, scenario: string): void {
  mkdirSync(COUNTEREXAMPLES, { recursive: true });
  writeFileSync(`${COUNTEREXAMPLES}/${name}.txt`, scenario);
  print('');
  for (const { comment, commands } of parse(scenario)) for (const line of [...comment, ...commands]) print(`  ${line}`);
  print(`\nThis scenario is in ${COUNTEREXAMPLES}/${name}.txt, with the output of each command.`);
  print(`To watch it, run "npm run docs -- --serve" and choose counterexamples/${name} in the playground.\n`);
}

/** Stops at the first violation. Returns the exit code. */
function checkChart(chosen: readonly Configuration[], states_max: number): number {
  let states = 0;
  let completed = 0;
  let verdict = 'no violation';
  for (const configuration of chosen) {
    print(`${configuration.name}: ${boundsText(configuration)}`);
    const result = explore(configuration, raftChart, states_max);
    states += result.states;
    if (result.isComplete) completed += 1;
    if (result.violation === null) continue;
    showCounterexample(configuration.name, scenarioOf(configuration, raftChart, result));
    verdict = `${result.violation.property} is violated`;
    break;
  }
  print(`Total: ${count(states)} states, ${completed} of ${chosen.length} configurations complete, ${verdict}.`);
  if (verdict !== 'no violation') return 1;
  return completed === chosen.length ? 0 : 2;
}

/** Returns the violation's text. Throws if the bug no longer applies, survives, or has no playable scenario. */
async function findBug(bug: PlantedBug, states_max: number): Promise<string> {
  const { raftChart: machine } = await importWith<{ raftChart: RaftMachine }>(bug, 'machines/raft/raft.machine.js');
  const [configuration] = choose(configurations, [bug.foundIn]) as [Configuration];
  const result = explore(configuration, machine, states_max);
  if (result.violation === null) throw new Error('the bug survives');
  scenarioOf(configuration, machine, result);
  const { property, message } = result.violation;
  // Otherwise a mistake in the planted text, which makes the chart throw, would count as a find.
  if (property !== bug.violates) throw new Error(`expected a violation of ${bug.violates}, but ${message}`);
  return message;
}

async function checkPlanted(chosen: readonly PlantedBug[], states_max: number): Promise<number> {
  let found = 0;
  for (const bug of chosen) {
    print(`${bug.name}, in the configuration ${bug.foundIn}`);
    try {
      print(`  ${await findBug(bug, states_max)}`);
      found += 1;
    } catch (error) {
      print(`  FAILED: ${(error as Error).message}`);
    }
  }
  print(`Total: ${found} of ${chosen.length} planted bugs found.`);
  return found === chosen.length ? 0 : 1;
}

/** Those with these names, or all if there are no names. */
function choose<T extends { readonly name: string }>(all: readonly T[], names: readonly string[]): readonly T[] {
  const unknown = names.find((name) => !all.some((each) => each.name === name));
  if (unknown !== undefined) throw new Error(`unknown name "${unknown}"`);
  return all.filter(({ name }) => names.length === 0 || names.includes(name));
}

function showUsage(): number {
  print(usage);
  return 0;
}

/** Returns what the arguments ask for. Throws if they are wrong. */
function commandOf(args: string[]): () => number | Promise<number> {
  const options = { states: { type: 'string' }, planted: { type: 'boolean' }, help: { type: 'boolean' } } as const;
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  const { states = '2000000' } = values;
  if (!/^[1-9]\d*$/.test(states)) throw new Error(`--states is "${states}", but must be a positive whole number`);
  if (values.help === true) return showUsage;
  if (values.planted === true) return checkPlanted.bind(null, choose(plantedBugs, positionals), Number(states));
  return checkChart.bind(null, choose(configurations, positionals), Number(states));
}

let command: ReturnType<typeof commandOf>;
try {
  command = commandOf(process.argv.slice(2));
} catch (error) {
  process.stderr.write(`model-check: ${(error as Error).message}\n\n${usage}\n`);
  process.exit(2);
}
process.exitCode = await command();
