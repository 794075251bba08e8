/** An undo that shows its plan first. It is used for a prefix, and for one key with `--dry-run` or `--from`. */
import type { UndoAction, UndoPlan, UndoPlanOptions, UndoStep } from '../../../../client/history-types.js';
import { isCompacted, isWrite } from '../../../../client/history/undo-plan.js';
import { lockError, planUndo, PREFIX_CHANGED } from '../../../../client/history/undo.js';
import { detailedError, isError, QuorateError } from '../../../../common/api/errors.js';
import { counted, grouped } from '../../../../common/text/amounts.js';
import type { CommandContext } from '../../command-context.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { omitEmpty } from '../../go-format/json.js';
import { quote } from '../../go-format/quote.js';
import { leaseHex } from '../../output/format-lease.js';
import { type Output, unsupportedFormat } from '../../output/printer.js';
import type { Terminal } from '../../terminal/terminal.js';
import { undoAdvice } from './archive-advice.js';

interface PlannedUndo extends UndoPlanOptions {
  readonly key: Uint8Array;
  readonly dryRun: boolean;
  /** Write without asking. */
  readonly yes: boolean;
}

export async function undoPlanned(context: CommandContext, request: PlannedUndo): Promise<void> {
  const { key, dryRun, yes, ...options } = request;
  const { terminal } = context;
  const format = context.format();
  if (!(format in planOutput)) throw unsupportedFormat(format);
  const plan = await planUndo(await context.client(), key, options).catch((error: unknown) => {
    throw withFlags(error, options);
  });
  if (dryRun || format === 'simple') await context.print(planOutput, { plan, dryRun });
  if (plan.shortage !== undefined) throw plan.shortage;
  if (dryRun) return;
  terminal.flush();

  const writes = plan.steps.filter(isWrite);
  if (options.prefix === true && writes.length > 0 && terminal.isInteractive() && !yes) await confirm(terminal, plan);
  await write(terminal, plan, writes.length);
  await context.print(resultOutput(writes), { plan, dryRun });
  const { conflict, lock, lease_ended, registered_again } = countsOf(plan.steps);
  if (options.prefix !== true && lock > 0) throw lockError('--include-leased');
  if (options.prefix !== true && lease_ended + registered_again > 0) {
    throw detailedError('LeaseNotFound', 'nothing was written');
  }
  if (conflict === 0) return;
  const advice = 'run the command again to undo these changes too';
  throw new CommandFailure(
    exitCodes.error,
    `skipped ${counted(conflict, 'key')} that changed in the meantime; ${advice}`,
  );
}

/** Names the flag that an error of the client is about. */
function withFlags(error: unknown, { to, seen, lease, readCompacted }: UndoPlanOptions): unknown {
  if (isError(error, 'LeaseNotFound')) return detailedError('LeaseNotFound', `--lease is ${leaseHex(lease ?? 0n)}`);
  if (isCompacted(error) && readCompacted === undefined) {
    return detailedError('Compacted', undoAdvice(String(to)));
  }
  if (error instanceof QuorateError && error.message.startsWith(PREFIX_CHANGED)) {
    const advice = 'nothing was written; run --dry-run again without --seen';
    return new CommandFailure(exitCodes.error, `a key has changed since revision ${seen}; ${advice}`);
  }
  return error;
}

async function confirm(terminal: Terminal, plan: UndoPlan): Promise<void> {
  terminal.complain(`${plannedSums(plan, 'Put back')}? [y/N] `);
  const answer = (await terminal.readLine()) ?? '';
  if (!/^y(es)?$/i.test(answer.trim())) throw new CommandFailure(exitCodes.error, 'nothing was written');
}

async function write(terminal: Terminal, plan: UndoPlan, total: number): Promise<void> {
  const signal = terminal.interruption();
  try {
    await plan.write({ signal });
  } catch (error) {
    const doubt = error instanceof QuorateError && error.maybe_applied ? 'at least ' : '';
    const done = `${doubt}${grouped(plan.written)} of ${counted(total, 'key')}`;
    terminal.complain(
      `stopped after ${done}; to continue, run the command again with the same revision in --to and no --seen\n`,
    );
    throw signal.aborted ? new CommandFailure(exitCodes.interrupted, 'interrupted') : error;
  }
}

/* ---- the plan and the result, as text and as JSON ---- */

interface Report {
  readonly plan: UndoPlan;
  readonly dryRun: boolean;
}

const labels: Record<UndoAction, string> = {
  put_back: 'put back',
  change: 'change',
  delete: 'delete',
  lock: 'skip (a lock)',
  leased: 'skip (it has a live lease)',
  lease_ended: 'skip (its lease has ended)',
  registered_again: 'skip (registered again)',
  conflict: 'skip (changed meanwhile)',
};

const stepLine = ({ action, key, lease }: UndoStep): string =>
  `${labels[action].padEnd(8)} ${quote(key)}${lease === 0n ? '' : `, lease ${leaseHex(lease)}`}`;

function countsOf(steps: readonly UndoStep[]): Record<UndoAction, number> {
  const counts = {
    put_back: 0,
    change: 0,
    delete: 0,
    lock: 0,
    leased: 0,
    lease_ended: 0,
    registered_again: 0,
    conflict: 0,
  };
  for (const { action } of steps) counts[action]++;
  return counts;
}

function sumsOf({ steps, to }: UndoPlan, [put, change, remove]: readonly [string, string, string]): string {
  const counts = countsOf(steps);
  const others = `${change} ${grouped(counts.change)} and ${remove} ${grouped(counts.delete)}`;
  return `${put} ${counted(counts.put_back, 'key')}, ${others}, as of revision ${to}`;
}

const plannedSums = (plan: UndoPlan, putBack: string): string => sumsOf(plan, [putBack, 'change', 'delete']);

const json: NonNullable<Output<Report>['json']> = ({ plan: { to, seen, steps, revisions }, dryRun }) => ({
  to,
  seen,
  dry_run: dryRun,
  ...countsOf(steps),
  revisions,
  keys: steps.map(({ key, action, lease }) => omitEmpty({ key, action, lease })),
});

const planOutput: Output<Report> = {
  json,
  simple: ({ plan, dryRun }) => {
    const { steps, to, seen, shortage } = plan;
    const willWrite = !dryRun && shortage === undefined;
    if (steps.length === 0) return [`nothing to undo: no key differs from revision ${to}`];
    const { lease_ended: ended, leased, lock } = countsOf(steps);
    const remedy = 'to put these back, add --lease ID or --lease 0';
    const leases = `skipping ${counted(ended, 'key')} whose lease has ended; ${remedy}`;
    const inUse = `skipping ${counted(leased, 'key')} that a program may hold; to undo these too, add --include-leased`;
    const locks = `skipping ${counted(lock, 'key')} of locks; if some are only named so, add --include-leased`;
    return [
      ...steps.map(stepLine),
      plannedSums(plan, willWrite ? 'will put back' : 'would put back'),
      ...(ended > 0 ? [{ stderr: leases }] : []),
      ...(lock > 0 ? [{ stderr: locks }] : []),
      ...(leased > 0 ? [{ stderr: inUse }] : []),
      ...(dryRun && shortage === undefined
        ? [{ stderr: `to write exactly this, replace --dry-run with --seen ${seen}` }]
        : []),
    ];
  },
};

/** `planned` are the steps that the plan showed as writes. */
const resultOutput = (planned: readonly UndoStep[]): Output<Report> => ({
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
