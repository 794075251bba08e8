/** Command lines that a test writes as one text. */
import { tmpdir } from 'node:os';

/** Splits at white space, but not at one in the path of the temporary directories. */
export function wordsOf(line: string): string[] {
  const masked = line.replaceAll(tmpdir(), '\0');
  return (masked.match(/\S+/g) ?? []).map((word) => word.replaceAll('\0', tmpdir()));
}
