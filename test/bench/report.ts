/** The report of a benchmark run: its results against the goals, and all figures. */
import type { Big } from './big.js';
import { meanings, operations } from './cases.js';
import { electionCells, electionHead, type Elections } from './election/rows.js';
import { goals } from './goals.js';
import type { Goal } from './goals.js';
import { type Machine, machineInWords } from './machine.js';
import { inShort, table } from './markdown.js';
import type { Figure, SystemName } from './system.js';
import { watchingMeanings, type Watching } from './watching.js';
import { median } from './measure.js';
import type { Row } from './throughput.js';

export interface Report {
  readonly taken: string;
  readonly took_minutes: number;
  readonly machine: Machine;
  readonly notes: readonly string[];
  readonly rows: readonly Row[];
  readonly watching: readonly Watching[];
  readonly elections: readonly Elections[];
  readonly big: readonly Big[];
  /** Of `big` and `start`. */
  readonly keys: number;
  readonly delay: readonly Figure[];
  readonly bulk: readonly Figure[];
  readonly start: readonly Figure[];
}

/** Quorate's figure for a goal, beside etcd's. */
export interface Comparison {
  readonly quorate: number;
  readonly etcd?: number | undefined;
  readonly ratio?: number | undefined;
  /** Why the figure cannot meet its goal. */
  readonly flaw?: 'too few keys' | undefined;
}

export function asMarkdown(report: Report): string {
  const rows = goals.flatMap((goal) => {
    const found = compare(goal, report);
    return found ? [goalCells(goal, found, report.keys)] : [];
  });
  return (rows.length === 0 ? '' : `${table(goalHead, 1, rows)}\n\n`) + allFigures(report);
}

function allFigures(report: Report): string {
  const { machine } = report;
  const notes = [
    ...report.notes,
    `Node.js ${machine.node}, ${machineInWords(machine)}`,
    `${report.taken.slice(0, 10)}, ${Math.round(report.took_minutes)} minutes`,
  ];
  const tables = [
    throughputTable(report.rows),
    watchingTable(report.watching),
    electionTable(report.elections),
    bigTable(report.big),
  ];
  const list = notes.map((note) => `- ${note}`).join('\n');
  return `${[...tables.filter((text) => text !== ''), list].join('\n\n')}\n`;
}

/* ---- beside the goals ------------------------------------------------------------------------------------------ */

export const goalHead = ['work', 'Quorate', 'etcd', '× etcd', 'goal', 'met'];

export function goalCells(goal: Goal, { quorate, etcd, ratio, flaw }: Comparison, keys = goal.keys ?? 0): string[] {
  const [bound = '', met = ''] = verdict(goal, quorate, ratio);
  // `stalled` compares Quorate with itself.
  const showsEtcd = etcd !== undefined && goal.of !== 'stalled';
  const figures = [inShort(quorate), showsEtcd ? inShort(etcd) : '', ratio?.toFixed(2) ?? ''];
  return [goal.work.replace('KEYS', inShort(keys)), ...figures, bound, flaw ?? met];
}

/** Undefined if the run did not measure it. */
export function compare(goal: Goal, report: Report): Comparison | undefined {
  const [quorate, etcd] = [figureOf(goal, report, goal.system ?? 'Quorate'), besideOf(goal, report)];
  if (quorate === undefined) return undefined;
  // A ratio to a figure that is shown as 0.00 says nothing.
  const found = { quorate, etcd, ratio: etcd === undefined || etcd < 0.005 ? undefined : quorate / etcd };
  return report.keys < (goal.keys ?? 0) ? { ...found, flaw: 'too few keys' } : found;
}

/** The cells "goal" and "met". */
function verdict({ least, most, most_ms }: Goal, own: number, ratio: number | undefined): readonly string[] {
  const met = (is: boolean): string => (is ? 'yes' : 'no');
  if (most_ms !== undefined) return [`≤ ${most_ms} ms`, met(own <= most_ms)];
  if (least !== undefined) return [`≥ ${least}`, ratio === undefined ? '' : met(ratio >= least)];
  if (most !== undefined) return [`≤ ${most}`, ratio === undefined ? '' : met(ratio <= most)];
  return ['', ''];
}

function besideOf(goal: Goal, report: Report): number | undefined {
  if (goal.of !== 'stalled') return figureOf(goal, report, 'etcd');
  return report.watching.find((each) => each.system === 'Quorate')?.stalled?.without;
}

