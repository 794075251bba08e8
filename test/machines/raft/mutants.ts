/** Mutation testing: charts with one part removed, which some story or scenario must catch. */
import assert from 'node:assert/strict';
import { readScenario, scenarioNames } from '../../scenarios/files.js';
import { play } from '../../../playground/player/scenario.js';
import { arrowWords, changedAt, chart, everyLocation, leaks, list, describeLocation } from './chart.js';
import type { Arrow, Location, State } from './chart.js';
import { stagesOf } from './stage.js';
import { machineOf, type RaftMachine } from '../../../playground/player/raft-actor.js';
import { allStories } from './stories.js';

export interface Judge {
  readonly name: string;
  /** Throws if the chart misbehaves. */
  readonly judge: (machine: RaftMachine) => void;
}

function scenarioJudge(file: string): Judge {
  const blocks = readScenario(file);
  return {
    name: `scenario ${file}`,
    judge: (machine) => play(blocks, machine, (block, output) => assert.equal(output, block.expected)),
  };
}

export const judges: readonly Judge[] = [
  ...[...allStories].map(([name, story]) => ({ name, judge: (machine: RaftMachine) => story(stagesOf(machine)) })),
  ...scenarioNames().map(scenarioJudge),
];

/** The judges that take each transition, entry or exit, by its number in everyLocation. Likely killers first. */
function witnesses(): ReadonlyMap<number, readonly Judge[]> {
  let taken: number[] = [];
  const names: Record<string, () => void> = {};
  let marked: State = chart;
  everyLocation().forEach(([location, arrow], n) => {
    const mark = `taken ${n}`;
    names[mark] = () => void taken.push(n);
    const entry = location.slot === 'entry' || location.slot === 'exit';
    const shifted = entry ? { ...location, at: location.at * 2 } : location;
    const into = entry ? [mark, arrow.actions] : [{ ...arrow, actions: [mark, ...list(arrow.actions)] }];
    marked = changedAt(marked, shifted, into);
  });
  const machine = machineOf(marked, names);
  const found = new Map<number, Judge[]>();
  const sightings = judges.flatMap((judge) => {
    taken = [];
    judge.judge(machine);
    // A short story is cheap, and a story is mostly about the arrows that it takes last.
    return [...new Set(taken)].map((n) => ({ judge, n, rank: taken.length * (taken.length - taken.lastIndexOf(n)) }));
  });
  for (const { judge, n } of sightings.sort((a, b) => a.rank - b.rank)) found.set(n, [...(found.get(n) ?? []), judge]);
  return found;
}

export interface Mutant {
  readonly name: string;
  readonly config: State;
  /** The tests that can catch it: those that take one of these transitions, or all. */
  readonly seenBy: readonly number[] | 'anybody';
  /** The mutant only removes a transition that explicitly ignores an event. */
  readonly refusal: boolean;
}

const isRefusal = (arrow: Arrow): boolean => arrow.guard === undefined && arrow.actions === 'ignored';

/** One mutant for each transition, entry action and exit action, with that part removed. */
export function withoutOne(): readonly Mutant[] {
  return everyLocation().map(([location, arrow], n) => ({
    name: `${describeLocation(location)}: ${arrowWords(arrow)}`,
    config: changedAt(chart, location, []),
    seenBy: [n],
    refusal: isRefusal(arrow),
  }));
}

/** One mutant for each action of a transition that has several actions, or an action and a target. */
export function withoutAction(): readonly Mutant[] {
  return everyLocation().flatMap(([location, arrow], n) => {
    const actions = list(arrow.actions);
    if (location.slot === 'entry' || location.slot === 'exit') return [];
    if (actions.length + (arrow.target === undefined ? 0 : 1) < 2) return [];
    return actions.map((action, at) => ({
      name: `${describeLocation(location)}: ${arrowWords(arrow)} without ${action as string}`,
      config: changedAt(chart, location, [{ ...arrow, actions: actions.toSpliced(at, 1) }]),
      seenBy: [n],
      refusal: false,
    }));
  });
}

const sameList = (a: Location, b: Location): boolean => a.slot === b.slot && a.path.join('.') === b.path.join('.');

/** One mutant for each guarded transition, with its guard removed. */
export function withoutGuard(): readonly Mutant[] {
  const locations = everyLocation();
  return locations.flatMap(([location, arrow], n) => {
    if (arrow.guard === undefined) return [];
    const later = locations.flatMap(([other], i) => (i > n && sameList(location, other) ? [i] : []));
    return [
      {
        name: `${describeLocation(location)}: ${arrowWords(arrow)} without its guard`,
        config: changedAt(chart, location, [{ ...arrow, guard: undefined }]),
        // The guard of an eventless transition is evaluated at every step.
        seenBy: location.slot === 'always' ? 'anybody' : later,
        refusal: false,
      },
    ];
  });
}

/** Runs stories and scenarios on a mutant. Returns the name of the first that fails, or undefined if none does. */
function caughtBy(
  { config, seenBy, refusal }: Mutant,
  seen: ReadonlyMap<number, readonly Judge[]>,
): string | undefined {
  // Explicitly ignoring an event changes no behaviour, so only the rule on unhandled events can catch this mutant.
  if (refusal && !leaks(config).next().done) return 'the rule that no event falls';
  const machine = machineOf(config);
  const candidates = seenBy === 'anybody' ? judges : new Set(seenBy.flatMap((n) => seen.get(n) ?? []));
  for (const { name, judge } of candidates) {
    try {
      judge(machine);
    } catch {
      return name;
    }
  }
  return undefined;
}

let witnessed: ReturnType<typeof witnesses> | undefined;

/** Returns the surviving mutants, and how many the stories, the scenarios and the rule each caught. */
export function hunt(mutants: readonly Mutant[]): { readonly survivors: readonly string[]; readonly summary: string } {
  const seen = (witnessed ??= witnesses());
  const survivors: string[] = [];
  const counts = new Map<string, number>();
  for (const mutant of mutants) {
    const by = caughtBy(mutant, seen);
    if (by === undefined) survivors.push(mutant.name);
    const kind = by?.startsWith('scenario ') ? 'scenarios' : by?.startsWith('the rule') ? by : 'stories';
    if (by !== undefined) counts.set(kind, (counts.get(kind) ?? 0) + 1);
  }
  const summary = [...counts].map(([kind, count]) => `${count} by ${kind}`).join(', ');
  return { survivors, summary: `${mutants.length} taken out, one at a time; caught: ${summary}` };
}
