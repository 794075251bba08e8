/**
 * Remembers where each mirror began, in a file of the user's. Only a key that the source has deleted since then can be
 * the mirror's at the destination. Nothing in the two clusters tells it from a key of the destination's own.
 */
import { hash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { configDirectory, type Environment } from '../../../../server/config/client-settings.js';

/**
 * Returns the first revision of the mirror that `names` identify, or records `revision` as that if there is none.
 * [safety] If the file is lost or cannot be written, each run counts as the first, and so deletes less.
 */
export function firstRevisionOf(
  environment: Environment,
  names: readonly string[],
  revision: number,
): number | undefined {
  const directory = configDirectory(environment);
  if (directory === undefined) return undefined;
  const path = join(directory, 'quorate', 'mirror', hash('sha256', JSON.stringify(names)));
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    const recorded = Number(readFileSync(path, { encoding: 'utf8', flag: 'a+' }));
    if (Number.isSafeInteger(recorded) && recorded > 0) return recorded;
    writeFileSync(path, `${revision}\n`);
    return undefined;
  } catch {
    return undefined;
  }
}