function figureOf(goal: Goal, report: Report, system: SystemName): number | undefined {
  const { watching, big } = report;
  const own = <T extends { readonly system: SystemName }>(all: readonly T[]) =>
    all.filter((each) => each.system === system);
  switch (goal.of) {
    case 'events': {
      const found = own(watching)[0]?.watch;
      return found && found.events / found.seconds;
    }
    case 'putsWatched': {
      const found = own(watching)[0]?.watch;
      return found && found.puts / found.put_seconds;
    }
    case 'stalled':
      return own(watching)[0]?.stalled?.with;
    case 'leases': {
      const found = own(watching)[0]?.leases;
      return found && Math.max(...nodeCores(found.cores));
    }
    case 'leasesInAll':
      return own(watching)[0]?.leases?.cores.reduce((sum, each) => sum + each, 0);
    case 'delay':
    case 'bulk':
    case 'start':
      return own(report[goal.of])[0]?.value;
    case 'page':
      return own(big)[0]?.page_ms;
    case 'restart': {
      const [found] = own(big);
      return found && median(found.restart_ms);
    }
    case 'memory': {
      const [found] = own(big);
      return found && Math.max(...found.loaded_MiB);
    }
  }
}

/* ---- all figures ----------------------------------------------------------------------------------------------- */

function throughputTable(rows: readonly Row[]): string {
  if (rows.length === 0) return '';
  const head = ['operation', 'callers', 'system', 'per second', '× etcd', 'p50 ms', 'p90 ms', 'p99 ms', 'max ms'];
  const ms = (us: number) => (us / 1_000).toFixed(2);
  const index = (row: Row) => operations.indexOf(row.operation) * 1e6 + row.callers;
  const lines = [...rows]
    .sort((a, b) => index(a) - index(b))
    .map((row) => [
      `${row.operation}`,
      String(row.callers),
      row.system,
      inShort(row.count / row.seconds),
      besideEtcd(row, rows),
      ...[row.p50_us, row.p90_us, row.p99_us, row.max_us].map(ms),
      String(row.errors),
      row.load_cores.toFixed(2),
      String(row.connections),
    ]);
  const used = operations.filter((operation) => rows.some((row) => row.operation === operation));
  const legend = used.map((operation) => `${operation}: ${meanings[operation]}`).join('; ');
  return `${table([...head, 'errors', 'load, cores', 'connections'], 3, lines)}\n\n${legend}.`;
}

function besideEtcd(row: Row, rows: readonly Row[]): string {
  const same = (each: Row) => each.operation === row.operation && each.callers === row.callers;
  const etcd = rows.find((each) => each.system === 'etcd' && same(each));
  if (etcd === undefined || etcd === row || etcd.count === 0) return '';
  return (row.count / row.seconds / (etcd.count / etcd.seconds)).toFixed(2);
}

/** A NATS server, where there is one, stands before the three nodes. */
const nodeCores = (cores: readonly number[]): readonly number[] => cores.slice(-3);

function watchingTable(watching: readonly Watching[]): string {
  if (watching.length === 0) return '';
  const rate = (count = 0, seconds = 0): string => (seconds === 0 ? '' : inShort(count / seconds));
  const lines = watching.map(({ system, watch, stalled, leases }) => [
    system,
    rate(watch?.events, watch?.seconds),
    rate(watch?.puts, watch?.put_seconds),
    ...[stalled?.without, stalled?.with].map((each) => (each === undefined ? '' : inShort(each))),
    leases === undefined ? '' : nodeCores(leases.cores).map(inShort).join(' '),
    leases === undefined ? '' : inShort(leases.cores.reduce((sum, each) => sum + each, 0)),
  ]);
  const head = ['watches and leases', 'events a second', 'puts meanwhile', 'puts, no watcher', 'one that never reads'];
  const whole = table([...head, 'leases: cores of each node', 'with the NATS server'], 1, lines);
  const legend = Object.entries(watchingMeanings).map(([part, meaning]) => `${part}: ${meaning}`);
  return `${whole}\n\n${legend.join('; ')}.`;
}

export const electionTable = (elections: readonly Elections[]): string =>
  elections.length === 0 ? '' : table(electionHead, 1, elections.map(electionCells));

function bigTable(big: readonly Big[]): string {
  if (big.length === 0) return '';
  const lines = big.map((each) => [
    `${each.system}, ${inShort(each.keys)} keys`,
    each.filled_seconds.toFixed(0),
    each.loaded_MiB.map(inShort).join(' '),
    each.restart_ms.map(inShort).join(' '),
    inShort(each.restarted_MiB),
  ]);
  const head = ['', 'time to fill, s', 'memory of each node, MiB', 'restarts, ms each', 'memory after them, MiB'];
  return table(head, 1, lines);
}
