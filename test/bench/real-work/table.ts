/** The table of a part that ran on fresh clusters: the medians of its rounds, beside etcd's. */
import { median } from '../measure.js';
import { inShort, table } from '../report.js';
import type { Column } from './rounds.js';

/** Empty if no round came to its end. */
export function roundsAsMarkdown(all: readonly Column[]): string {
  const columns = all.filter(({ rounds }) => rounds.length > 0);
  const samples = columns[0]?.rounds[0]?.samples;
  if (samples === undefined) return '';
  const etcd = columns.find(({ isEtcd }) => isEtcd);
  const rows = samples.map((sample, at) => [
    sample.work === samples[at - 1]?.work ? '' : sample.work,
    sample.figure,
    ...columns.map((column) => cell(at, column, etcd)),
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

const medianAt = ({ rounds }: Column, at: number): number =>
  median(rounds.map(({ samples }) => samples[at]?.value ?? NaN));

const failedCallsOf = ({ rounds }: Column): string =>
  String(rounds.reduce((sum, { failedCalls = 0 }) => sum + failedCalls, 0));

function cell(at: number, column: Column, etcd: Column | undefined): string {
  const own = medianAt(column, at);
  if (etcd === undefined || column === etcd) return inShort(own);
  return `${inShort(own)} (${(own / medianAt(etcd, at)).toFixed(2)} ×)`;
}
