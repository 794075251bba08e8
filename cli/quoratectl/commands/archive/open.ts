/** Opens the directories that an `archive` command names. */
import { statSync } from 'node:fs';
import type { ClusterId } from '../../../../common/raft-types.js';
import { Archive } from '../../../../store/archive/archive.js';
import type { ArchiveSurvey } from '../../../../store/archive/types.js';
import { FileDisk } from '../../../../store/engine/file-disk.js';
import type { CommandContext } from '../../command-context.js';
import { badArguments, CommandFailure, exitCodes, usageWithExample } from '../../command-error.js';
import { quoteText } from '../../go-format/quote.js';
import { unsupportedFormat } from '../../output/printer.js';
import { progressLines } from '../../output/progress.js';

/** Surveys the cluster with this id, or all clusters if `id` is empty. */
export async function openArchive(
  context: CommandContext,
  command: string,
  directories: readonly string[],
  id: string,
) {
  const format = context.format();
  if (format !== 'simple' && format !== 'json') throw unsupportedFormat(format);
  const wrong = directories.find((path) => !statSync(path, { throwIfNoEntry: false })?.isDirectory());
  if (wrong !== undefined || directories.length === 0) {
    const problem = wrong === undefined ? 'needs a directory' : `cannot find the directory ${quoteText(wrong)}`;
    throw usageWithExample(
      `archive ${command} ${problem}`,
      "the members' --backup-dir",
      `archive ${command} /var/backups/quorate`,
    );
  }
  if (!/^[0-9a-f]{0,16}$/i.test(id)) throw badArguments(`--cluster-id takes up to 16 hex digits, not ${quoteText(id)}`);
  const archive = new Archive(new FileDisk('.'), directories);
  const all = await archive.clusters();
  const named = id === '' ? undefined : (BigInt(`0x${id}`) as ClusterId);
  const clusters = named === undefined && all.length > 0 ? all : [await archive.choose(named)];
  const show = progressLines((line) => context.terminal.complain(line));
  const progress = (unit: string, at: number, last: number): void => show(`Reading ${unit} ${at} of ${last}`);
  const surveys: ArchiveSurvey[] = [];
  for (const { cluster } of clusters) {
    const checksBackups = command === 'status';
    surveys.push(await archive.survey(cluster, { checksBackups, progress: (...done) => progress('file', ...done) }));
  }
  return { archive, surveys, progress };
}

/**
 * Whether the damage with this number has cost nothing: its member has begun another file, and the revisions up to that
 * are archived elsewhere. A power cut leaves such damage at the end of a file.
 */
function isMadeGood({ damaged, damaged_after, files, archived }: ArchiveSurvey, number: number): boolean {
  const file = files.find(({ path }) => path === damaged[number]?.path);
  const after = damaged_after[number];
  if (file === undefined || after === undefined) return false;
  const next = files.find(({ member, stamp_ms }) => member === file.member && stamp_ms > file.stamp_ms);
  if (next === undefined) return false;
  return (
    next.revision <= after + 1 || archived.some(({ first, last }) => first <= after + 1 && last >= next.revision - 1)
  );
}

/** Fails a command after its output, if a file is damaged or `isIncomplete` says that changes are missing. */
export function requireIntact(surveys: readonly ArchiveSurvey[], isIncomplete: boolean): void {
  const [first] = surveys.flatMap((survey) => survey.damaged.filter((_, at) => !isMadeGood(survey, at)));
  if (first !== undefined) {
    const advice = "replace it from a copy, or move it away if other members' files cover its revisions";
    throw new CommandFailure(exitCodes.error, `${first.path} is damaged; ${advice}`);
  }
  if (!isIncomplete) return;
  throw new CommandFailure(exitCodes.error, "the archive lacks changes; add the other members' directories, if any");
}
