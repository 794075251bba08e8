/** Compares two values as JSON, as text or as bytes. It is pure, and uses no Node.js API. */
import { compareBytes, EMPTY, toText } from '../../common/base/bytes.js';
import type { Bytes } from '../base-types.js';
import { toBytes } from '../convert/requests.js';
import type { ByteChange, Difference, FieldChange, Hunk, HunkLine } from '../history-types.js';
import { type Budget, editsBetween, makeNumbering, newBudget } from './edits.js';
import { type JsonNode, readJsonTree } from './json-tree.js';

/** Compares JSON objects and arrays by field, other text by line, and the rest by byte. Null is an absent key. */
export function diffValues(before: Bytes | null, after: Bytes | null): Difference {
  const beforeBytes = before === null ? EMPTY : toBytes('the value before', before);
  const afterBytes = after === null ? EMPTY : toBytes('the value after', after);
  if ((before === null) === (after === null) && compareBytes(beforeBytes, afterBytes) === 0) return { kind: 'same' };
  const beforeText = textOfValue(beforeBytes);
  const afterText = textOfValue(afterBytes);
  if (beforeText === undefined || afterText === undefined) {
    return { kind: 'binary', changes: diffBytes(beforeBytes, afterBytes) };
  }
  const changes = diffJson(beforeText, afterText);
  return changes === undefined ? { kind: 'text', hunks: diffLines(beforeText, afterText) } : { kind: 'json', changes };
}

/** Undefined for a binary value, which is not UTF-8 or has a zero byte. */
export const textOfValue = (value: Uint8Array): string | undefined => (value.includes(0) ? undefined : toText(value));

/* ---- text by line, as `diff -u` compares it ---------------------------------------------------------------------- */

const CONTEXT_LINES = 3;

function diffLines(beforeText: string, afterText: string): Hunk[] {
  const before = linesOf(beforeText);
  const after = linesOf(afterText);
  const numberOf = makeNumbering();
  const edits = editsBetween(before.map(numberOf), after.map(numberOf), newBudget());
  const hunks: Hunk[] = [];
  // The lines of the current hunk. Empty between two hunks.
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

/* ---- binary values, in one pass ---------------------------------------------------------------------------------- */

/** Two changes with fewer than this many equal bytes between them are reported as one. */
const GAP_BYTES = 16;

/** Equal lengths: each run of bytes that differs. Otherwise one change, between the common prefix and suffix. */
export function diffBytes(before: Uint8Array, after: Uint8Array): ByteChange[] {
  if (before.length === after.length) return changedRuns(before, after);
  const shorter = Math.min(before.length, after.length);
  let offset = 0;
  while (offset < shorter && before[offset] === after[offset]) offset++;
  let tail = 0;
  while (offset + tail < shorter && before.at(-1 - tail) === after.at(-1 - tail)) tail++;
  const middle = (bytes: Uint8Array): Uint8Array => bytes.subarray(offset, bytes.length - tail);
  return [{ offset, before: middle(before), after: middle(after) }];
}

function changedRuns(before: Uint8Array, after: Uint8Array): ByteChange[] {
  const changes: ByteChange[] = [];
  for (let offset = 0; offset < before.length; offset++) {
    if (before[offset] === after[offset]) continue;
    let end = offset + 1;
    // Each further difference within the gap extends the run.
    for (let at = end; at < Math.min(before.length, end + GAP_BYTES); at++) {
      if (before[at] !== after[at]) end = at + 1;
    }
    changes.push({ offset, before: before.subarray(offset, end), after: after.subarray(offset, end) });
    offset = end;
  }
  return changes;
}

/* ---- JSON by field ----------------------------------------------------------------------------------------------- */

/** Every path repeats the names above it, so all paths together could be far larger than the values. */
const PATH_CHARACTERS_MAX = 4_000_000;

interface Comparison {
  readonly changes: FieldChange[];
  readonly budget: Budget;
  pathCharacters: number;
}

/**
 * Compares JSON by field. The items of arrays are aligned first, so one insertion is one change.
 * Undefined unless both texts are JSON objects or arrays, and the changes are of a size that can be listed.
 */
function diffJson(beforeText: string, afterText: string): FieldChange[] | undefined {
  const numberOf = makeNumbering();
  const before = readJsonTree(beforeText, numberOf);
  const after = before && readJsonTree(afterText, numberOf);
  if (after === undefined) return undefined;
  const comparison: Comparison = { changes: [], budget: newBudget(), pathCharacters: 0 };
  compareNodes(comparison, '', before, after);
  return comparison.pathCharacters > PATH_CHARACTERS_MAX ? undefined : comparison.changes;
}

function compareNodes(comparison: Comparison, path: string, before?: JsonNode, after?: JsonNode): void {
  if (before?.id === after?.id || comparison.pathCharacters > PATH_CHARACTERS_MAX) return;
  if (before?.items && after?.items) return compareItems(comparison, path || '.', before.items, after.items);
  if (before?.fields && after?.fields) {
    for (const name of new Set([...before.fields.keys(), ...after.fields.keys()])) {
      compareNodes(comparison, pathOfField(path, name), before.fields.get(name), after.fields.get(name));
    }
    return;
  }
  comparison.pathCharacters += path.length;
  comparison.changes.push({ path: path || '.', before: before?.text() ?? null, after: after?.text() ?? null });
}

function compareItems(
  comparison: Comparison,
  path: string,
  before: readonly JsonNode[],
  after: readonly JsonNode[],
): void {
  for (const edit of editsBetween(idsOf(before), idsOf(after), comparison.budget)) {
    for (let n = 0; n < Math.max(edit.removed, edit.added); n++) {
      const removed = n < edit.removed ? before[edit.before + n] : undefined;
      const added = n < edit.added ? after[edit.after + n] : undefined;
      // A removed item has only its old index.
      const index = added === undefined ? edit.before + n : edit.after + n;
      compareNodes(comparison, `${path}[${index}]`, removed, added);
    }
  }
}

const idsOf = (nodes: readonly JsonNode[]): number[] => nodes.map(({ id }) => id);

const pathOfField = (path: string, name: string): string =>
  /^[A-Za-z_]\w*$/.test(name) ? `${path}.${name}` : `${path || '.'}[${JSON.stringify(name)}]`;
