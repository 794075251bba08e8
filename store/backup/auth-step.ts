/** Reads the step of a backup's users and roles from a few pages, and never blocks on a directory that hangs. */
import { open } from 'node:fs/promises';
import { stepOf } from '../../common/auth/accounts.js';
import { BadFileError, type Refuse } from '../bolt/format.js';
import { BoltReader } from '../bolt/reader.js';
import { readAuthStatus } from '../etcd-file/accounts.js';

/** BoltReader reads synchronously, so it is interrupted for each page that it needs, and then starts again. */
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
