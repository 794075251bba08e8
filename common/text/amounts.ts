/** Sizes, counts and lists, as every message, table and page of Quorate writes them. */

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];

/** `512 B`, `1.5 KiB`, `64 MiB`. */
export function sizeText(bytes: number): string {
  const power = Math.floor(Math.log2(Math.max(1, bytes)) / 10);
  const step = Math.min(power, SIZE_UNITS.length - 1);
  const scaled = bytes / 1024 ** step;
  const amount = scaled < 10 && step > 0 ? scaled.toFixed(1) : Math.round(scaled);
  return `${amount} ${SIZE_UNITS[step]}`;
}

export const percent = (part: number, whole: number): string => `${Math.round((100 * part) / whole)} %`;

/** `12,345`. */
export const grouped = (count: number): string => Math.round(count).toLocaleString('en-US');

/** The form of a word that goes with `count`: `plural(2, 'key')`, `plural(2, 'is', 'are')`. */
export const plural = (count: number, one: string, more = `${one}s`): string => (count === 1 ? one : more);

/** `1 key`, `12,345 keys`. */
export const counted = (count: number, one: string, more?: string): string =>
  `${grouped(count)} ${plural(count, one, more)}`;

/** `n1`, `n1 and n2`, `n1, n2 and n3`. */
export const listed = (names: readonly string[]): string =>
  names.length < 2 ? names.join('') : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
