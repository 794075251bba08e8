/** The table of a part that ran on fresh clusters: the medians of its rounds, beside etcd's. */
import { median } from '../measure.js';
import { inShort, table } from '../report.js';
import type { Column, Sample } from './rounds.js';

/** Empty if no round came to its end. */
export function roundsAsMarkdown(all: readonly Column[]): string {
  const columns = all.filter(({ rounds }) => rounds.length > 0);
  const taken = columns.flatMap(({ rounds }) => rounds[0]?.samples ?? []);
  const samples = [...new Map(taken.map((sample) => [nameOf(sample), sample])).values()];
  if (samples.length === 0) return '';
  const etcd = columns.find(({ isEtcd }) => isEtcd);
  const rows = samples.map((sample, at) => [
    sample.work === samples[at - 1]?.work ? '' : sample.work,
    sample.figure,
    ...columns.map((column) => cell(sample, column, etcd)),
  ]);
  if (columns[0]?.rounds[0]?.failedCalls !== undefined)
    rows.push(['all cases and rounds', 'failed calls', ...columns.map(failedCallsOf)]);
  const rounds = Math.max(...all.map((column) => column.rounds.length));
  const notes = [
    rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`,
    ...all.filter((each) => each.rounds.length < rounds).map((each) => `${each.label} finished ${each.rounds.length}`),
  ];
  const head = ['work', 'figure', ...columns.map(({ label }) => label)];
  return `${table(head, 2, rows)}\n\n${notes.join('; ')}.\n\n`;
}

const nameOf = ({ work, figure }: Sample): string => `${work}: ${figure}`;

function medianOf({ rounds }: Column, row: Sample): number | undefined {
  const found = rounds.flatMap(({ samples }) => samples).filter((sample) => nameOf(sample) === nameOf(row));
  return found.length === 0 ? undefined : median(found.map(({ value }) => value));
}

const failedCallsOf = ({ rounds }: Column): string =>
  String(rounds.reduce((sum, { failedCalls = 0 }) => sum + failedCalls, 0));

function cell(row: Sample, column: Column, etcd: Column | undefined): string {
  const own = medianOf(column, row);
  if (own === undefined) return '';
  const beside = etcd && column !== etcd ? medianOf(etcd, row) : undefined;
  return beside === undefined ? inShort(own) : `${inShort(own)} (${(own / beside).toFixed(2)} ×)`;
}
