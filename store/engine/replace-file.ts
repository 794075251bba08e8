/** Replaces a small file atomically and durably. After a power cut, the file has its old content or its new one. */
import { posix } from 'node:path';
import { fromText } from '../../common/base/bytes.js';
import type { Disk } from './ports.js';

/** The name under which a file is written. A crash may leave it behind. */
export const temporaryName = (path: string): string => `${path}.next`;

/** A string gets a final newline; bytes are written unchanged. Concurrent writers each need their own `next`. */
export async function replaceFile(
  disk: Disk,
  path: string,
  content: string | Uint8Array,
  next = temporaryName(path),
): Promise<void> {
  await disk.remove(next);
  const file = await disk.open(next);
  try {
    await file.write(typeof content === 'string' ? fromText(`${content}\n`) : content, 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.rename(next, path);
  await disk.syncDirectory(posix.dirname(path));
}
