/**
 * Spells any key as text that can be read, typed and put in a link. Bytes that are not UTF-8, or that would be
 * invisible, become `\xNN`. A slash is always itself, so the spelling of a key begins with that of its folder.
 */
import { toText } from '../../common/base/bytes.js';

/** Matches a sequence that may be one UTF-8 character, or else a single byte outside ASCII. */
const NON_ASCII = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
/** Control characters, a backslash that looks like an escape, and a space at either end of a name. */
const UNCLEAR_ASCII = /[^ -~\x80-\xff]|\\(?=x[\da-fA-F]{2})|(?<=^|\/) | (?=$|\/)/g;
const INVISIBLE = /[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]/u;

const escaped = (latin1: string): string => Buffer.from(latin1, 'latin1').toString('hex').replace(/../g, '\\x$&');

export const keyText = (key: Uint8Array): string =>
  Buffer.from(key)
    .toString('latin1')
    .replace(UNCLEAR_ASCII, escaped)
    .replace(NON_ASCII, (latin1) => {
      const character = toText(Buffer.from(latin1, 'latin1'));
      return character === undefined || INVISIBLE.test(character) ? escaped(latin1) : character;
    });

export function keyBytes(text: string): Uint8Array {
  const latin1 = Buffer.from(text)
    .toString('latin1')
    .replace(/\\x([\da-fA-F]{2})/g, (_, hex: string) => String.fromCharCode(parseInt(hex, 16)));
  return Buffer.from(latin1, 'latin1');
}
