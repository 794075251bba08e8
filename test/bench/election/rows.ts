/** The ways in which a leader is taken away, each with its goal, and the table of their results. */
import { median } from '../measure.js';
import type { SystemName } from '../system.js';

/** Both systems' default. */
export const ELECTION_TIMEOUT_MS = 1_000;

/** What a row is for Quorate and etcd alike. Rows with the same setting share etcd's figures. */
export interface Setting {
  readonly voters: number;
  readonly callers: number;
  /** The callers begin only after the signal. */
  readonly idle: boolean;
  readonly signal: 'SIGKILL' | 'SIGSTOP';
}

export interface ElectionRow {
  /** For `--rows`. */
  readonly name: string;
  readonly title: string;
  readonly setting: Setting;
  readonly system: SystemName;
  readonly natsServers: number;
  /** The goal for the median, over etcd's. */
  readonly most: number;
  /** What the slowest time must stay below. */
  readonly worst?: "etcd's median" | 'an election timeout';
}

export interface Elections {
  readonly row: ElectionRow;
  /** Each is empty if its system was left out. */
  readonly quorate_ms: readonly number[];
  readonly etcd_ms: readonly number[];
}

/** The goal for the median of a cluster under load, over etcd's. */
const BUSY_GOAL = 0.1;

const usual: Setting = { voters: 3, callers: 1, idle: false, signal: 'SIGKILL' };
const busy = { setting: usual, system: 'Quorate', natsServers: 1, most: BUSY_GOAL, worst: "etcd's median" } as const;
const harder = { ...busy, most: 0.25, worst: 'an election timeout' } as const;

export const electionRows: readonly ElectionRow[] = [
  { ...busy, name: 'one', title: 'our client, 1 caller' },
  { ...busy, name: 'fifty', title: 'our client, 50 callers', setting: { ...usual, callers: 50 } },
  {
    ...busy,
    name: 'etcd-client',
    title: "etcd's client at a member that lives",
    system: "Quorate by etcd's client",
    most: 0.2,
  },
  { ...harder, name: 'idle', title: 'idle cluster', setting: { ...usual, idle: true } },
  { ...harder, name: 'three-nats', title: 'three NATS servers', natsServers: 3 },
  { ...harder, name: 'five', title: 'five voters', setting: { ...usual, voters: 5 } },
  {
    name: 'frozen',
    title: 'frozen leader',
    setting: { ...usual, signal: 'SIGSTOP' },
    system: 'Quorate',
    natsServers: 1,
    most: 1.1,
  },
];

export const electionHead = [
  'leader lost, to the first acknowledged write',
  ...['kills', 'median ms', 'worst ms', "etcd's median", "etcd's worst", 'ratio', 'goal', 'met'],
  ...['goal: worst below', 'met'],
];

/** One line of the table under `electionHead`. */
export function electionCells({ row, quorate_ms, etcd_ms }: Elections): readonly string[] {
  const [own, etcd] = [summary(quorate_ms), summary(etcd_ms)];
  const ratio = own && etcd && own.median / etcd.median;
  const bound_ms = row.worst && (row.worst === 'an election timeout' ? ELECTION_TIMEOUT_MS : etcd?.median);
  const ms = (figure?: number): string => (figure === undefined ? '' : Math.round(figure).toLocaleString('en'));
  const met = (figure?: number, bound?: number): string => {
    if (figure === undefined || bound === undefined) return '';
    return figure <= bound ? 'yes' : 'no';
  };
  return [
    row.title,
    String(Math.max(quorate_ms.length, etcd_ms.length)),
    ...[own?.median, own?.worst, etcd?.median, etcd?.worst].map(ms),
    ...[ratio?.toFixed(3) ?? '', `≤ ${row.most}`, met(ratio, row.most)],
    ...[row.worst ?? '', met(own?.worst, bound_ms)],
  ];
}

/** Reads the medians of the row `name` back from the lines of such a table. */
export function mediansIn(lines: readonly string[], name: string): { quorate: number; other: number } | undefined {
  const title = electionRows.find((row) => row.name === name)?.title;
  const rows = lines.map((line) => line.split('|').slice(1));
  const cells = rows.find(([first]) => first?.trim() === title) ?? [];
  const figure = (column: string): number => Number(cells[electionHead.indexOf(column)]?.replaceAll(',', ''));
  const quorate = figure('median ms');
  const other = figure("etcd's median");
  return quorate > 0 && other > 0 ? { quorate, other } : undefined;
}

const summary = (took_ms: readonly number[]) =>
  took_ms.length === 0 ? undefined : { median: median(took_ms), worst: Math.max(...took_ms) };
