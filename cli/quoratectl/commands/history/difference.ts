/** The difference between two values, as lines for people and as JSON. */
import { diffBytes } from '../../../../client/history/diff-values.js';
import type { ByteChange, Difference, FieldChange, Hunk, HunkLine } from '../../../../client/history-types.js';
import { EMPTY } from '../../../../common/base/bytes.js';
import type { JsonObject } from '../../go-format/json.js';
import { escapeControls } from '../../go-format/quote.js';

const BYTES_PER_LINE = 16;
const signs = { same: ' ', removed: '-', added: '+' } as const;

/** For `--hex`: compares any values by byte. */
export function byteDifference(before: Uint8Array | null, after: Uint8Array | null): Difference {
  const changes = diffBytes(before ?? EMPTY, after ?? EMPTY);
  return changes.length === 0 && (before === null) === (after === null)
    ? { kind: 'same' }
    : { kind: 'binary', changes };
}

export function differenceLines(difference: Difference): string[] {
  switch (difference.kind) {
    case 'same':
      return ['no difference'];
    case 'json':
      if (difference.changes.length === 0) return ['the same JSON, formatted differently'];
      return difference.changes.flatMap(fieldLines).map(escapeControls);
    case 'text':
      return difference.hunks.length === 0 ? ['the value is empty'] : difference.hunks.flatMap(hunkLines);
    case 'binary':
      return difference.changes.flatMap(byteLines);
  }
}

const fieldLines = ({ path, before, after }: FieldChange): string[] => [
  ...(before === null ? [] : [`- ${path}: ${before}`]),
  ...(after === null ? [] : [`+ ${path}: ${after}`]),
];

function hunkLines({ beforeLine, afterLine, lines }: Hunk): string[] {
  const before = lines.filter(({ type }) => type !== 'added');
  const after = lines.filter(({ type }) => type !== 'removed');
  const shown = [`@@ -${spanOf(beforeLine, before)} +${spanOf(afterLine, after)} @@`];
  // Most values have no final line feed, so that is mentioned only if the other value has one.
  const hasFinalFeed = [before, after].some((side) => side.at(-1)?.text.endsWith('\n'));
  for (const { type, text } of lines) {
    const hasFeed = text.endsWith('\n');
    shown.push(signs[type] + escapeControls(hasFeed ? text.slice(0, -1) : text));
    if (!hasFeed && hasFinalFeed) shown.push('\\ No newline at end of value');
  }
  return shown;
}

const spanOf = (first: number, { length }: readonly HunkLine[]): string =>
  length === 0 ? '0,0' : `${first},${length}`;

const byteLines = ({ offset, before, after }: ByteChange): string[] => [
  ...hexLines('-', offset, before),
  ...hexLines('+', offset, after),
];

const hexLines = (sign: string, offset: number, bytes: Uint8Array): string[] =>
  Array.from({ length: Math.ceil(bytes.length / BYTES_PER_LINE) }, (_, line) => {
    const from = line * BYTES_PER_LINE;
    const digits = Buffer.from(bytes.subarray(from, from + BYTES_PER_LINE)).toString('hex');
    return `${sign} ${(offset + from).toString(16).padStart(8, '0')}: ${digits}`;
  });

export function differenceShape(difference: Difference): JsonObject {
  const { kind } = difference;
  if (kind === 'same') return { kind };
  if (kind !== 'text') return { kind, changes: difference.changes.map((change) => ({ ...change })) };
  const hunks = difference.hunks.map(({ beforeLine, afterLine, lines }) => ({
    before_line: beforeLine,
    after_line: afterLine,
    lines: lines.map((line) => ({ ...line })),
  }));
  return { kind, hunks };
}
