/** Bytes as Go's %q writes them, and read back: double quotes and Go's escapes, or back quotes around plain text. */
import { fromText, toText } from '../../../common/base/bytes.js';

const short: Readonly<Record<string, number>> = {
  a: 0x07,
  b: 0x08,
  f: 0x0c,
  n: 0x0a,
  r: 0x0d,
  t: 0x09,
  v: 0x0b,
  '\\': 0x5c,
  "'": 0x27,
  '"': 0x22,
};
const shortOf = new Map(Object.entries(short).map(([character, code]) => [code, `\\${character}`]));
// Go does not escape a single quote inside double quotes.
shortOf.delete(0x27);

/** Go prints these unescaped: the Unicode categories L, M, N, P and S, and the ASCII space. */
const printable = /^[\p{L}\p{M}\p{N}\p{P}\p{S} ]$/u;
/** In latin-1: what may be a longer character of UTF-8, or else a byte that needs an escape. */
const SEQUENCE = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[^ !#-[\]-~]/g;

/** The bytes in double quotes; a byte that is no UTF-8 becomes \x… */
export function quote(bytes: Uint8Array): string {
  const latin1 = Buffer.from(bytes).toString('latin1');
  const inner = latin1.replace(SEQUENCE, (found) => {
    const sequence = Buffer.from(found, 'latin1');
    const character = toText(sequence);
    return character === undefined ? sequence.toHex().replace(/../g, '\\x$&') : quoteCharacter(character);
  });
  return `"${inner}"`;
}

export const quoteText = (text: string): string => quote(fromText(text));

/** Escapes the characters that a terminal would act on or not show. Quotes and backslashes stay as they are. */
export const escapeControls = (text: string): string => text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, quoteCharacter);

const escapeHex = (code: number, character: string, digits: number): string =>
  `\\${character}${code.toString(16).padStart(digits, '0')}`;

function quoteCharacter(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const escaped = shortOf.get(code);
  if (escaped !== undefined) return escaped;
  if (printable.test(character)) return character;
  if (code < 0x20 || code === 0x7f) return escapeHex(code, 'x', 2);
  return code < 0x10000 ? escapeHex(code, 'u', 4) : escapeHex(code, 'U', 8);
}

/** The unquoted text, and the length of its quoted form. Undefined if `text` does not begin with a quoted text. */
export function unquotePrefix(text: string): { readonly bytes: Uint8Array; readonly length: number } | undefined {
  const raw = /^`([^`]*)`/.exec(text);
  if (raw !== null) return { bytes: fromText((raw[1] ?? '').replaceAll('\r', '')), length: raw[0].length };
  // The end is the first quote after an even number of backslashes. A group for each escape would overflow the stack.
  const quoted = /^"([^\n]*?(?<!\\)(?:\\\\)*)"/.exec(text);
  const bytes = quoted === null ? undefined : unescape(quoted[1] ?? '');
  return quoted === null || bytes === undefined ? undefined : { bytes, length: quoted[0].length };
}

const escape = /\\(?:x([0-9a-fA-F]{2})|([0-7]{3})|u([0-9a-fA-F]{4})|U([0-9a-fA-F]{8})|([abfnrtv\\"]))|([^\\]+)|(\\)/gsu;

function unescape(inner: string): Uint8Array | undefined {
  const bytes: number[] = [];
  for (const [, hex, octal, unicode, long, character, plain] of inner.matchAll(escape)) {
    if (plain !== undefined) for (const byte of fromText(plain)) bytes.push(byte);
    else if (hex !== undefined) bytes.push(Number.parseInt(hex, 16));
    else if (character !== undefined) bytes.push(short[character] ?? 0);
    else if (octal !== undefined && Number.parseInt(octal, 8) < 256) bytes.push(Number.parseInt(octal, 8));
    else {
      const digits = unicode ?? long;
      // An unknown escape, or an octal number above 255.
      if (digits === undefined) return undefined;
      const code = Number.parseInt(digits, 16);
      const scalar = code <= 0x10ffff && (code < 0xd800 || code > 0xdfff);
      if (!scalar) return undefined;
      bytes.push(...fromText(String.fromCodePoint(code)));
    }
  }
  return Uint8Array.from(bytes);
}
