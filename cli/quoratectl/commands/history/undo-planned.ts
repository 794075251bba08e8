/** An undo that shows its plan first: that of a prefix, or of one key with `--dry-run` or `--from`. */
import type { UndoPlan, UndoPlanOptions } from '../../../../client/history-types.js';
import { isCompacted, isWrite } from '../../../../client/history/undo-plan.js';
import { planUndo, PREFIX_CHANGED } from '../../../../client/history/undo.js';
import { detailedError, isError, QuorateError } from '../../../../common/api/errors.js';
import { counted, grouped } from '../../../../common/text/amounts.js';
import type { CommandContext } from '../../command-context.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { undoAdvice } from './archive-advice.js';
import { leaseHex } from '../../output/format-lease.js';
import { unsupportedFormat } from '../../output/printer.js';
import type { Terminal } from '../../terminal/terminal.js';
import { countsOf, planOutput, plannedSums, resultOutput } from './undo-output.js';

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
  const { conflict, lease_ended, registered_again } = countsOf(plan.steps);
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
