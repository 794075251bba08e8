/** Finds the edits that turn one list into another, with a bounded amount of work. */
import imported from '@jest/diff-sequences';

// The package's types describe its CommonJS entry, where the function is the property `default`.
const diffSequences = imported as unknown as typeof imported.default;

/** Replaces `removed` items at index `before` of the old list by `added` items at index `after` of the new list. */
export interface Edit {
  readonly before: number;
  readonly after: number;
  readonly removed: number;
  readonly added: number;
}

/** The comparisons left for all lists of one value. They are counted, not timed, so that results can be repeated. */
export interface Budget {
  comparisons: number;
}

export const newBudget = (): Budget => ({ comparisons: 10_000_000 });

/** Throwing is the only way to stop the package's search. */
const SPENT = new Error('the diff reached its limit of comparisons');

/** Gives equal texts the same number, so that comparing two items costs the same whatever their size. */
export function makeNumbering(): (text: string) => number {
  const numbers = new Map<string, number>();
  return (text) => numbers.getOrInsert(text, numbers.size);
}

/** The shortest edits. Once the budget is spent they are still correct, but may replace items that are equal. */
export function editsBetween(before: readonly number[], after: readonly number[], budget: Budget): Edit[] {
  const edits: Edit[] = [];
  let nextBefore = 0;
  let nextAfter = 0;
  /** Records a pair of equal items. Everything between it and the previous pair is one edit. */
  const keep = (beforeIndex: number, afterIndex: number): void => {
    const removed = beforeIndex - nextBefore;
    const added = afterIndex - nextAfter;
    if (removed > 0 || added > 0) edits.push({ before: nextBefore, after: nextAfter, removed, added });
    nextBefore = beforeIndex + 1;
    nextAfter = afterIndex + 1;
  };
  // An item that only one list has cannot be kept. Leaving those out makes most large changes cheap.
  const sharedBefore = indexesOfShared(before, after);
  const sharedAfter = indexesOfShared(after, before);
  // The package counts positions within these two lists.
  const inBefore = (position: number): number => sharedBefore[position] as number;
  const inAfter = (position: number): number => sharedAfter[position] as number;
  const areEqual = (left: number, right: number): boolean => {
    if (budget.comparisons <= 0) throw SPENT;
    budget.comparisons--;
    return before[inBefore(left)] === after[inAfter(right)];
  };
  const keepRun = (count: number, left: number, right: number): void => {
    for (let n = 0; n < count; n++) keep(inBefore(left + n), inAfter(right + n));
  };
  try {
    diffSequences(sharedBefore.length, sharedAfter.length, areEqual, keepRun);
  } catch (error) {
    if (error !== SPENT) throw error;
  }
  keep(before.length, after.length);
  return edits;
}

function indexesOfShared(items: readonly number[], others: readonly number[]): number[] {
  const known = new Set(others);
  return items.map((_, index) => index).filter((index) => known.has(items[index] as number));
}
