/** Finds the keys of a range in the applied state: the key index, and the unflushed changes that lie over it. */
import type { Found, Located } from '../read/range.js';
import { isAliveAt, type KeyHistory, locationAt, type RevisionLocation } from '../state/key-history.js';
import type { KeyIndex, KeyRange } from '../state/key-index.js';
import type { Change } from '../state/revision-record.js';

/** Locates the first `rows_max` keys that exist at `revision`, and counts all. */
export function locateApplied(
  index: KeyIndex,
  overlay: ReadonlyMap<string, readonly Change[]>,
  { from, to, single }: KeyRange,
  revision: number,
  rows_max: number,
): Found {
  const located: Located[] = [];
  const take = (key: string, history: KeyHistory | undefined): boolean => {
    const location = locationOf(overlay.get(key), history, revision);
    if (location !== undefined && located.length < rows_max) located.push({ key, location });
    return location !== undefined;
  };
  if (single) return { count: Number(take(from, index.get(from, revision))), located };

  const unflushed = [...overlay.keys()].filter((key) => key >= from && key < to).sort();
  let merged = 0;
  const takeUnflushedBelow = (bound: string): void => {
    while (merged < unflushed.length && (unflushed[merged] as string) < bound) {
      take(unflushed[merged++] as string, undefined);
    }
  };
  let next: string | undefined = from;
  // Deleted keys are visited too, so the steps grow until there are enough rows.
  for (let step = rows_max; next !== undefined && located.length < rows_max; step *= 2) {
    next = index.visit(next, to, step, (key, history) => {
      takeUnflushedBelow(key);
      if (unflushed[merged] === key) merged++;
      take(key, history);
    });
  }
  if (next === undefined) takeUnflushedBelow(to);
  if (located.length < rows_max) return { count: located.length, located };

  let { count } = index.count(from, to, revision, Infinity);
  for (const key of unflushed) {
    const history = index.get(key);
    if (history !== undefined && isAliveAt(history, revision)) count--;
    if (locationOf(overlay.get(key), history, revision) !== undefined) count++;
  }
  return { count, located };
}

/** The location of the key's value at `revision`. Unflushed changes take precedence over the index. */
function locationOf(
  unflushed: readonly Change[] | undefined,
  history: KeyHistory | undefined,
  revision: number,
): RevisionLocation | undefined {
  const change = unflushed?.findLast(({ main }) => main <= revision);
  if (change !== undefined) return change.tombstone ? undefined : change;
  return history === undefined ? undefined : locationAt(history, revision);
}
