/** store/damage.json: records the last damage found in the state, so that no later start trusts that state. */
import { toText } from '../../common/base/bytes.js';
import type { Damage } from '../ports.js';
import { DamagedError } from '../errors.js';
import { replaceFile } from '../engine/replace-file.js';
import type { Disk } from '../engine/ports.js';

const DAMAGE_PATH = 'store/damage.json';

export async function readDamage(disk: Disk): Promise<Damage | null> {
  const bytes = await disk.read(DAMAGE_PATH);
  if (bytes === undefined) return null;
  const text = toText(bytes) ?? '';
  try {
    const { directory, found, reason } = Object(JSON.parse(text)) as Partial<Damage>;
    if (typeof directory === 'string' && typeof found === 'string' && typeof reason === 'string') {
      return { directory, found, reason };
    }
  } catch {
    // Reported below, with the file's content.
  }
  throw new DamagedError(`${DAMAGE_PATH} does not say which state is damaged: ${JSON.stringify(text)}`);
}

export const writeDamage = (disk: Disk, damage: Damage): Promise<void> =>
  replaceFile(disk, DAMAGE_PATH, JSON.stringify(damage, null, 2));
