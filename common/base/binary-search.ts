/** Binary search in a sorted list. The store's key index has its own searches, because every put runs them. */

/** How many items satisfy `isBefore`. In `sorted`, these must come before all the others. */
export function countLeading<T>(sorted: readonly T[], isBefore: (item: T) => boolean): number {
  let low = 0;
  let high = sorted.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(sorted[middle] as T)) low = middle + 1;
    else high = middle;
  }
  return low;
}
