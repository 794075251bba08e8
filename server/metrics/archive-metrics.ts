/** Metrics of the archive. They have no value at a member without `--archive`. */
import type { ArchiveState } from '../../actors/shared/views/backup-schedule.js';
import { gauge, type Metric } from './metric.js';

const archiveGauge = (name: string, help: string, read: (archive: ArchiveState) => number | undefined): Metric =>
  gauge(name, help, ({ stats }) => (stats?.archive && read(stats.archive)) ?? null);

export const archiveMetrics: readonly Metric[] = [
  archiveGauge('quorate_archive_failing', 'Whether the archive of this member fails or hangs.', ({ error }) =>
    Number(error !== ''),
  ),
  archiveGauge(
    'quorate_archive_revision',
    'The last revision that this member has archived.',
    ({ revision }) => revision,
  ),
  archiveGauge(
    'quorate_archive_lag_seconds',
    'For how long changes have been overdue for the archive.',
    ({ lag_ms }) => lag_ms / 1_000,
  ),
  archiveGauge('quorate_archive_size_bytes', "The size of this member's archive files.", ({ bytes }) => bytes),
  archiveGauge(
    'quorate_archive_restorable_from_revision',
    "The revision back to which this member's directory can restore without a gap.",
    ({ survey }) => survey?.restorable.at(-1)?.first,
  ),
  archiveGauge(
    'quorate_archive_restorable_from_timestamp_seconds',
    "The time back to which this member's directory can restore without a gap.",
    ({ survey }) => survey?.restorable.map(({ first_ms }) => first_ms / 1_000).at(-1),
  ),
  archiveGauge(
    'quorate_archive_gap_revisions',
    "Revisions that this member's directory cannot restore. The directory of another member may have them.",
    ({ survey }) => survey?.gaps.reduce((sum, { first, last }) => sum + last - first + 1, 0),
  ),
  archiveGauge(
    'quorate_archive_damaged_blocks',
    'Damaged blocks and backups that this member has found in its directory.',
    ({ survey }) => survey?.damaged.length,
  ),
];
