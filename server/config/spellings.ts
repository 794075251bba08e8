/** Parses the spellings of booleans, numbers, sizes, durations and paths that flags accept. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { durationTerms, roundedToNs, unit_ms } from '../../common/text/durations.js';

/** Without the white space around it, and without the quotes that `docker run --env-file` leaves there. */
export function bare(text: string): string {
  const trimmed = text.trim();
  return /^(?:"[^"]*"|'[^']*')$/.test(trimmed) ? trimmed.slice(1, -1).trim() : trimmed;
}

/** Secrets and external names are kept as written, except for a trailing line end. */
export const withoutLineEnd = (text: string): string => text.replace(/^\uFEFF/, '').replace(/[\r\n]+$/, '');

/** Gives several spellings the same value. */
const all = <T>(meaning: T, spellings: string): readonly (readonly [string, T])[] =>
  spellings.split(' ').map((spelling) => [spelling, meaning]);

const truths = new Map([...all(true, 'true t yes y on 1'), ...all(false, 'false f no n off 0')]);

export const readTruth = (text: string): boolean | undefined => truths.get(bare(text).toLowerCase());

/**
 * `10000`, `10_000`, `1e+07` (as Helm writes ten million). Not `10.000` or `10,000`: what that means depends on the
 * country.
 */
export function readWhole(text: string): number | undefined {
  const digits = bare(text).replace(/(?<=\d)_(?=\d)/g, '');
  if (!/^[+-]?\d{1,16}$/.test(digits) && !/^[+-]?\d(\.\d+)?e\+?\d{1,2}$/i.test(digits)) return undefined;
  const number = Number(digits);
  return Number.isSafeInteger(number) ? number : undefined;
}

const units_bytes = new Map([
  ...all(1, 'b byte bytes'),
  ...['k', 'm', 'g', 't'].flatMap((character, at) => [
    ...all(1000 ** (at + 1), `${character} ${character}b`),
    ...all(1024 ** (at + 1), `${character}i ${character}ib`),
  ]),
]);

/** `8GiB` and `8Gi` count by 1024, `8GB` and `8G` by 1000; without a unit it is bytes. */
export function readSizeBytes(text: string): number | undefined {
  const [, amount, unit = ''] = /^(\d+(?:\.\d+)?) ?([a-z]+)$/i.exec(bare(text)) ?? [];
  if (amount === undefined) return readWhole(text);
  const scale = units_bytes.get(unit.toLowerCase());
  return scale === undefined ? undefined : Math.floor(Number(amount) * scale);
}

/** Go's notation, and similar forms: `90s`, `1h30m`, `1.5h`, `10 min`; the result is in milliseconds. */
export function readDurationMs(text: string): number | undefined {
  const written = bare(text).toLowerCase();
  if (written === '0') return 0;
  const terms = durationTerms(written);
  if (terms === undefined) return undefined;
  const sum_ms = terms.reduce((sum, { amount, unit }) => sum + amount * (unit_ms(unit) ?? Number.NaN), 0);
  return Number.isNaN(sum_ms) ? undefined : roundedToNs(sum_ms);
}

/**
 * Expands `~/` to the home directory, even without a shell. An existing path with the literal name wins, because
 * it may hold data.
 */
export function readPath(text: string): string {
  const written = bare(text);
  const literal = [text, written].find((each) => existsSync(each));
  if (literal !== undefined || !/^~(\/|$)/.test(written)) return literal ?? written;
  return join(homedir(), written.slice(1));
}

/** As one word for a shell. */
export const quoted = (word: string): string =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
