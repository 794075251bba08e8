/** Compares JSON by field. The items of arrays are aligned first, so one insertion is one change. */
import { type Budget, editsBetween, makeNumbering, newBudget } from './edits.js';
import { compactJson, type JsonNode, readJsonTree } from './json-tree.js';
import type { FieldChange } from '../history-types.js';

/** Every path repeats the names above it, so all paths together could be far larger than the values. */
const PATH_CHARACTERS_MAX = 4_000_000;

interface Comparison {
  readonly changes: FieldChange[];
  readonly budget: Budget;
  pathCharacters: number;
}

/** Undefined unless both texts are JSON objects or arrays, and the changes are of a size that can be listed. */
export function diffJson(beforeText: string, afterText: string): FieldChange[] | undefined {
  const before = compactJson(beforeText);
  const after = compactJson(afterText);
  if (before === undefined || after === undefined) return undefined;
  const numberOf = makeNumbering();
  const comparison: Comparison = { changes: [], budget: newBudget(), pathCharacters: 0 };
  compareNodes(comparison, '', readJsonTree(before, numberOf), readJsonTree(after, numberOf));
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
  comparison.changes.push({ path: path || '.', before: before?.text ?? null, after: after?.text ?? null });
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
