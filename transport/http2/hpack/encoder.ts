/** Encodes response headers without the dynamic table, so that a block is encoded once and fits every connection. */
import { http2Limits } from '../limits.js';
import { STATIC_TABLE } from './tables.js';

/** Names must be in lower case. Throws if the list is longer than every client takes. */
export function encodeHeaders(fields: readonly (readonly [name: string, value: string])[]): Uint8Array {
  const bytes = fields.reduce((sum, [name, value]) => sum + name.length + value.length + 32, 0);
  const bytes_max = http2Limits.response_header_bytes_max;
  if (bytes > bytes_max) throw new RangeError(`response headers have ${bytes} bytes; the limit is ${bytes_max}`);
  return Buffer.from(fields.map(([name, value]) => encodeField(name, value)).join(''), 'latin1');
}

function encodeField(name: string, value: string): string {
  const fieldIndex = STATIC_TABLE.findIndex((entry) => entry[0] === name && entry[1] === value) + 1;
  if (fieldIndex > 0) return String.fromCharCode(0x80 | fieldIndex);
  const nameIndex = STATIC_TABLE.findIndex((entry) => entry[0] === name) + 1;
  return encodeInteger(nameIndex, 4) + (nameIndex === 0 ? encodeString(name) : '') + encodeString(value);
}

const encodeString = (text: string): string => encodeInteger(text.length, 7) + text;

function encodeInteger(value: number, prefixBits: number): string {
  const mask = (1 << prefixBits) - 1;
  if (value < mask) return String.fromCharCode(value);
  const bytes = [mask];
  let rest = value - mask;
  for (; rest >= 0x80; rest >>= 7) bytes.push(0x80 | (rest & 0x7f));
  return String.fromCharCode(...bytes, rest);
}
