/** The users and roles of a restore from the archive, and what the operator must know about them. */
import { BACKUP_STAMP_MS } from '../../common/archive-coverage.js';
import { momentText } from '../../common/text/moments.js';
import { accountsAt, precedes, type TargetMoment } from '../../store/archive/accounts.js';
import { ArchiveError, type ArchiveSurvey, type AuthChange, COPY_INDEX } from '../../store/archive/types.js';
import type { OpenPast } from '../../store/restore/open-past.js';
import type { Target } from './target.js';

/** [safety] Changes of users make no revision, so a backup of the target's revision may have later ones. */
export function backupsFor({ backups }: ArchiveSurvey, changes: readonly AuthChange[], target: TargetMoment) {
  const { revision, time_ms = Infinity } = target;
  if (changes.every((change) => change.revision !== revision || precedes(change, target))) return backups;
  const later = backups.filter((each) => each.revision === revision && each.stamp_ms + BACKUP_STAMP_MS > time_ms);
  const usable = backups.filter((backup) => !later.includes(backup));
  if (later[0] === undefined || usable.some((backup) => backup.revision <= revision)) return usable;
  const first = momentText(later[0].stamp_ms + BACKUP_STAMP_MS);
  throw new ArchiveError(
    'time',
    `no backup has the users of that time: the first time within reach is ${first}`,
    revision,
  );
}

/** `changes` are all that the archive has, with its copies. */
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
  // Version 0.2.0 has archived only the text of a change.
  const lacking = earlier.filter(
    (change) =>
      change.accounts === undefined &&
      !precedes(change, { revision: backup.revision, time_ms: backup.stamp_ms }) &&
      !copies.some((copy) => precedes(change, copy)),
  );
  const ofRevision = earlier.filter(({ revision, accounts }) => revision === target.revision && accounts !== undefined);
  const undone = changes.filter((change) => !precedes(change, target));
  const open = auth?.enabled ? '' : ' (authentication is DISABLED: every client may read and write)';
  const advice = 'Repeat those that you need, before clients connect';
  const notes = [
    ...listChanges(
      `an earlier version has archived changes of users that cannot be restored${open}. ${advice}`,
      lacking,
    ),
    ...listChanges(`later changes of users and roles are undone${open}. ${advice}`, undone),
  ];
  if (target.isGivenRevision) {
    const included = `changes of users and roles between revision ${target.revision} and the next are included`;
    notes.push(...listChanges(`${included}. To leave them out, give --to-time`, ofRevision));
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
