/** `archive status`: what can be restored, for each cluster that has files in the directories. */
import { hex16 } from '../../../../common/base/bytes.js';
import { sizeText } from '../../../../common/text/amounts.js';
import { momentText } from '../../../../common/text/moments.js';
import { rangeText } from '../../../../common/archive-coverage.js';
import type { ArchiveSurvey, Span } from '../../../../store/archive/types.js';
import { type Reach, reachOf } from '../../../../store/restore/reach.js';
import type { Run } from '../../command-context.js';
import type { Output } from '../../output/printer.js';
import { openArchive, requireIntact } from './open.js';

export interface StatusFlags {
  readonly verify: boolean;
  readonly clusterId: string;
}

export const status: Run<StatusFlags> = async (context, words, { verify, clusterId }) => {
  const { archive, surveys, progress } = await openArchive(context, 'status', words, clusterId);
  for (const { cluster, archived } of verify ? surveys : []) {
    for (const span of archived) {
      for await (const { revision } of archive.revisions(cluster, span)) progress('revision', revision, span.last);
    }
  }
  const reaches = [];
  for (const survey of surveys) reaches.push({ ...survey, ...(await reachOf(archive, survey)) });
  await context.print(output, reaches);
  const isIncomplete = reaches.some(({ gaps, unknown_users }) => gaps.length + unknown_users.length > 0);
  requireIntact(surveys, isIncomplete);
};

const membersOf = ({ files }: ArchiveSurvey): string[] => [...new Set(files.map(({ member }) => member))].sort();

const spanText = (span: Span): string =>
  `${rangeText(span)}, ${momentText(span.first_ms)}${span.first < span.last ? ` to ${momentText(span.last_ms)}` : ''}`;

function linesOf(survey: ArchiveSurvey & Reach): string[] {
  const { cluster, files, bytes, backups, archived, restorable, gaps, damaged, abandoned } = survey;
  const origin = files.length > 0 ? `, ${sizeText(bytes)}, from ${membersOf(survey).join(', ')}` : '';
  return [
    `cluster: ${hex16(cluster)}`,
    ...restorable.map((span) => `restorable: ${spanText(span)}`),
    ...(backups.length === 0
      ? [`restorable: nothing, because there is no ${damaged.length > 0 ? 'intact ' : ''}backup to start from`]
      : []),
    ...gaps.map((gap) => `gap: ${rangeText(gap)} cannot be restored`),
    ...survey.unknown_users.map(
      (range) => `unknown users: ${rangeText(range)} can be restored only with --discard-auth`,
    ),
    ...damaged.map(({ path, at }) => `damaged: ${path}${path.endsWith('.db') ? '' : `, at byte ${at}`}`),
    ...abandoned.map((path) => `abandoned: ${path} holds a history that the cluster has discarded`),
    ...archived.map((span) => `archived: ${spanText(span)}`),
    `archive files: ${files.length}${origin}`,
    `backups: ${backups.length}`,
  ];
}

const spanJson = ({ first, last, first_ms, last_ms }: Span) => ({
  first,
  last,
  first_time: new Date(first_ms).toISOString(),
  last_time: new Date(last_ms).toISOString(),
});

const output: Output<readonly (ArchiveSurvey & Reach)[]> = {
  simple: (surveys) => surveys.flatMap((survey) => ['', ...linesOf(survey)]).slice(1),
  json: (surveys) => ({
    clusters: surveys.map((survey) => ({
      cluster_id: hex16(survey.cluster),
      restorable: survey.restorable.map(spanJson),
      gaps: survey.gaps.map(({ first, last }) => ({ first, last })),
      unknown_users: survey.unknown_users.map(({ first, last }) => ({ first, last })),
      damaged: survey.damaged,
      abandoned: survey.abandoned,
      archived: survey.archived.map(spanJson),
      files: survey.files.length,
      bytes: survey.bytes,
      members: membersOf(survey),
      backups: survey.backups.map(({ path, revision }) => ({ path, revision })),
    })),
  }),
};
