/** Decides which archived revision is restored, and at which revision the new cluster begins. */
import { MomentError, momentText, parseMoment } from '../../common/base/moments.js';
import { ConfigError } from '../../server/config/config.js';
import { realClock } from '../../server/process/clock.js';
import type { Archive } from '../../store/archive/archive.js';
import { ArchiveError, type ArchiveSurvey } from '../../store/archive/types.js';
import type { RestoreValues } from './options.js';

export interface Target {
  readonly revision: number;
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
    if (wanted <= end) return { revision: wanted, warnings: [] };
    throw new ArchiveError('gap', `revision ${wanted} is beyond the archive's end`, survey.restorable.at(-1)?.last);
  }
  const found = time_ms === undefined ? undefined : await archive.revisionAt(survey.cluster, time_ms);
  if (found?.next !== undefined) {
    const doubt = `revision ${found.next.revision} was archived late, and is left out. It may precede that time`;
    return { revision: found.revision, warnings: found.next.late ? [doubt] : [] };
  }
  if (found !== undefined && found.revision < end) {
    throw new ArchiveError('gap', `the times of revisions ${found.revision + 1} to ${end} are missing`, found.revision);
  }
  if ((survey.gaps.at(-1)?.last ?? 0) > end) {
    throw new ArchiveError('gap', `the end of the archive is damaged: revisions after ${end} may be lost`, end);
  }
  return {
    revision: end,
    warnings: found ? [`the archive ends before that time, at ${momentText(found.time_ms)}`] : [],
  };
}

export function readTime(text: string | undefined): number | undefined {
  try {
    return text === undefined ? undefined : parseMoment(text, realClock.wall_ms());
  } catch (error) {
    throw error instanceof MomentError ? new ConfigError(`--to-time: ${error.message}`) : error;
  }
}
