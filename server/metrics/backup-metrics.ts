/** Metrics of scheduled backups. The gauges have no value at a member without `--backup-dir`. */
import { counter, gauge, type Metric } from './metric.js';

const seconds = (time_ms: number | undefined): number | null => (time_ms === undefined ? null : time_ms / 1_000);

export const backupMetrics: readonly Metric[] = [
  gauge('quorate_backup_interval_seconds', 'The interval of scheduled backups.', ({ settings }) =>
    seconds(settings.backup_schedule?.interval_ms),
  ),
  gauge(
    'quorate_backup_age_seconds',
    'The age of the newest scheduled backup of all members; +Inf if this member knows of none.',
    ({ stats }) => seconds(stats?.backup?.age_ms),
  ),
  gauge('quorate_backup_failing', 'Whether the last scheduled backup of this member failed.', ({ stats }) =>
    stats?.backup ? Number(stats.backup.error !== '') : null,
  ),
  counter(
    'quorate_backup_successes_total',
    'Scheduled backups that this member wrote.',
    ({ counts }) => counts.backups_written,
  ),
  counter(
    'quorate_backup_failures_total',
    'Scheduled backups that failed at this member.',
    ({ counts }) => counts.backups_failed,
  ),
  gauge(
    'quorate_backup_last_size_bytes',
    'The size of the last scheduled backup that this member wrote since it started.',
    ({ counts }) => counts.last_backup?.bytes ?? null,
  ),
  gauge(
    'quorate_backup_last_duration_seconds',
    'How long this member took for its last scheduled backup.',
    ({ counts }) => seconds(counts.last_backup?.took_ms),
  ),
];
