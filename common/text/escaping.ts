/** Makes text that clients or other members chose safe to show. */
import { toName } from '../api/ranges.js';
import { toText } from '../base/bytes.js';

const SHOWN_CHARACTERS = 120;

function escaped(character: string): string {
  const digits = (character.codePointAt(0) ?? 0).toString(16).padStart(2, '0');
  return digits.length > 2 ? `\\u{${digits}}` : `\\x${digits}`;
}

/** [safety] Escapes the characters that a terminal would obey or not show. */
export const printable = (text: string): string => text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, escaped);

/** A key or a value on one line, shortened. If it is not UTF-8, each byte outside ASCII is `\xNN`. */
export function shownBytes(bytes: Uint8Array, characters_max = SHOWN_CHARACTERS): string {
  const text = toText(bytes) ?? toName(bytes).replace(/[\x80-\xff]/g, escaped);
  return printable(text.length > characters_max ? `${text.slice(0, characters_max)}…` : text);
}

/** A key within a sentence. */
export const quotedKey = (key: Uint8Array): string => JSON.stringify(toText(key) ?? '(binary)');
