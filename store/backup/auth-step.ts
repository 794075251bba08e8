/** Reads a backup's auth step from a few pages. The reads are asynchronous, so a hung directory blocks nothing. */
import { open } from 'node:fs/promises';
import { stepOf } from '../../common/auth/accounts.js';
import { BadFileError, type Refuse } from '../bolt/format.js';
import { BoltReader } from '../bolt/reader.js';
import { readAuthStatus } from '../etcd-file/accounts.js';

/** BoltReader reads synchronously. This error interrupts it for each page that must be loaded, and it then restarts. */
class NotLoaded extends Error {
  constructor(
    readonly at: number,
    readonly length: number,
  ) {
    super();
  }
}

export async function readAuthStep(path: string): Promise<number> {
  const refuse: Refuse = (reason) => {
    throw new BadFileError(`${path} ${reason}`);
  };
  const loaded = new Map<string, Buffer>();
  const read = (at: number, length: number): Buffer => {
    const bytes = loaded.get(`${at} ${length}`);
    if (bytes === undefined) throw new NotLoaded(at, length);
    return bytes;
  };
  const file = await open(path, 'r');
  try {
    const { size } = await file.stat();
    for (;;) {
      try {
        return stepOf(readAuthStatus(new BoltReader({ size, read, refuse }), refuse));
      } catch (error) {
        if (!(error instanceof NotLoaded)) throw error;
        const { at, length } = error;
        const { buffer } = await file.read(Buffer.alloc(length), 0, length, at);
        loaded.set(`${at} ${length}`, buffer);
      }
    }
  } finally {
    await file.close();
  }
}
