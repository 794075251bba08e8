/** The remedies for history that takes too much space, of the quota or of a prefix. */
import type { MemberReport } from '../../../common/operations/status.js';
import type { Reported } from './cluster-view.js';

export function compactNow({ status, report }: Reported): string {
  // A second compaction at the same revision is refused.
  if (report.compact_revision >= status.revision) return 'run doctor again: the last compaction is still freeing space';
  return `quoratectl compaction ${status.revision}, which drops the history of all keys before now`;
}

export const keepCompacting = ({ auto_compaction }: MemberReport): string =>
  auto_compaction
    ? 'start the members with a shorter --auto-compaction-retention, so that history does not grow as large again'
    : 'start the members with --auto-compaction-retention 1h, so that history does not grow again';
