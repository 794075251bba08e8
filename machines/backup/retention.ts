/** Decides which of a member's scheduled backups are removed. */

const DAYS_KEPT = 14;
const DAY_MS = 86_400_000;

interface Backup {
  readonly revision: number;
  readonly stamp_ms: number;
}

/**
 * All but the newest `keep`, and the last one of each of the newest 14 days that have any. [safety] A clock that jumps
 * counts as one more day: backups are ordered by revision first, and the current time plays no part.
 */
export function expiredBackups<T extends Backup>(backups: readonly T[], keep: number): readonly T[] {
  const newestFirst = [...backups].sort((a, b) => b.revision - a.revision || b.stamp_ms - a.stamp_ms);
  const days = new Set<number>();
  return newestFirst.filter(({ stamp_ms }, position) => {
    const day = Math.floor(stamp_ms / DAY_MS);
    const isDaily = !days.has(day) && days.size < DAYS_KEPT;
    days.add(day);
    return position >= keep && !isDaily;
  });
}
