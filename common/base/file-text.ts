/** Decodes text files as editors save them: in UTF-8, or in UTF-16 with a byte order mark. */

/** With `\n` at the end of each line. Bytes that are not text become U+FFFD. */
export const textOfFile = (bytes: Uint8Array): string =>
  new TextDecoder(encodingOf(bytes)).decode(bytes).replace(/\r\n?/g, '\n');

export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if (first === 0xff && second === 0xfe) return 'utf-16le';
  return first === 0xfe && second === 0xff ? 'utf-16be' : 'utf-8';
}
