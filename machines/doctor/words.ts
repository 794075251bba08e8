/** Durations, sizes and lists as the findings write them. */
import { toText } from '../../common/base/bytes.js';

const DURATION_UNITS = [
  ['days', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** In the largest unit of which there are at least two. */
export function duration(ms: number): string {
  const [unit, size] = DURATION_UNITS.find(([, each]) => ms >= 2 * each) ?? ['ms', 1];
  return `${Math.round(ms / size)} ${unit}`;
}

export function bytes(count: number): string {
  const step = Math.min(4, Math.floor(Math.log2(Math.max(1, count)) / 10));
  const scaled = count / 1024 ** step;
  return (
    `${scaled < 10 && step > 0 ? scaled.toFixed(1) : Math.round(scaled)} ` +
    `${['B', 'KiB', 'MiB', 'GiB', 'TiB'][step]}`
  );
}

export const percent = (part: number, whole: number): string => `${Math.round((100 * part) / whole)} %`;

export const listed = (names: readonly string[]): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;

/** Members' texts are data: a terminal would act on control characters. */
export const printable = (text: string): string =>
  text.replace(
    /[\p{Cc}\p{Bidi_Control}\u2028\u2029]/gu,
    (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );

export const quoted = (key: Uint8Array): string => JSON.stringify(toText(key) ?? '(binary)');

export const counted = (count: number, noun: string): string => `${count} ${noun}${count === 1 ? '' : 's'}`;

export const namesOf = (members: readonly { readonly name: string }[]): string[] => members.map(({ name }) => name);
