/** Replaces a small text file, atomically and durably. */
import { posix } from 'node:path';
import { fromText } from '../../common/base/bytes.js';
import type { Disk } from './ports.js';

export async function replaceFile(disk: Disk, path: string, text: string): Promise<void> {
  const next = `${path}.next`;
  await disk.remove(next);
  const file = await disk.open(next);
  try {
    await file.write(fromText(`${text}\n`), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(next, path);
  await disk.syncDirectory(posix.dirname(path));
}
