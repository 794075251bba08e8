/** Refuses revisions that the archive does not cover. */
import { rangeText } from '../../common/archive-coverage.js';
import { ArchiveError, type RevisionRange } from './types.js';

export function refuseGap(gap: RevisionRange): never {
  const reachable = gap.first - 1;
  const message = `no intact archive file has ${rangeText(gap)}: the last revision within reach is ${reachable}`;
  throw new ArchiveError('gap', message, reachable);
}
