/** Checks a backup against the SHA-256 at its end. It reads in pieces, so a member can do it while it serves. */
import { createHash } from 'node:crypto';
import { HASH_BYTES } from '../etcd-file/layout.js';
import type { ArchiveDisk } from './file-reader.js';

const READ_BYTES = 512 * 1024;

export async function matchesHash(disk: ArchiveDisk, path: string, size: number): Promise<boolean> {
  const end = size - HASH_BYTES;
  if (end <= 0) return false;
  const hash = createHash('sha256');
  for (let at = 0; at < end; at += READ_BYTES) {
    hash.update(await disk.readPart(path, at, Math.min(READ_BYTES, end - at)));
  }
  return hash.digest().equals(await disk.readPart(path, end, HASH_BYTES));
}
