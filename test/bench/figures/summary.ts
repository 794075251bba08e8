/** The README's few figures, and the rule by which one of them is a win. */
import { mediansIn } from '../election/rows.js';
import { NO_FIGURE, type RowName } from '../headline/ratios.js';
import { inShort, table } from '../markdown.js';
import { ONE_GET, ONE_PUT, SYNCED, UNSYNCED } from '../real-work/jetstream-kv.js';
import type { Records } from './records.js';

interface Medians {
  readonly quorate: number;
  readonly other: number;
}

interface Case {
  readonly title: string;
  readonly better: 'less' | 'more';
  readonly find: (records: Records) => Medians | undefined;
}

const allRows = (records: Records) => Object.values(records).flatMap(({ rows = [] }) => rows);

const failover = (name: string) => (records: Records) => mediansIn(records['election']?.details ?? [], name);

function inRounds({ work, client, sync_ms }: RowName): Case['find'] {
  const isWanted = (row: RowName) => row.work === work && row.client === client && row.sync_ms === sync_ms;
  return (records) => allRows(records).find(isWanted)?.figures;
}

const steadyPuts = { work: '500 puts a second: latency, ms', client: "etcd's" };
const manyCallers = { work: '100 callers: puts a second', client: "etcd's" };

const CASES: readonly Case[] = [
  { title: "etcd: failover if the leader's process dies, ms", better: 'less', find: failover('one') },
  { title: 'etcd: failover if it freezes, like a lost machine, ms', better: 'less', find: failover('frozen') },
  { title: 'etcd: a put, at 500 a second, ms', better: 'less', find: inRounds(steadyPuts) },
  { title: 'etcd: the same with 8 ms syncs, ms', better: 'less', find: inRounds({ ...steadyPuts, sync_ms: 8 }) },
  { title: 'etcd: puts a second, 100 callers', better: 'more', find: inRounds(manyCallers) },
  { title: 'JetStream KV: a put, synced, ms', better: 'less', find: inRounds({ work: ONE_PUT, client: SYNCED }) },
  { title: 'JetStream KV: a put, unsynced, ms', better: 'less', find: inRounds({ work: ONE_PUT, client: UNSYNCED }) },
  { title: 'JetStream KV: a get, ms', better: 'less', find: inRounds({ work: ONE_GET, client: SYNCED }) },
];

/**
 * The widest range of any case's rounds, as a factor. A case's own range would be too lenient: its few rounds can
 * agree by chance, and differ from those of the next run.
 */
function spreadOf(records: Records): number {
  const steady = allRows(records).filter(({ isErratic }) => !isErratic);
  const factors = steady.map(({ figures }) => (figures === undefined ? 1 : figures.high / figures.low));
  return Math.max(...factors);
}

function cellsOf({ title, better, find }: Case, records: Records): readonly string[] {
  const medians = find(records);
  if (medians === undefined) return [title, NO_FIGURE, ''];
  const cell = (figure: number, rival: number): string => {
    const lead = better === 'less' ? rival / figure : figure / rival;
    return lead > spreadOf(records) ? `**${inShort(figure)}**` : inShort(figure);
  };
  return [title, cell(medians.quorate, medians.other), cell(medians.other, medians.quorate)];
}

export function summary(records: Records): string {
  const rows = CASES.map((each) => cellsOf(each, records));
  return table(['compared with', 'Quorate', 'other'], 1, rows);
}

export const winRule = (records: Records): string =>
  `A win needs a lead of more than a factor of ${spreadOf(records).toFixed(2)}, ` +
  'which is the widest range of any case but the p99.';
