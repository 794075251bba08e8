/** The table of a part that ran on fresh clusters: the medians of its rounds, beside etcd's and the goals. */
import { type Machine, machineInWords } from '../machine.js';
import { median } from '../measure.js';
import { inShort, table } from '../report.js';
import type { Column, Sample } from './rounds.js';

/** Empty if no round came to its end. */
export function roundsAsMarkdown(
  all: readonly Column[],
  method: string,
  { machine, taken }: { readonly machine: Machine; readonly taken: string },
): string {
  const columns = all.filter(({ rounds }) => rounds.length > 0);
  const samples = columns[0]?.rounds[0]?.samples;
  if (samples === undefined) return '';
  const etcd = columns.find(({ isEtcd }) => isEtcd);
  const rows = samples.map((sample, at) => [
    sample.work === samples[at - 1]?.work ? '' : sample.work,
    sample.figure,
    ...columns.map((column) => cell(sample, at, column, etcd)),
    goalOf(sample),
  ]);
  if (columns[0]?.rounds[0]?.failedCalls !== undefined)
    rows.push(['all cases and rounds', 'failed calls', ...columns.map(failedCallsOf), '']);
  const rounds = Math.max(...all.map((column) => column.rounds.length));
  const notes = [
    rounds === 1 ? 'One round' : `Medians of ${rounds} rounds`,
    ...all.filter((each) => each.rounds.length < rounds).map((each) => `${each.label} finished ${each.rounds.length}`),
    method,
    machineInWords(machine),
    taken.slice(0, 10),
  ];
  const head = ['work', 'figure', ...columns.map(({ label }) => label), 'goal, × etcd'];
  return `${table(head, 2, rows)}\n\n${notes.join('; ')}.\n\n`;
}

const medianAt = ({ rounds }: Column, at: number): number =>
  median(rounds.map(({ samples }) => samples[at]?.value ?? NaN));

const failedCallsOf = ({ rounds }: Column): string =>
  String(rounds.reduce((sum, { failedCalls = 0 }) => sum + failedCalls, 0));

function cell({ least, most }: Sample, at: number, column: Column, etcd: Column | undefined): string {
  const own = medianAt(column, at);
  if (etcd === undefined || column === etcd) return inShort(own);
  const ratio = own / medianAt(etcd, at);
  const hasFailures = column.rounds.some(({ samples }) => samples[at]?.hasFailures);
  const isMet = !hasFailures && ratio >= (least ?? 0) && ratio <= (most ?? Infinity);
  const verdict = isMet ? ', met' : ', not met';
  return `${inShort(own)} (${ratio.toFixed(2)} ×${(least ?? most) === undefined ? '' : verdict})`;
}

function goalOf({ least, most }: Sample): string {
  if (least !== undefined) return `≥ ${least}`;
  return most === undefined ? '' : `≤ ${most}`;
}
