/** Checks what follows the store: watchers, the archive, views and replicas. */
import { momentText } from '../../../../common/text/moments.js';
import type { Change, RoundRecord, Watch } from '../record.js';
import { checkCopies, kvText } from './timeline.js';

/** A watcher may end with an error. Until then it has delivered each change once, in order. */
export function checkWatchers(record: RoundRecord): string[] {
  const wrong = record.watches.flatMap((watch) => {
    const due = changesDue(record, watch).filter(({ key }) => key.startsWith(watch.prefix));
    return [...checkEvents(`the watcher of ${watch.watcher}`, watch.changes, due), ...checkEnd(record, watch)];
  });
  return [...new Set(wrong)];
}

/** A compaction can overtake members that cannot archive, so whole revisions may be missing until that heals. */
export function checkArchive(record: RoundRecord): string[] {
  const { archived, faults } = record;
  const excused = Math.max(
    0,
    ...faults.filter(({ hindersArchive }) => hindersArchive).map(({ lastRevision }) => lastRevision),
  );
  const held = new Set(archived.changes.map(({ revision }) => revision));
  const due = changesDue(record, archived).filter(({ revision }) => revision > excused || held.has(revision));
  return checkEvents('the archive', archived.changes, due);
}

const changesDue = ({ changes }: RoundRecord, { after, upTo }: Pick<Watch, 'after' | 'upTo'>): Change[] =>
  changes.filter(({ revision }) => revision > after && revision <= upTo);

function checkEvents(follower: string, changes: readonly Change[], due: readonly Change[]): string[] {
  for (let index = 0; index < Math.max(due.length, changes.length); index++) {
    const expected = due[index];
    const seen = changes[index];
    if (isSame(seen, expected)) continue;
    return [`${follower} got ${changeText(seen)}, where ${changeText(expected)} was due`];
  }
  return [];
}

const isSame = (one: Change | undefined, other: Change | undefined): boolean =>
  one?.revision === other?.revision && one?.key === other?.key && JSON.stringify(one?.kv) === JSON.stringify(other?.kv);

const changeText = (change: Change | undefined): string =>
  change === undefined ? 'nothing' : `revision ${change.revision} with ${change.key} ${kvText(change.kv)}`;

/** Within a round the history never goes back, and no right is taken away. */
function checkEnd({ watches }: RoundRecord, { watcher, error, upTo }: Watch): string[] {
  if (error === '') return [];
  const hasEvents = watches.some((each) => each.watcher === watcher && each.changes.length > 0);
  if (!hasEvents) return [`the watcher of ${watcher} never got an event, and ended with ${error}`];
  if (!/cluster ID mismatch|permission denied/.test(error)) return [];
  return [`the watcher of ${watcher} ended after revision ${upTo} with ${error}`];
}

export const checkViews = (record: RoundRecord): string[] => checkCopies(record, record.views);

/**
 * The replicas have a whole copy before a round begins. But a connected replica that is behind an answer which it has
 * passed on leaves the read to the cluster, where it can time out.
 */
export function checkReplicas(record: RoundRecord): string[] {
  const refused = record.replicaReads
    .filter(({ error, isFollowing }) => error !== '' && !(isFollowing && error.includes('request timed out')))
    .map(({ caller, error, began_ms }) => `${caller} failed a local read at ${momentText(began_ms)}: ${error}`);
  return [...refused, ...checkCopies(record, record.replicaCopies)];
}
