/** The plan and the result of an undo of several keys, as text and as JSON. */
import type { UndoAction, UndoPlan, UndoStep } from '../../../../client/history-types.js';
import { isWrite } from '../../../../client/history/undo-plan.js';
import { counted, grouped } from '../../../../common/text/amounts.js';
import { omitEmpty } from '../../go-format/json.js';
import { quote } from '../../go-format/quote.js';
import { leaseHex } from '../../output/format-lease.js';
import type { Output } from '../../output/printer.js';

interface Report {
  readonly plan: UndoPlan;
  readonly dryRun: boolean;
}

const labels: Record<UndoAction, string> = {
  put_back: 'put back',
  change: 'change',
  delete: 'delete',
  lease_ended: 'skip (its lease has ended)',
  registered_again: 'skip (registered again)',
  conflict: 'skip (changed meanwhile)',
};

const stepLine = ({ action, key, lease }: UndoStep): string =>
  `${labels[action].padEnd(8)} ${quote(key)}${lease === 0n ? '' : `, lease ${leaseHex(lease)}`}`;

export function countsOf(steps: readonly UndoStep[]): Record<UndoAction, number> {
  const counts = { put_back: 0, change: 0, delete: 0, lease_ended: 0, registered_again: 0, conflict: 0 };
  for (const { action } of steps) counts[action]++;
  return counts;
}

function sumsOf({ steps, to }: UndoPlan, [put, change, remove]: readonly [string, string, string]): string {
  const counts = countsOf(steps);
  const others = `${change} ${grouped(counts.change)} and ${remove} ${grouped(counts.delete)}`;
  return `${put} ${counted(counts.put_back, 'key')}, ${others}, as of revision ${to}`;
}

export const plannedSums = (plan: UndoPlan, putBack: string): string => sumsOf(plan, [putBack, 'change', 'delete']);

const json: NonNullable<Output<Report>['json']> = ({ plan: { to, seen, steps, revisions }, dryRun }) => ({
  to,
  seen,
  dry_run: dryRun,
  ...countsOf(steps),
  revisions,
  keys: steps.map(({ key, action, lease }) => omitEmpty({ key, action, lease })),
});

export const planOutput: Output<Report> = {
  json,
  simple: ({ plan, dryRun }) => {
    const { steps, to, seen, shortage } = plan;
    const willWrite = !dryRun && shortage === undefined;
    if (steps.length === 0) return [`nothing to undo: no key differs from revision ${to}`];
    const ended = countsOf(steps).lease_ended;
    const remedy = 'to put these back, add --lease ID or --lease 0';
    const leases = `skipping ${counted(ended, 'key')} whose lease has ended; ${remedy}`;
    return [
      ...steps.map(stepLine),
      plannedSums(plan, willWrite ? 'will put back' : 'would put back'),
      ...(ended > 0 ? [{ stderr: leases }] : []),
      ...(dryRun && shortage === undefined
        ? [{ stderr: `to write exactly this, replace --dry-run with --seen ${seen}` }]
        : []),
    ];
  },
};

/** `planned` are the steps that the plan showed as writes. */
export const resultOutput = (planned: readonly UndoStep[]): Output<Report> => ({
  json,
  simple: ({ plan }) => {
    const { revisions } = plan;
    const skipped = planned.filter((step) => !isWrite(step)).map(stepLine);
    if (revisions.length === 0) return skipped;
    const several = `${grouped(revisions.length)} transactions, from revision ${revisions[0]} to ${revisions.at(-1)}`;
    return [
      ...skipped,
      sumsOf(plan, ['put back', 'changed', 'deleted']),
      revisions.length === 1 ? `the undo is revision ${revisions[0]}` : `the undo was not atomic: it took ${several}`,
    ];
  },
});
