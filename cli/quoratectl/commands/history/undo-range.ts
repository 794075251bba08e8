/** An undo that shows its plan first: that of a prefix, or of one key with `--dry-run` or `--from`. */
import { pairAt } from '../../../../client/history/reads.js';
import { detailedError, errors, futureRevision, QuorateError } from '../../../../common/api/errors.js';
import { concatBytes, NUL, prefixEnd } from '../../../../common/base/bytes.js';
import type { CommandContext } from '../../command-context.js';
import { CommandFailure, exitCodes } from '../../command-error.js';
import { leaseHex } from '../../output/format-lease.js';
import { unsupportedFormat } from '../../output/printer.js';
import { countsOf, isSkipped, planOutput, resultOutput } from './undo-output.js';
import { grouped, keysText, Pace } from './undo-pace.js';
import { isAlive, type OldPair, pairsAt, planUndo, refuseChangesSince, type Scope, type Step } from './undo-plan.js';
import { UndoWriter } from './undo-write.js';

interface RangeUndo {
  readonly key: Uint8Array;
  readonly prefix: boolean;
  readonly to: number;
  readonly seen: number | undefined;
  readonly lease: bigint | undefined;
  readonly dryRun: boolean;
  /** Reads the range from the directory in `--from`, sorted by key. */
  readonly archived: ((scope: Scope, revision: number) => Promise<OldPair[]>) | undefined;
}

export async function undoRange(context: CommandContext, request: RangeUndo): Promise<void> {
  const { key, prefix, to, seen, lease, dryRun } = request;
  const format = context.format();
  if (!(format in planOutput)) throw unsupportedFormat(format);
  const client = await context.client();
  const rangeEnd = prefix ? prefixEnd(key) : concatBytes([key, NUL]);
  const scope = { client, key, rangeEnd, pace: new Pace(context.terminal) };
  const { header } = await scope.pace.send(() => client.kv.get(key, { countOnly: true }));
  if (to > header.revision) throw futureRevision(to, header.revision);
  if (lease && !(await isAlive(scope, lease))) throw detailedError('LeaseNotFound', `--lease is ${leaseHex(lease)}`);

  const steps = await stepsOf(scope, request);
  if (seen !== undefined) await refuseChangesSince(scope, seen);
  const report = { to, seen: header.revision, dryRun, steps, revisions: [] };
  if (dryRun || format === 'simple') await context.print(planOutput, report);
  if (dryRun) return;
  context.terminal.flush();

  const planned = steps.filter((step) => !isSkipped(step));
  const revisions = await write(context, scope, planned);
  await context.print(resultOutput(planned), { ...report, revisions });
  const { conflict, lease_ended } = countsOf(steps);
  if (!prefix && lease_ended > 0) throw detailedError('LeaseNotFound', 'nothing was written');
  if (conflict === 0) return;
  const advice = 'run the command again to undo these changes too';
  throw new CommandFailure(exitCodes.error, `skipped ${keysText(conflict)} that changed meanwhile; ${advice}`);
}

/** The steps hold their values, so a compaction during the writes does no harm. */
async function stepsOf(scope: Scope, { prefix, to, lease, archived }: RangeUndo): Promise<Step[]> {
  // For a single key, `--lease` also replaces a lease that is alive.
  const planFrom = (past: OldPair[]): Promise<Step[]> =>
    planUndo(scope, prefix || lease === undefined ? past : past.map((pair) => ({ ...pair, lease })), lease);
  try {
    if (prefix) return await planUndo(scope, pairsAt(scope, to), lease);
    const { pair } = await scope.pace.send(() => pairAt(scope.client.kv, scope.key, to, {}));
    return await planFrom(pair === null ? [] : [pair]);
  } catch (error) {
    if (!(error instanceof QuorateError) || !error.message.startsWith(errors.Compacted.message)) throw error;
    if (archived !== undefined) return planFrom(await archived(scope, to));
    throw detailedError('Compacted', `to read revision ${to} from the archive, add --from with the backup directory`);
  }
}

async function write({ terminal }: CommandContext, scope: Scope, steps: readonly Step[]): Promise<number[]> {
  const signal = terminal.interruption();
  const writer = new UndoWriter(scope, signal);
  try {
    await writer.write(steps);
    return writer.revisions;
  } catch (error) {
    const doubt = error instanceof QuorateError && error.maybe_applied ? 'at least ' : '';
    const done = `${doubt}${grouped(writer.written)} of ${keysText(steps.length)}`;
    terminal.complain(
      `stopped after ${done}; to continue, run the command again with the same revision in --to and no --seen\n`,
    );
    throw signal.aborted ? new CommandFailure(exitCodes.interrupted, 'interrupted') : error;
  }
}
