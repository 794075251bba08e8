/** store/damage.json: records the last damage found in the state, so that no later start trusts that state. */
import { fromText, toText } from '../../common/base/bytes.js';
import type { Damage } from '../ports.js';
import { DamagedError } from '../errors.js';
import type { Disk } from '../engine/ports.js';

const DAMAGE_PATH = 'store/damage.json';
const NEXT = `${DAMAGE_PATH}.next`;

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

export async function writeDamage(disk: Disk, damage: Damage): Promise<void> {
  await disk.remove(NEXT);
  const file = await disk.open(NEXT);
  await file.write(fromText(`${JSON.stringify(damage, null, 2)}\n`), 0);
  await file.sync();
  await file.close();
  await disk.rename(NEXT, DAMAGE_PATH);
  await disk.syncDirectory('store');
}
