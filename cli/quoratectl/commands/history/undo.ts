/** `undo`: reverts a key or a prefix to an earlier revision. */
import type { Command } from 'commander';
import type { UndoResponse } from '../../../../client/history-types.js';
import { isLockError, lockError, REGISTERED_AGAIN } from '../../../../client/history/undo.js';
import { isCompacted } from '../../../../client/history/undo-plan.js';
import { QuorateError } from '../../../../common/api/errors.js';
import { MomentError } from '../../../../common/text/moments.js';
import { parseTypedMoment } from '../../../../server/config/local-time.js';
import { realClock } from '../../../../server/system/clock.js';
import { omitEmpty } from '../../go-format/json.js';
import { leaseHex } from '../../output/format-lease.js';
import { type Output, unsupportedFormat } from '../../output/printer.js';
import { progressLines } from '../../output/progress.js';
import { field, headerFields, headerShape, idText } from '../../output/response-parts.js';
import { type CommandContext, defineCommand, type Run } from '../../command-context.js';
import { badArguments, CommandFailure, exitCodes, usageWithExample } from '../../command-error.js';
import { boolFlag, countFlag, fileFlag, nameFlag } from '../../command-line/flags.js';
import { leaseOf } from '../put.js';
import { undoAdvice } from './archive-advice.js';
import { keyOf, refuseNegative } from './arguments.js';
import { revisionFlag, revisionOf } from './revision-flag.js';
import { undoPlanned } from './undo-planned.js';

interface UndoFlags {
  readonly to: number | Date;
  readonly toTime: string;
  readonly prefix: boolean;
  readonly dryRun: boolean;
  readonly yes: boolean;
  readonly from: string;
  readonly seen: number;
  readonly lease: string;
  readonly includeLeased: boolean;
}

interface Undone extends UndoResponse {
  readonly to: number;
}

export const undoCommand = (): Command =>
  defineCommand('undo', 'Revert a key or a prefix to a revision, with a new write', undo, ['keys'])
    .usage('<key> --to <revision>')
    .summary('A key that did not exist at that revision is deleted. quoratectl log lists the revisions.')
    .addOption(revisionFlag('--to', 'Revision or time to revert to'))
    .addOption(nameFlag('--to-time <time>', '', 'Time to revert to, such as 14:05Z or "2h ago"'))
    .addOption(boolFlag('--prefix', false, 'Revert all keys that start with <key>'))
    .addOption(boolFlag('--dry-run', false, 'Show the changes without writing them'))
    .addOption(boolFlag('--yes', false, 'Skip the confirmation prompt of --prefix'))
    .addOption(boolFlag('--include-leased', false, "Also take keys from their leases; without --prefix, even a lock's"))
    .addOption(fileFlag('--from', 'Backup directory to read a compacted revision from'))
    .addOption(countFlag('--seen', 'Fail if the key has changed since this revision', 'revision'))
    .addOption(
      nameFlag('--lease <id>', '', 'Hexadecimal ID of a lease to attach; 0 for none (default: its old lease)'),
    );

/** The revision or the time to go back to. */
function targetOf({ to, toTime }: UndoFlags): number | Date {
  if (typeof to === 'number') refuseNegative({ to });
  if (toTime === '') {
    if (to !== 0) return to;
    throw usageWithExample('undo command needs --to', 'a revision that quoratectl log lists', 'undo foo --to 42');
  }
  if (to !== 0) throw badArguments('--to and --to-time cannot be used together');
  try {
    return new Date(parseTypedMoment(toTime, realClock.wall_ms()));
  } catch (error) {
    throw error instanceof MomentError ? badArguments(`--to-time ${error.message}`) : error;
  }
}

/** A variable that a script has left unset must not turn a guard off, or make the prefix match every key. */
function refuseEmptyValues({ settings }: CommandContext, key: Uint8Array, { seen, prefix }: UndoFlags): void {
  if (seen === 0 && settings.has('seen')) {
    throw usageWithExample('--seen is 0', 'the newest revision that you saw', 'undo foo --to 42 --seen 45');
  }
  if (prefix && key.length === 0) {
    throw usageWithExample('the prefix is empty', 'at least one character', 'undo --prefix /app/ --to 42');
  }
}

/** The backup directory of `--from`, if one is given. Its code is loaded only then. */
async function openBackups(context: CommandContext, key: Uint8Array, { from, prefix }: UndoFlags) {
  if (from === '') return undefined;
  const { openDirectory } = await import('./undo-archive.js');
  return openDirectory(context, from, key, prefix);
}

const undo: Run<UndoFlags> = async (context, words, flags) => {
  const { seen, lease, includeLeased, prefix, dryRun, yes } = flags;
  const key = keyOf('undo', words, '--to 42');
  const target = targetOf(flags);
  refuseNegative({ seen });
  refuseEmptyValues(context, key, flags);
  const chosenLease = lease === '' ? undefined : leaseOf(lease);
  const format = context.format();
  // The format is checked before the write, so that a command that fails has changed nothing.
  if (!(format in undoOutput)) throw unsupportedFormat(format);

  const directory = await openBackups(context, key, flags);
  const to = await (directory && target instanceof Date ? directory.revisionAt(target) : revisionOf(context, target));
  const options = { to, seen: seen || undefined, lease: chosenLease, includeLeased };
  if (prefix || dryRun || directory) {
    const onProgress = progressLines((line) => context.terminal.complain(line));
    const readCompacted = directory?.pairsAt;
    return undoPlanned(context, { ...options, key, prefix, dryRun, yes, onProgress, readCompacted });
  }

  const client = await context.client();
  const response = await client.kv.undo(key, options).catch((error: Error) => {
    if (isCompacted(error)) throw new CommandFailure(exitCodes.error, `${error.message}; ${undoAdvice(String(to))}`);
    if (isLockError(error)) throw lockError('--include-leased');
    if (!(error instanceof QuorateError) || error.code !== 'NotFound' || lease !== '') throw error;
    // The lease that the key had at that revision is gone, so the user has to choose another.
    const advice = error.message.includes(REGISTERED_AGAIN) ? '--lease ID' : '--lease ID or --lease 0';
    throw new CommandFailure(exitCodes.error, `${error.message}: ${advice}`);
  });
  await context.print(undoOutput, { ...response, to });
};

function outcomeOf({ header, action, lease, to }: Undone): string {
  if (action === 'none') return `nothing to undo: the key did not exist at revision ${to}, and does not now`;
  if (action === 'delete') return `deleted at revision ${header.revision}: the key did not exist at revision ${to}`;
  const attached = lease === 0n ? '' : `, with lease ${leaseHex(lease)}`;
  return `restored revision ${to} as revision ${header.revision}${attached}`;
}

const undoOutput: Output<Undone> = {
  simple: (undone) => [outcomeOf(undone)],
  json: ({ header, action, lease }) => omitEmpty({ header: headerShape(header), action, lease }),
  fields: ({ header, action, lease }, hex) => [
    ...headerFields(header, hex),
    field('Action', `"${action}"`),
    field('Lease', idText(lease, hex)),
  ],
};
