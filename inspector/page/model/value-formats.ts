/** A value's bytes as indented JSON and as a hex dump. */
import { hexPairs } from '../../../common/base/bytes.js';

/** Deeper levels are not indented further, or the text would grow with the square of the depth. */
const indent_levels_max = 16;

/** Why a text is not JSON, or undefined if it is. */
export function jsonError(text: string): string | undefined {
  try {
    JSON.parse(text.replace(/^\ufeff/, ''));
    return undefined;
  } catch (error) {
    return (error as SyntaxError).message;
  }
}

export const isJsonDocument = (text: string): boolean => /^\s*[[{]/.test(text) && jsonError(text) === undefined;

/** Changes only the white space of valid JSON: numbers, escapes, order and repeated fields stay as they are stored. */
export function indentJson(json: string): string {
  let depth = 0;
  let inString = false;
  const newLine = (): string => `\n${'  '.repeat(Math.min(depth, indent_levels_max))}`;
  return json.replace(/\\.|\[\s*\]|\{\s*\}|["[\]{},:]|\s+/g, (token) => {
    if (token === '"') inString = !inString;
    if (inString) return token;
    switch (token) {
      case '[':
      case '{':
        depth++;
        return token + newLine();
      case ']':
      case '}':
        depth--;
        return newLine() + token;
      case ',':
        return token + newLine();
      case ':':
        return ': ';
      default:
        return token.replace(/\s/g, '');
    }
  });
}

export const rowsOf = (bytes: Uint8Array, width: number): readonly Uint8Array[] =>
  Array.from({ length: Math.ceil(bytes.length / width) }, (_, row) => bytes.subarray(row * width, (row + 1) * width));

export const hexDump = (bytes: Uint8Array, offset: number): string =>
  rowsOf(bytes, 16)
    .map((row, at) => {
      const ascii = String.fromCharCode(...row).replace(/[^ -~]/g, '.');
      return `${(offset + at * 16).toString(16).padStart(8, '0')}  ${hexPairs(row).padEnd(47)}  ${ascii}`;
    })
    .join('\n');

/** One of the parts of about `length` characters, which never splits a surrogate pair. */
export function textPart(text: string, part: number, length: number): string {
  const boundary = (at: number): number => (/[\udc00-\udfff]/.test(text.charAt(at)) ? at + 1 : at);
  return text.slice(boundary(part * length), boundary((part + 1) * length));
}
