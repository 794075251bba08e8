/** Checks that the store kept what it acknowledged, and that all members ended with the same store. */
import type { RoundRecord } from '../record.js';
import { checkCopies, kvText, Timeline } from './timeline.js';

export function checkNothingLost(record: RoundRecord): string[] {
  const lastRead = { holder: 'the last read', prefix: '', ...record.last };
  return [...checkWrites(record), ...checkCopies(record, [lastRead])];
}

export function checkWrites(record: RoundRecord): string[] {
  const timeline = new Timeline(record);
  const lost = record.writes.flatMap(({ key, value, revision }) => {
    const stored = timeline.get(key, revision);
    if (stored?.mod === revision && stored.value === value) return [];
    return [`${key} was put as ${kvText({ key, value })} at revision ${revision}, but was then ${kvText(stored)}`];
  });
  return [...checkRevisions(record), ...lost];
}

/** Each revision changes a key, so the watcher of all keys must have seen each of them. */
function checkRevisions({ first, changes }: RoundRecord): string[] {
  return changes.flatMap(({ revision }, index) => {
    const previous = changes[index - 1]?.revision ?? first.revision;
    const isNext = revision === previous + 1 || (revision === previous && index > 0);
    return isNext ? [] : [`the watcher of all keys saw revision ${revision} after ${previous}`];
  });
}

export function checkMembersAgree({ hashes }: RoundRecord): string[] {
  if (new Set(hashes.map(({ hash }) => hash)).size <= 1) return [];
  return [hashes.map(({ member, hash }) => `${member} has the hash ${hash}`).join(', ')];
}
