/** The part `headline`: the figures of the README and docs/performance.md, from short rounds in turns with etcd. */
import { join } from 'node:path';
import { log } from '../attempts.js';
import { findEtcdApi } from '../etcd-api.js';
import type { Cluster, System, SystemName } from '../system.js';
import { type Contender, type HeadlineCase, warmUp } from './cases.js';
import { startFloor } from './floor.js';
import { readHost } from './host.js';
import { ETCD, type HeadlineRow, headlineTable, QUORATE, refusalsOf, rowOf } from './ratios.js';
import { type CaseRounds, runRounds } from './rounds.js';

export const FLOOR = 'floor';
/** With two systems, a run ends within 15 minutes: no round begins after 14. */
const MS_PER_SYSTEM = 7 * 60_000;

export interface HeadlineOptions {
  readonly cases: readonly HeadlineCase[];
  readonly rounds: number;
  /** Further systems: `FLOOR`, or the directory of another build. */
  readonly beside: readonly string[];
}

export interface Headline {
  /** By the label of the system that Quorate is compared with. */
  readonly rows: Readonly<Record<string, readonly HeadlineRow[]>>;
  /** By the names of the cases. */
  readonly cases: Readonly<Record<string, CaseRounds>>;
}

export async function benchHeadline(
  systems: readonly System[],
  options: HeadlineOptions,
  start = (system: System) => system.start(),
): Promise<Headline> {
  const began_ms = performance.now();
  const contenders = await findContenders(systems, options.beside);
  const running = new Map<string, Cluster>();
  const labelsOf = (each: HeadlineCase) => [...contenders.keys()].filter((label) => label !== FLOOR || each.isOnlyPuts);
  const measure = (each: HeadlineCase, label: string) =>
    each.measure(contenders.get(label) as Contender, running.get(label) as Cluster);
  try {
    for (const [label, contender] of contenders) {
      log(`warming up ${label}`);
      const cluster = await start(contender.system);
      running.set(label, cluster);
      await cluster.caughtUp();
      await warmUp(contender, cluster);
      for (const each of options.cases) if (!each.isCold && labelsOf(each).includes(label)) await measure(each, label);
    }
    const taken = await runRounds({
      ...options,
      labelsOf,
      isSimultaneous: (each) => each.isSimultaneous === true,
      measure,
      readHost,
      hasTime: () => performance.now() - began_ms < contenders.size * MS_PER_SYSTEM,
      report: ({ name }, text) => log(`${name}: ${text}`),
    });
    const rowsBeside = (label: string): HeadlineRow[] =>
      [...taken]
        .filter(([each]) => labelsOf(each).includes(label))
        .flatMap(([{ rows }, rounds]) => rows.map((name, at) => rowOf(name, rounds, at, label)));
    const others = [...contenders.keys()].filter((label) => label !== QUORATE);
    return {
      rows: Object.fromEntries(others.map((label) => [label, rowsBeside(label)])),
      cases: Object.fromEntries([...taken].map(([{ name }, rounds]) => [name, rounds])),
    };
  } finally {
    await Promise.all([...running.values()].map((cluster) => cluster.stop()));
  }
}

async function findContenders(systems: readonly System[], beside: readonly string[]): Promise<Map<string, Contender>> {
  const named = (name: SystemName): System => {
    const system = systems.find((each) => each.name === name);
    if (system !== undefined) return system;
    throw new Error(`it needs the system "${name}": install etcd, Go and etcd's Go client, and leave out --systems`);
  };
  const etcd = named('etcd');
  const quorate = { system: named("Quorate by etcd's client"), own: named('Quorate') };
  const contenders = new Map<string, Contender>([
    [QUORATE, quorate],
    [ETCD, { system: etcd, own: etcd }],
  ]);
  for (const label of beside) {
    if (label === FLOOR) {
      const floor: System = { ...quorate.system, name: FLOOR, start: startFloor };
      contenders.set(label, { system: floor, own: floor });
      continue;
    }
    const system = (await findEtcdApi(join(label, 'deploy/bin/quorate'))) as System;
    const load = [process.execPath, join(label, 'dist/test/bench/quorate-load/main.js')];
    contenders.set(label, { system, own: { ...quorate.own, load } });
  }
  return contenders;
}

export function headlineMethod({ cases }: Headline): string {
  const calm = Object.values(cases).map(({ rounds }) => rounds.length);
  const dropped = Object.values(cases).flatMap(({ disturbances }) => disturbances).length;
  const each = [...new Set([Math.min(...calm), Math.max(...calm)])].join(' to ');
  return `rounds of each case: ${each}; rounds dropped on a disturbed host: ${dropped}`;
}

/** With the figures that would be refused, and the reasons. */
export function headlineAsMarkdown(headline: Headline): string {
  const blocks = Object.entries(headline.rows).flatMap(([label, rows]) => [
    headlineTable(rows, label),
    refusalsOf(rows)
      .map((refusal) => `- Unreliable: ${refusal}.`)
      .join('\n'),
  ]);
  return `${[...blocks.filter((block) => block !== ''), `${headlineMethod(headline)}.`].join('\n\n')}\n\n`;
}
