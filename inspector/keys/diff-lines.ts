/** Turns the difference between two values into a bounded number of lines of bounded length. */
import type { Difference, Hunk } from '../../client/index.js';
import { hexPairs } from '../../common/base/bytes.js';
import type { DiffLine, ShownDifference } from './protocol.js';

const LINES_MAX = 600;
const LINE_LENGTH_MAX = 1_000;
/** Characters kept before the first one that differs. */
const CONTEXT_LENGTH = 40;

export function shownDifference(difference: Difference): ShownDifference {
  const all = linesOf(difference);
  const lines = all.slice(0, LINES_MAX).map((line, at) => shortened(line, () => counterpart(all, at)));
  return { lines, omitted: all.length - lines.length };
}

const heading = (text: string): DiffLine => ({ type: 'heading', text });

const replacement = (where: string, before: string | null, after: string | null): readonly DiffLine[] => [
  heading(where),
  ...(before ? [{ type: 'removed', text: before } as const] : []),
  ...(after ? [{ type: 'added', text: after } as const] : []),
];

function linesOf(difference: Difference): readonly DiffLine[] {
  switch (difference.kind) {
    case 'same':
      return [heading('The value is the same.')];
    case 'json':
      if (difference.changes.length === 0)
        return [heading('The JSON differs only in white space, escapes or field order.')];
      return difference.changes.flatMap(({ path, before, after }) => replacement(path, before, after));
    case 'text':
      if (difference.hunks.length === 0) return [heading('The value is empty.')];
      return difference.hunks.flatMap(hunkLines);
    case 'binary': {
      const hex = (bytes: Uint8Array): string => hexPairs(bytes.subarray(0, LINE_LENGTH_MAX));
      return difference.changes.flatMap(({ offset, before, after }) =>
        replacement(`offset 0x${offset.toString(16)}`, hex(before), hex(after)),
      );
    }
  }
}

/** Marks a line feed only if it is the only difference between two lines. */
function hunkLines({ afterLine, lines }: Hunk): readonly DiffLine[] {
  const unended = lines.filter(({ text }) => !text.endsWith('\n')).map(({ text }) => `${text}\n`);
  const shown = lines.map(({ type, text }) => ({
    type,
    text: text.replace(/\n$/, type !== 'same' && unended.includes(text) ? '‹LF›' : ''),
  }));
  return [heading(`line ${Math.max(1, afterLine)}`), ...shown];
}

/** The text of the added line that replaces a removed one, or the other way round. */
function counterpart(lines: readonly DiffLine[], at: number): string {
  let start = at;
  if (lines[at]?.type === 'added') while (lines[start - 1]?.type === 'added') start--;
  while (lines[start - 1]?.type === 'removed') start--;
  let removed = 0;
  while (lines[start + removed]?.type === 'removed') removed++;
  const [before, after] = at < start + removed ? [at, at + removed] : [at - removed, at];
  if (lines[before]?.type !== 'removed' || lines[after]?.type !== 'added') return '';
  return lines[before === at ? after : before]?.text ?? '';
}

/** Shortens a long line to the part where it begins to differ from its counterpart. */
function shortened({ type, text }: DiffLine, counterpartText: () => string): DiffLine {
  if (text.length <= LINE_LENGTH_MAX) return { type, text };
  const other = counterpartText();
  let shared = 0;
  while (shared < text.length && text[shared] === other[shared]) shared++;
  const start = Math.max(0, shared - CONTEXT_LENGTH);
  const end = start + LINE_LENGTH_MAX;
  return { type, text: `${start > 0 ? '…' : ''}${text.slice(start, end)}${end < text.length ? '…' : ''}` };
}
