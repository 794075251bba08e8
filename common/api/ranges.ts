/** Converts key ranges to strings that sort like their keys, and merges overlapping ranges. */
import { compareBytes, isNul, NUL } from '../base/bytes.js';
import type { KeyRange } from './watch-types.js';

/** From ≤ key < to, each byte as one character: strings compare as the bytes do. */
export interface Span {
  readonly from: string;
  readonly to: string;
}

/** After every key of bytes. */
const AFTER_ALL = '\u{ffff}';

/** Spreading the bytes takes six times as long. */
const charactersOf = (bytes: Uint8Array): string => Reflect.apply(String.fromCharCode, null, bytes) as string;

export function toName(bytes: Uint8Array): string {
  if (bytes.length < 1024) return charactersOf(bytes);
  const parts: string[] = [];
  for (let at = 0; at < bytes.length; at += 1024) parts.push(charactersOf(bytes.subarray(at, at + 1024)));
  return parts.join('');
}

export const fromName = (name: string): Uint8Array => new Uint8Array(name.length).map((_, at) => name.charCodeAt(at));

export function spanOf({ key, range_end }: KeyRange): Span {
  const from = toName(key);
  if (range_end.length === 0) return { from, to: `${from}\0` };
  return { from, to: isNul(range_end) ? AFTER_ALL : toName(range_end) };
}

/** Orders keys that have a character for each byte, as `toName` gives them. */
export function compareNames(a: string, b: string): number {
  if (a < b) return -1;
  return a > b ? 1 : 0;
}

/** The same keys as ranges in order, none of which touches another. */
export function normalize(ranges: readonly KeyRange[]): readonly KeyRange[] {
  if (ranges.length <= 1) return ranges;
  const sorted = [...ranges].sort((a, b) => compareBytes(a.key, b.key));
  const merged = sorted.slice(0, 1);
  for (const range of sorted.slice(1)) {
    const last = merged.at(-1) as KeyRange;
    const span = spanOf(last);
    const next = spanOf(range);
    if (next.from > span.to || (next.from === span.to && isSingle(last) && isSingle(range))) merged.push(range);
    else if (next.to > span.to) merged[merged.length - 1] = { key: last.key, range_end: endOf(range) };
  }
  return merged;
}

export const isSingle = (range: KeyRange): boolean => range.range_end.length === 0;

function endOf(range: KeyRange): Uint8Array {
  if (!isSingle(range)) return isNul(range.range_end) ? NUL : range.range_end;
  const end = new Uint8Array(range.key.length + 1);
  end.set(range.key);
  return end;
}

/** Whether all keys of `range` are in `ranges`, which are normalized. */
export function contains(ranges: readonly KeyRange[], range: KeyRange): boolean {
  const { from, to } = spanOf(range);
  return ranges.map(spanOf).some((span) => span.from <= from && from < span.to && to <= span.to);
}

export function overlaps(ranges: readonly KeyRange[], range: KeyRange): boolean {
  const { from, to } = spanOf(range);
  return ranges.map(spanOf).some((span) => span.from < to && from < span.to);
}
