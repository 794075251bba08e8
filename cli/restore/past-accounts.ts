/** The users and roles of a restore from the archive, and what the operator must know about them. */
import { BACKUP_STAMP_MS } from '../../common/archive-coverage.js';
import { momentText } from '../../common/text/moments.js';
import { accountsAt, precedes, type TargetMoment } from '../../store/archive/accounts.js';
import { ArchiveError, type ArchiveSurvey, type AuthChange, COPY_INDEX } from '../../store/archive/types.js';
import type { OpenPast } from '../../store/restore/open-past.js';
import type { Target } from './target.js';

/**
 * The backups from which the target can be restored. [safety] A change of users makes no revision, so a backup of the
 * target's own revision may hold changes that came after the target's time.
 */
export function backupsFor({ backups }: ArchiveSurvey, changes: readonly AuthChange[], target: TargetMoment) {
  const { revision, time_ms = Infinity } = target;
  if (changes.every((change) => change.revision !== revision || precedes(change, target))) return backups;
  const later = backups.filter((each) => each.revision === revision && each.stamp_ms + BACKUP_STAMP_MS > time_ms);
  const usable = backups.filter((backup) => !later.includes(backup));
  if (later[0] === undefined || usable.some((backup) => backup.revision <= revision)) return usable;
  const first = momentText(later[0].stamp_ms + BACKUP_STAMP_MS);
  throw new ArchiveError(
    'time',
    `no backup has the users as of that time: the earliest restorable time is ${first}`,
    revision,
  );
}

/**
 * The users and roles at the target, and notes for the operator. `changes` are all changes of users that the archive
 * has, and its whole copies of the users.
 */
export function pastAccounts(
  { damaged_after }: ArchiveSurvey,
  changes: readonly AuthChange[],
  { backup, file }: OpenPast,
  target: Target,
) {
  const backup_ms = backup.stamp_ms + BACKUP_STAMP_MS;
  const history = { backup_revision: backup.revision, backup_ms, backup: file.allAccounts(), changes, damaged_after };
  const auth = accountsAt(history, target);
  const earlier = changes.filter((change) => precedes(change, target));
  const copies = earlier.filter(({ index }) => index === COPY_INDEX);
  // Version 0.2.0 has archived only the text of a change. Such a change is lost, unless the backup or a copy has it.
  const lacking = earlier.filter(
    (change) =>
      change.accounts === undefined &&
      !precedes(change, { revision: backup.revision, time_ms: backup.stamp_ms }) &&
      !copies.some((copy) => precedes(change, copy)),
  );
  const ofRevision = earlier.filter(({ revision, accounts }) => revision === target.revision && accounts !== undefined);
  const undone = changes.filter((change) => !precedes(change, target));
  const ifOpen = auth?.enabled ? '' : ' (authentication is DISABLED: every client may read and write)';
  const advice = 'Redo the ones you need before clients connect';
  const notes = [
    ...listChanges(
      `changes to users that were archived by an older version cannot be restored${ifOpen}. ${advice}`,
      lacking,
    ),
    ...listChanges(`later changes to users and roles are undone${ifOpen}. ${advice}`, undone),
  ];
  if (target.isGivenRevision) {
    const included = `changes to users and roles between revision ${target.revision} and the next are included`;
    notes.push(...listChanges(`${included}. To exclude them, use --to-time`, ofRevision));
  }
  return { auth, notes };
}

function listChanges(heading: string, changes: readonly AuthChange[]): string[] {
  const lines = changes
    .filter(({ index }) => index !== COPY_INDEX)
    .map(
      ({ revision, time_ms, text }) => `\n  ${momentText(time_ms)}  at revision ${revision}  ${JSON.stringify(text)}`,
    );
  return lines.length === 0 ? [] : [`${heading}:${lines.join('')}`];
}
