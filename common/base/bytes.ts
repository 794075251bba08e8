/** Helpers for bytes that need no Buffer: text, hex, comparison and the ends of key ranges. */
import { countLeading } from './binary-search.js';

export const EMPTY = new Uint8Array(0);
/** As a range end: "all keys from here on". */
export const NUL = new Uint8Array([0]);

const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** V8 keeps an array of up to this length in its heap, which is much cheaper than what the encoder allocates. */
const SHORT_TEXT_MAX = 64;

export function fromText(text: string): Uint8Array {
  if (text.length > SHORT_TEXT_MAX) return encoder.encode(text);
  const bytes = new Uint8Array(text.length);
  for (let at = 0; at < text.length; at++) {
    const code = text.charCodeAt(at);
    if (code > 0x7f) return encoder.encode(text);
    bytes[at] = code;
  }
  return bytes;
}

/** The text, or undefined when the bytes are not UTF-8. */
export function toText(bytes: Uint8Array): string | undefined {
  try {
    return decoder.decode(bytes);
  } catch {
    return undefined;
  }
}

/** How JSON holds bytes: as text if they are UTF-8. */
export const bytesAsJson = (bytes: Uint8Array): string | { readonly base64: string } =>
  toText(bytes) ?? { base64: bytes.toBase64() };

/** A plain Uint8Array over the same memory. A Buffer's views would be Buffers too, with a different slice(). */
export const plainBytes = (bytes: Uint8Array): Uint8Array =>
  bytes.constructor === Uint8Array ? bytes : new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length);

export function compareBytes(a: Uint8Array, b: Uint8Array): number {
  const shared = Math.min(a.length, b.length);
  for (let i = 0; i < shared; i++) {
    const difference = (a[i] as number) - (b[i] as number);
    if (difference !== 0) return difference;
  }
  return a.length - b.length;
}

/** How many of the sorted keys are below `key`. */
export function countBelow(keys: readonly Uint8Array[], key: Uint8Array): number {
  return countLeading(keys, (other) => compareBytes(other, key) < 0);
}

export const isNul = (bytes: Uint8Array): boolean => bytes.length === 1 && bytes[0] === 0;

/** The range's end is not after its key, so it holds no key. */
export const isEmptyRange = (range: { readonly key: Uint8Array; readonly range_end: Uint8Array }): boolean =>
  range.range_end.length > 0 && !isNul(range.range_end) && compareBytes(range.range_end, range.key) <= 0;

/** The end of the range of all keys that begin with `prefix`; NUL when there is none (all 0xff, or empty). */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  for (let i = prefix.length - 1; i >= 0; i--) {
    const byte = prefix[i] as number;
    if (byte === 0xff) continue;
    const end = new Uint8Array(prefix.subarray(0, i + 1)); // copied, because Buffer's slice() does not copy
    end[i] = byte + 1;
    return end;
  }
  return NUL;
}

/** 16 hex digits: the form of ids in command lines, logs and subjects. */
export const hex16 = (id: bigint): string => id.toString(16).padStart(16, '0');

export const hexPairs = (bytes: Uint8Array): string => bytes.toHex().replace(/..(?!$)/g, '$& ');

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Big-endian. Creating a DataView would cost more than writing a few numbers. */
export function putUint32(bytes: Uint8Array, at: number, value: number): void {
  for (let n = 0; n < 4; n++) bytes[at + n] = value >>> (24 - 8 * n);
}

export const takeUint32 = (bytes: Uint8Array, at: number): number =>
  (bytes[at] as number) * 2 ** 24 +
  (((bytes[at + 1] as number) << 16) | ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number));

/** Big-endian, for a number from 0 to 2^53 - 1. */
export function putUint64(bytes: Uint8Array, at: number, value: number): void {
  putUint32(bytes, at, Math.floor(value / 2 ** 32));
  putUint32(bytes, at + 4, value % 2 ** 32);
}

/** Inexact above 2^53. */
export const takeUint64 = (bytes: Uint8Array, at: number): number =>
  takeUint32(bytes, at) * 2 ** 32 + takeUint32(bytes, at + 4);
