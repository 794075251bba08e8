/** Finds the edits that turn one list into another, with a bounded amount of work. */
import imported from '@jest/diff-sequences';

// The package's types describe its CommonJS entry, where the function is the property `default`.
const diffSequences = imported as unknown as typeof imported.default;

/** `removed` items from index `before` of the old list give way to `added` items from index `after` of the new one. */
export interface Edit {
  readonly before: number;
  readonly after: number;
  readonly removed: number;
  readonly added: number;
}

/** What is left for all the lists of one value. Work is counted, not timed, so that results can be repeated. */
export interface Budget {
  comparisons: number;
}

export const newBudget = (): Budget => ({ comparisons: 10_000_000 });

/** Throwing is the only way to stop the package's search. */
const SPENT = new Error('the diff reached its limit of comparisons');

/** Gives equal texts the same number, so that comparing two items costs the same whatever their size. */
export function makeNumbering(): (text: string) => number {
  const numbers = new Map<string, number>();
  return (text) => {
    const number = numbers.get(text) ?? numbers.size;
    numbers.set(text, number);
    return number;
  };
}

/** The shortest edits. Once the budget is spent they are still correct, but may replace items that are equal. */
export function editsBetween(before: readonly number[], after: readonly number[], budget: Budget): Edit[] {
  const edits: Edit[] = [];
  let nextBefore = 0;
  let nextAfter = 0;
  const keep = (inBefore: number, inAfter: number): void => {
    if (inBefore > nextBefore || inAfter > nextAfter) {
      edits.push({ before: nextBefore, after: nextAfter, removed: inBefore - nextBefore, added: inAfter - nextAfter });
    }
    nextBefore = inBefore + 1;
    nextAfter = inAfter + 1;
  };
  // An item that only one list has cannot be kept. Leaving those out makes most large changes cheap.
  const left = indexesOfShared(before, after);
  const right = indexesOfShared(after, before);
  try {
    diffSequences(
      left.length,
      right.length,
      (l, r) => {
        if (budget.comparisons <= 0) throw SPENT;
        budget.comparisons--;
        return before[left[l] as number] === after[right[r] as number];
      },
      (count, l, r) => {
        for (let n = 0; n < count; n++) keep(left[l + n] as number, right[r + n] as number);
      },
    );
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
