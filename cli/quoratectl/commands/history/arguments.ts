/** Checks the arguments that `log`, `diff` and `undo` share. */
import { fromText } from '../../../../common/base/bytes.js';
import { badArguments, usageWithExample } from '../../command-error.js';

/** `example` has the flags of a correct command line. */
export function keyOf(command: string, words: readonly string[], example: string): Uint8Array {
  const [word] = words;
  if (word !== undefined && words.length === 1) return fromText(word);
  throw usageWithExample(`${command} command needs 1 argument`, 'a key', `${command} foo ${example}`);
}

export function refuseNegative(flags: Readonly<Record<string, number>>): void {
  for (const [name, value] of Object.entries(flags)) {
    if (value < 0) throw badArguments(`--${name} is ${value}; it must not be negative`);
  }
}
