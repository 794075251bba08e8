/** Reads files from a disk that may have bad sectors. */
import { type FileHandle, open } from 'node:fs/promises';
import { ignoreMissing } from '../engine/ignore-missing.js';

const PAGE_BYTES = 4096;

/** A page that cannot be read gives zeros, which checksums then detect. A missing file is empty. */
export async function readSurviving(path: string): Promise<Buffer> {
  const file = await open(path).catch(ignoreMissing);
  if (file === undefined) return Buffer.alloc(0);
  try {
    return await file.readFile().catch(() => readByPages(file));
  } finally {
    await file.close();
  }
}

async function readByPages(file: FileHandle): Promise<Buffer> {
  const bytes = Buffer.alloc((await file.stat()).size);
  for (let at = 0; at < bytes.length; at += PAGE_BYTES) {
    await file.read(bytes, at, Math.min(PAGE_BYTES, bytes.length - at), at).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== 'EIO') throw error;
    });
  }
  return bytes;
}
