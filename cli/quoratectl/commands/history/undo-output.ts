/** The plan and the result of an undo of several keys, as text and as JSON. */
import { omitEmpty } from '../../go-format/json.js';
import { quote } from '../../go-format/quote.js';
import { leaseHex } from '../../output/format-lease.js';
import type { Output } from '../../output/printer.js';
import { grouped, keysText } from './undo-pace.js';
import type { Step } from './undo-plan.js';

interface Report {
  readonly to: number;
  /** The store's revision before the keys were compared. */
  readonly seen: number;
  readonly dryRun: boolean;
  readonly steps: readonly Step[];
  readonly revisions: readonly number[];
}

const labels: Record<Step['action'], string> = {
  put_back: 'put back',
  change: 'change',
  delete: 'delete',
  lease_ended: 'skip (its lease has ended)',
  conflict: 'skip (changed meanwhile)',
};

export const isSkipped = ({ action }: Step): boolean => action === 'lease_ended' || action === 'conflict';

const stepLine = ({ action, key, lease }: Step): string =>
  `${labels[action].padEnd(8)} ${quote(key)}${lease === 0n ? '' : `, lease ${leaseHex(lease)}`}`;

export function countsOf(steps: readonly Step[]): Record<Step['action'], number> {
  const counts = { put_back: 0, change: 0, delete: 0, lease_ended: 0, conflict: 0 };
  for (const { action } of steps) counts[action]++;
  return counts;
}

function summaryOf({ steps, to }: Report, [put, change, remove]: readonly [string, string, string]): string {
  const counts = countsOf(steps);
  const others = `${change} ${grouped(counts.change)} and ${remove} ${grouped(counts.delete)}`;
  return `${put} ${keysText(counts.put_back)}, ${others}, as of revision ${to}`;
}

const json: NonNullable<Output<Report>['json']> = ({ to, seen, dryRun, steps, revisions }) => ({
  to,
  seen,
  dry_run: dryRun,
  ...countsOf(steps),
  revisions,
  keys: steps.map(({ key, action, lease }) => omitEmpty({ key, action, lease })),
});

export const planOutput: Output<Report> = {
  json,
  simple: (report) => {
    const { steps, to, seen, dryRun } = report;
    if (steps.length === 0) return [`nothing to undo: no key differs from revision ${to}`];
    const ended = countsOf(steps).lease_ended;
    const leases = `skipping ${keysText(ended)} whose lease has ended; to put these back, add --lease ID or --lease 0`;
    return [
      ...steps.map(stepLine),
      summaryOf(report, [`${dryRun ? 'would' : 'will'} put back`, 'change', 'delete']),
      ...(ended > 0 ? [{ stderr: leases }] : []),
      ...(dryRun ? [{ stderr: `to write exactly this, replace --dry-run with --seen ${seen}` }] : []),
    ];
  },
};

/** `planned` are the steps that the plan showed as writes. */
export const resultOutput = (planned: readonly Step[]): Output<Report> => ({
  json,
  simple: (report) => {
    const { revisions } = report;
    const skipped = planned.filter(isSkipped).map(stepLine);
    if (revisions.length === 0) return skipped;
    const several = `${grouped(revisions.length)} transactions, from revision ${revisions[0]} to ${revisions.at(-1)}`;
    return [
      ...skipped,
      summaryOf(report, ['put back', 'changed', 'deleted']),
      revisions.length === 1
        ? `the repair is revision ${revisions[0]}`
        : `the repair is not one revision: it took ${several}`,
    ];
  },
});
