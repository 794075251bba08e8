/** Bytes as Buffers and as latin-1 strings, which compare as bytes do and which V8 keeps in one byte a character. */

/** Called directly on any byte array. Wrapping the array in a Buffer for one read would cost three times as much. */
const { latin1Slice } = Buffer.prototype as unknown as {
  latin1Slice: (this: Uint8Array, from: number, to: number) => string;
};

/** One character a byte, in the bytes' order. */
export const toLatin1 = (bytes: Uint8Array): string => latin1Slice.call(bytes, 0, bytes.length);

export const readLatin1 = (bytes: Uint8Array, from: number, to: number): string => latin1Slice.call(bytes, from, to);

/** Up to this length, a loop is faster than a native call. */
const LOOPED_LENGTH_MAX = 48;

/** Returns where the text ends. */
export function writeLatin1(bytes: Buffer, at: number, text: string): number {
  if (text.length > LOOPED_LENGTH_MAX) bytes.write(text, at, 'latin1');
  else for (let n = 0; n < text.length; n++) bytes[at + n] = text.charCodeAt(n);
  return at + text.length;
}

/** Returns a plain Uint8Array: a Buffer prints differently and must not reach watchers. */
export const fromLatin1 = (text: string): Uint8Array => new Uint8Array(Buffer.from(text, 'latin1'));

/** Views of one buffer, which is several times faster than allocating one for each. */
export function manyFromLatin1(texts: readonly string[]): readonly Uint8Array[] {
  const all = fromLatin1(texts.join(''));
  if (texts.length === 1) return [all];
  let at = 0;
  return texts.map(({ length }) => {
    const view = all.subarray(at, at + length);
    at += length;
    return view;
  });
}

/** The same memory seen as a Buffer. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
