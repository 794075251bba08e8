/** The remedies for history and keys that take too much of the quota, of the memory or of a prefix. */
import type { MemberReport } from '../../common/operations/status.js';
import { DANGER, type Reported } from './cluster-view.js';

const RETENTION = '--auto-compaction-retention';

export const DELETE_KEYS = `${DANGER} Delete keys you do not need (\`quoratectl del PREFIX --prefix\`), then compact.`;

/** A compaction keeps the deletions at exactly its revision (B-24), and only a write makes a later revision. */
const AFTER_COMPACTION =
  'Wait: the last compaction is still freeing space. If the last write was a large delete, its keys need one more ' +
  'compaction: put or delete any key, and run doctor again.';

export function compactNow({ status, report }: Reported): string {
  // A second compaction at the same revision is refused.
  if (report.compact_revision >= status.revision) return AFTER_COMPACTION;
  return `${DANGER} Run \`quoratectl compaction ${status.revision}\`. It discards all history; current values stay.`;
}

export const keepCompacting = ({ auto_compaction }: MemberReport): string =>
  `To limit history, start the members with ${auto_compaction ? `a shorter ${RETENTION}` : `${RETENTION} 1h`}.`;
