/** The Disk port on Node's file system: files below one data directory. */
import { type FileHandle, mkdir, open, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { constants, write } from 'node:fs';
import { platform } from 'node:os';
import { dirname, resolve } from 'node:path';
import { type Disk, type DiskFile } from './ports.js';

const ZEROS = new Uint8Array(1024 * 1024);

export class FileDisk implements Disk {
  constructor(private readonly root: string) {}

  async read(path: string): Promise<Uint8Array | undefined> {
    try {
      const content = await readFile(this.#fullPath(path));
      return new Uint8Array(content.buffer, content.byteOffset, content.length);
    } catch (error) {
      return absent(error, undefined);
    }
  }

  async readPart(path: string, at: number, length: number): Promise<Uint8Array> {
    const handle = await open(this.#fullPath(path), 'r').catch((error) => absent(error, undefined));
    if (handle === undefined) return new Uint8Array();
    try {
      const bytes = Buffer.allocUnsafe(length);
      let done = 0;
      while (done < length) {
        const { bytesRead } = await handle.read(bytes, done, length - done, at + done);
        if (bytesRead === 0) break;
        done += bytesRead;
      }
      return bytes.subarray(0, done);
    } finally {
      await handle.close();
    }
  }

  async size(path: string): Promise<number> {
    return (await stat(this.#fullPath(path)).catch((error) => absent(error, { size: 0 }))).size;
  }

  async list(directory: string): Promise<readonly string[]> {
    try {
      return (await readdir(this.#fullPath(directory))).sort();
    } catch (error) {
      return absent(error, []);
    }
  }

  async open(path: string): Promise<DiskFile> {
    const fullPath = this.#fullPath(path);
    const handle = await open(fullPath, constants.O_RDWR | constants.O_CREAT, 0o600);
    return new HandleFile(fullPath, handle, (await handle.stat()).size);
  }

  /**
   * [safety] Each directory that is made, the data directory itself included, is durable before this resolves: the sync
   * of a file in it says nothing about the names that lead there.
   */
  async makeDirectory(path: string): Promise<void> {
    const fullPath = this.#fullPath(path);
    const first = await mkdir(fullPath, { recursive: true, mode: 0o700 });
    if (first === undefined) return;
    for (let made = fullPath; made.length >= first.length; made = dirname(made)) await syncPath(dirname(made));
  }

  async rename(from: string, to: string): Promise<void> {
    await rename(this.#fullPath(from), this.#fullPath(to));
  }

  async remove(path: string): Promise<void> {
    await rm(this.#fullPath(path), { recursive: true, force: true });
  }

  async syncDirectory(path: string): Promise<void> {
    await syncPath(this.#fullPath(path));
  }

  #fullPath(path: string): string {
    return resolve(this.root, path);
  }
}

/** Only on Linux does O_DSYNC flush the drive's cache. On macOS, Node.js's syncs do: they use F_FULLFSYNC. */
const WRITES_THROUGH = platform() === 'linux';

class HandleFile implements DiskFile {
  /** A second handle, opened with O_DSYNC: a synced write then takes one disk operation instead of two. */
  #through: FileHandle | null = null;

  constructor(
    private readonly fullPath: string,
    private readonly handle: FileHandle,
    public size: number,
  ) {}

  write(bytes: Uint8Array, at: number): Promise<void> {
    return this.#writeBy(this.handle, bytes, at);
  }

  writeSynced(bytes: Uint8Array, at: number): Promise<void> {
    if (!WRITES_THROUGH) return this.write(bytes, at).then(() => this.sync());
    if (this.#through !== null) return this.#writeBy(this.#through, bytes, at);
    const opened = open(this.fullPath, constants.O_WRONLY | constants.O_DSYNC);
    return opened.then((handle) => {
      this.#through = handle;
      return this.#writeBy(handle, bytes, at);
    });
  }

  #writeBy(handle: FileHandle, bytes: Uint8Array, at: number): Promise<void> {
    return new Promise((resolve, reject) =>
      write(handle.fd, bytes, 0, bytes.length, at, (error, written) => {
        if (error !== null) return reject(error);
        if (written < bytes.length) return resolve(this.#writeBy(handle, bytes.subarray(written), at + written));
        this.size = Math.max(this.size, at + written);
        resolve();
      }),
    );
  }

  /** Writes real zeros: a sparse file would cost each later sync a metadata update. */
  async allocate(size: number): Promise<void> {
    while (this.size < size) await this.write(ZEROS.subarray(0, Math.min(ZEROS.length, size - this.size)), this.size);
  }

  async truncate(size: number): Promise<void> {
    await this.handle.truncate(size);
    this.size = size;
  }

  async sync(): Promise<void> {
    await this.handle.datasync();
  }

  async isInPlace(): Promise<boolean> {
    const named = await stat(this.fullPath, { bigint: true }).catch((error) => absent(error, undefined));
    const opened = await this.handle.stat({ bigint: true });
    return named?.ino === opened.ino && named.dev === opened.dev;
  }

  async close(): Promise<void> {
    await this.#through?.close();
    await this.handle.close();
  }
}

export async function syncPath(fullPath: string): Promise<void> {
  const handle = await open(fullPath, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

function absent<T>(error: unknown, instead: T): T {
  if ((error as NodeJS.ErrnoException).code === 'ENOENT') return instead;
  throw error;
}
