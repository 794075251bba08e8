/** Parses and writes JSON values. Parsing accepts a byte order mark. Writing rejects what JSON would drop or change. */
import { isDate, messageOf } from '../../common/base/realms.js';
import type { Problem } from './errors.js';

export function parseJson(text: string): { readonly value: unknown } | Problem {
  const bare = text.startsWith('\uFEFF') ? text.slice(1) : text;
  try {
    return { value: JSON.parse(bare) };
  } catch (error) {
    if (bare.trim() === '') return { reason: 'it is empty; it must be JSON' };
    if (bare[0] === '\0' || bare[1] === '\0') return { reason: 'it looks like UTF-16; it must be UTF-8' };
    // Only the position is passed on: the parser's message quotes the value.
    const where = / at position \d+(?: \(line \d+ column \d+\))?$/.exec((error as Error).message)?.[0] ?? '';
    return { reason: `it is not valid JSON${where}` };
  }
}

/** Properties that are undefined are left out, and `toJSON` is honoured, so a Date becomes a string. */
export function stringifyJson(value: unknown): { readonly value: string } | Problem {
  let reason: string | undefined;
  let isTop = true;
  // A replacer: `JSON.stringify` calls it for the value itself, and then for each field. `this` holds that field.
  function check(this: Record<string, unknown>, name: string, converted: unknown): unknown {
    const isOmitted = converted === undefined && !isTop && !Array.isArray(this);
    const kind = isOmitted ? undefined : unfitKind(this[name], converted);
    if (kind !== undefined) reason ??= `${isTop ? 'it' : JSON.stringify(name)} is ${kind}, which JSON cannot represent`;
    isTop = false;
    return reason === undefined ? converted : null;
  }
  try {
    const text = JSON.stringify(value, check);
    return reason === undefined ? { value: text } : { reason };
  } catch (cause) {
    return { reason: `it cannot be written as JSON: ${messageOf(cause)}`, cause };
  }
}

/** Names a value that JSON would drop or change. `converted` is `given` after its `toJSON`. */
function unfitKind(given: unknown, converted: unknown): string | undefined {
  if (ArrayBuffer.isView(given)) return 'binary data';
  if (isDate(given) && converted === null) return 'an invalid Date';
  if (converted === undefined) return 'undefined';
  if (typeof converted === 'number') return Number.isFinite(converted) ? undefined : String(converted);
  if (typeof converted === 'string' || typeof converted === 'boolean' || converted === null) return undefined;
  if (typeof converted !== 'object') return `a ${typeof converted}`;
  const tag = Object.prototype.toString.call(converted).slice('[object '.length, -1);
  return tag === 'Object' || tag === 'Array' || tag === 'Module' ? undefined : `of type ${tag}`;
}
