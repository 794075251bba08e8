/** Checks what follows the store: watchers, views and replicas. */
import { momentText } from '../../../../common/text/moments.js';
import type { Change, RoundRecord, Watch } from '../record.js';
import { checkCopies, kvText } from './timeline.js';

/** A watcher may end with an error. Until then it has delivered each change once, in order. */
export function checkWatchers(record: RoundRecord): string[] {
  return record.watches.flatMap((watch) => [...checkEvents(record, watch), ...checkEnd(watch)]);
}

function checkEvents({ changes }: RoundRecord, watch: Watch): string[] {
  const { watcher, prefix, after, upTo } = watch;
  const due = changes.filter(({ key, revision }) => key.startsWith(prefix) && revision > after && revision <= upTo);
  for (let index = 0; index < Math.max(due.length, watch.changes.length); index++) {
    const expected = due[index];
    const seen = watch.changes[index];
    if (isSame(seen, expected)) continue;
    return [`the watcher of ${watcher} got ${changeText(seen)}, where ${changeText(expected)} was due`];
  }
  return [];
}

const isSame = (one: Change | undefined, other: Change | undefined): boolean =>
  one?.revision === other?.revision && one?.key === other?.key && JSON.stringify(one?.kv) === JSON.stringify(other?.kv);

const changeText = (change: Change | undefined): string =>
  change === undefined ? 'nothing' : `revision ${change.revision} with ${change.key} ${kvText(change.kv)}`;

/** Within a round the history never goes back, and no right is taken away. */
function checkEnd({ watcher, error, upTo }: Watch): string[] {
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
