/** Decides which archived revision is restored, and at which revision the new cluster begins. */
import { MomentError, momentText } from '../../common/text/moments.js';
import { parseTypedMoment } from '../../server/config/local-time.js';
import { realClock } from '../../server/system/clock.js';
import { ConfigError } from '../../server/config/config.js';
import type { TargetMoment } from '../../store/archive/accounts.js';
import type { Archive } from '../../store/archive/archive.js';
import { ArchiveError, type ArchiveSurvey } from '../../store/archive/types.js';
import type { RestoreValues } from './options.js';

/** A crash costs the archive up to two seconds. So a time up to this much after its end counts as its end. */
const AFTER_END_MS = 3_000;

export interface Target extends TargetMoment {
  readonly isGivenRevision?: boolean;
  readonly warnings: readonly string[];
}

/** The last revision that is known to have existed. A file's name counts even if its content is lost. */
export const endOf = ({ archived, backups, files }: ArchiveSurvey): number =>
  Math.max(archived.at(-1)?.last ?? 1, backups.at(-1)?.revision ?? 1, (files.at(-1)?.revision ?? 1) - 1);

/**
 * [safety] Clients have seen the revisions after the target too, so the bump counts from the end. The sum is rounded
 * up, so that members agree although their archives end at slightly different revisions.
 */
export const bumpedRevision = (end: number, bump: number): number => (Math.ceil(end / bump) + 1) * bump;

export async function findTarget(
  archive: Archive,
  survey: ArchiveSurvey,
  { 'to-revision': wanted }: RestoreValues,
  time_ms: number | undefined,
): Promise<Target> {
  const end = endOf(survey);
  if (wanted !== undefined) {
    if (wanted <= end) return { revision: wanted, isGivenRevision: true, warnings: [] };
    throw new ArchiveError('gap', `revision ${wanted} is beyond the archive's end`, survey.restorable.at(-1)?.last);
  }
  if (time_ms !== undefined) return targetAt(archive, survey, time_ms);
  refuseLostEnd(survey);
  return { revision: end, warnings: [] };
}

/** [safety] Refuses a time by which later revisions may have been made. */
async function targetAt(archive: Archive, survey: ArchiveSurvey, time_ms: number): Promise<Target> {
  const { revision, next, time_ms: known_ms } = await archive.revisionAt(survey.cluster, time_ms);
  const stamp = (await archive.stamps(survey.cluster, [revision])).get(revision);
  const target = { revision, time_ms, isRevisionsTime: stamp?.time_ms === time_ms, warnings: [] };
  if (known_ms >= time_ms || next?.late === false) return target;
  const nearest = `The nearest known state is revision ${revision}, of ${momentText(known_ms)}`;
  if (next !== undefined) {
    const late = `revision ${next.revision} was archived late, at ${momentText(next.time_ms)}`;
    const advice = 'The directory of another member may have the exact times';
    const doubt = `${late}, so it and later ones may precede that time. ${advice}. ${nearest}`;
    throw new ArchiveError('time', doubt, revision);
  }
  const end = endOf(survey);
  if (revision < end) {
    throw new ArchiveError('gap', `the times of revisions ${revision + 1} to ${end} are missing`, revision);
  }
  refuseLostEnd(survey);
  const changes = await archive.authChanges(survey.cluster, end, end);
  // A later backup of the same revision shows that the cluster was idle.
  const backups_ms = survey.backups.filter((backup) => backup.revision === end).map(({ stamp_ms }) => stamp_ms);
  const times_ms = [...changes.map((change) => change.time_ms), ...backups_ms];
  const end_ms = times_ms.reduce((last, each) => Math.max(last, each), known_ms);
  if (end_ms >= time_ms) return target;
  const ends = `the archive ends before that time, at ${momentText(end_ms)}`;
  if (time_ms - end_ms <= AFTER_END_MS) return { ...target, warnings: [ends] };
  throw new ArchiveError('time', `${ends}, so later writes may be missing. ${nearest}`, revision);
}

function refuseLostEnd(survey: ArchiveSurvey): void {
  const end = endOf(survey);
  if ((survey.gaps.at(-1)?.last ?? 0) <= end) return;
  throw new ArchiveError('gap', `the end of the archive is damaged: revisions after ${end} may be lost`, end);
}

export function readTime(text: string | undefined): number | undefined {
  try {
    return text === undefined ? undefined : parseTypedMoment(text, realClock.wall_ms());
  } catch (error) {
    throw error instanceof MomentError ? new ConfigError(`--to-time: ${error.message}`) : error;
  }
}
