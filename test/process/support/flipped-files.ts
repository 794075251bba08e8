/** Damage to the files of a stopped member's state. */
import { readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Chance } from '../../../test-kit/testing/simulated/random.js';

/** The files of the state that is current, by their paths. */
export function stateFiles(dataDirectory: string): readonly string[] {
  const store = join(dataDirectory, 'store');
  const numbers = readdirSync(store).map(Number).filter(Number.isSafeInteger);
  const directory = join(store, String(Math.max(...numbers)));
  return readdirSync(directory)
    .map((name) => join(directory, name))
    .filter((path) => statSync(path).isFile() && statSync(path).size > 0);
}

/** One bit in one of its files. What was damaged within the last day is forgotten: else the member would not start. */
export function flipOneBit(dataDirectory: string, chance: Chance): string {
  rmSync(join(dataDirectory, 'store', 'damage.json'), { force: true });
  const path = chance.pick(stateFiles(dataDirectory));
  const bytes = readFileSync(path);
  const at = chance.below(0, bytes.length);
  bytes[at] = (bytes[at] as number) ^ (1 << chance.below(0, 8));
  writeFileSync(path, bytes);
  return `byte ${at} of ${path}`;
}
