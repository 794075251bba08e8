/** Compares texts by line, as `diff -u` does. */
import { editsBetween, makeNumbering, newBudget } from './edits.js';
import type { Hunk, HunkLine } from '../history-types.js';

const CONTEXT_LINES = 3;

export function diffLines(beforeText: string, afterText: string): Hunk[] {
  const [before, after] = [linesOf(beforeText), linesOf(afterText)];
  const numberOf = makeNumbering();
  const edits = editsBetween(before.map(numberOf), after.map(numberOf), newBudget());
  const hunks: Hunk[] = [];
  let lines: HunkLine[] = [];
  const add = (type: HunkLine['type'], source: readonly string[], from: number, count: number): void => {
    for (const text of source.slice(from, from + count)) lines.push({ type, text });
  };
  for (const [n, edit] of edits.entries()) {
    if (lines.length === 0) {
      const context = Math.min(CONTEXT_LINES, edit.before);
      hunks.push({ beforeLine: edit.before - context + 1, afterLine: edit.after - context + 1, lines });
      add('same', before, edit.before - context, context);
    }
    add('removed', before, edit.before, edit.removed);
    add('added', after, edit.after, edit.added);
    const end = edit.before + edit.removed;
    const gap = (edits[n + 1]?.before ?? Infinity) - end;
    const endsHunk = gap > 2 * CONTEXT_LINES;
    add('same', before, end, endsHunk ? CONTEXT_LINES : gap);
    if (endsHunk) lines = [];
  }
  return hunks;
}

const linesOf = (text: string): string[] => text.match(/[^\n]+\n?|\n/g) ?? [];
