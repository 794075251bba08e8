/** "Did you mean" suggestions for a mistyped word. */

const SHOWN_MAX = 4;

/** `; did you mean --prefix?`, or nothing where no name is near. */
export function didYouMean(typed: string, names: readonly string[]): string {
  const meant = nearest(typed, names);
  return meant.length === 0 ? '' : `; did you mean ${listed(meant)}?`;
}

/** `; it takes json or table; did you mean json?` */
export const takes = (typed: string, names: readonly string[]): string =>
  `; it takes ${listed(names)}${didYouMean(typed, names)}`;

/** `a, b or c`. */
export function listed(names: readonly string[], last = 'or'): string {
  const [end = '', ...before] = names.toReversed();
  return before.length === 0 ? end : `${before.toReversed().join(', ')} ${last} ${end}`;
}

/** The names that begin with `typed`, or else the closest: up to one edit away, or two in a longer word. */
export function nearest(typed: string, names: readonly string[]): readonly string[] {
  const word = typed.toLowerCase();
  if (word === '') return [];
  const begun = names.filter((name) => name.toLowerCase().startsWith(word));
  if (begun.length > 0) return begun.slice(0, SHOWN_MAX);
  const most = Math.min(word.length <= 3 ? 1 : 2, word.length - 1);
  // The typed word may be very long, and is then far from every name.
  const slips = names.map((name) =>
    word.length > name.length + most ? Infinity : editDistance(word, name.toLowerCase()),
  );
  const fewest = Math.min(...slips);
  return fewest > most ? [] : names.filter((_, at) => slips[at] === fewest).slice(0, SHOWN_MAX);
}

/** Whether two names differ only in case, in separators, and by one edit, or by two if they are long. */
export function isSlipOf(typed: string, name: string): boolean {
  const letters = (text: string): string => text.toLowerCase().replace(/[\s_.-]/g, '');
  const meant = letters(name);
  return editDistance(letters(typed), meant) <= Math.min(2, Math.floor((meant.length + 4) / 8));
}

/** The fewest characters to insert, delete, replace, or swap with their neighbour. */
function editDistance(from: string, to: string): number {
  const rows = [Array.from({ length: to.length + 1 }, (_, column) => column)];
  const at = (line: number, column: number): number => rows[line]?.[column] ?? Infinity;
  for (let line = 1; line <= from.length; line++) {
    const row = [line];
    rows.push(row);
    for (let column = 1; column <= to.length; column++) {
      const one = from[line - 1];
      const other = to[column - 1];
      const isSwapped = one === to[column - 2] && from[line - 2] === other;
      row.push(
        Math.min(
          at(line - 1, column - 1) + (one === other ? 0 : 1),
          at(line - 1, column) + 1,
          at(line, column - 1) + 1,
          isSwapped ? at(line - 2, column - 2) + 1 : Infinity,
        ),
      );
    }
  }
  return at(from.length, to.length);
}
