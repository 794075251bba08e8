/**
 * Keeps a second process out of a data directory. Each process listens on its own Unix socket in the directory, and
 * only then looks for others. Of two that start together, at least one sees the other and backs off. The kernel closes
 * a socket however its process dies, so a stale one refuses connections even if the process id was reused. A suspended
 * process still accepts them.
 */
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { chmod, mkdtemp, open, readdir, realpath, rm, symlink } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { platform } from 'node:os';
import { join } from 'node:path';
import { DirectoryError, DiskError, isDiskFault } from '../errors.js';
import { makeDirectories } from './file-disk.js';

export interface DirectoryLock {
  /** Throws when another process, or another part of this process, holds the directory. */
  acquire(): Promise<void>;
  release(): Promise<void>;
}

const PREFIX = 'lock.';
/** A socket's address holds 108 bytes on Linux, 104 elsewhere. */
const ADDRESS_MAX = 100;

interface Held {
  readonly server: Server;
  readonly name: string;
}

export class SocketLock implements DirectoryLock {
  #held: Held | null = null;

  constructor(private readonly directory: string) {}

  async acquire(): Promise<void> {
    await makeDirectories(this.directory);
    const own = newName();
    try {
      const server = await withShortPath(this.directory, (short) => listen(join(short, own)));
      this.#held = { server, name: own };
    } catch (error) {
      const text = `${this.directory}: cannot create the lock socket: ${String(error)}`;
      const hasFailed = isDiskFault(error) && error.code !== 'EROFS';
      throw new (hasFailed ? DiskError : DirectoryError)(text, { cause: error });
    }
    // Lets the directory's usual user test a stale lock left by root. Some file systems do not allow this.
    await chmod(join(this.directory, own), 0o666).catch(() => undefined);
    try {
      // [safety] Look for other processes only after this process is listening.
      await this.#removeOthers(own);
    } catch (error) {
      await this.release().catch(() => undefined);
      throw error;
    }
  }

  async #removeOthers(own: string): Promise<void> {
    const { directory } = this;
    const others = (await readdir(directory)).filter((name) => name.startsWith(PREFIX) && name !== own);
    const isHeld = await anyAnswers(directory, others).catch((error: unknown) => {
      const text = `cannot tell whether ${directory} is in use: ${String(error)}`;
      throw new DirectoryError(text, { cause: error });
    });
    if (isHeld) {
      throw new DirectoryError(
        `${directory} is in use by another process; each running node needs its own data directory`,
      );
    }
    for (const name of others) await rm(join(directory, name), { force: true });
  }

  async release(): Promise<void> {
    const held = this.#held;
    this.#held = null;
    if (held === null) return;
    await new Promise<void>((resolve) => held.server.close(() => resolve()));
    // Closing unlinks the path that the socket was bound to, but that may be a short alias that no longer exists.
    await rm(join(this.directory, held.name), { force: true });
  }
}

const newName = (): string => `${PREFIX}${randomUUID()}`;

function listen(path: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    // This handler also swallows the errors of later accepts.
    server.on('error', reject);
    server.listen(path, () => resolve(server));
    server.unref();
  });
}

/** Whether a process holds the directory at this moment. True if that cannot be determined. */
export async function isInUse(path: string): Promise<boolean> {
  const names = (await readdir(path).catch(() => [])).filter((name) => name.startsWith(PREFIX));
  return anyAnswers(path, names).catch(() => true);
}

async function anyAnswers(directory: string, names: readonly string[]): Promise<boolean> {
  if (names.length === 0) return false;
  const answered = await withShortPath(directory, (short) =>
    Promise.all(names.map((name) => answers(join(short, name)))),
  );
  return answered.includes(true);
}

/** Only a refused connection or a missing socket proves that the process is gone. Throws if that is unclear. */
async function answers(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === 'ECONNREFUSED' || code === 'ENOENT') return false;
    // The holder's queue of connections is full, or it was listening a moment ago.
    if (code === 'EAGAIN' || code === 'ECONNRESET') return true;
    throw error;
  } finally {
    socket.destroy();
  }
}

/** Calls `use` with a path to the directory that is short enough to form a socket address. */
function withShortPath<T>(directory: string, use: (short: string) => Promise<T>): Promise<T> {
  if (Buffer.byteLength(join(directory, newName())) <= ADDRESS_MAX) return use(directory);
  return platform() === 'linux' ? throughDescriptor(directory, use) : throughLink(directory, use);
}

/** Uses /proc and writes nothing, so it also works in a container whose /tmp is read-only. */
async function throughDescriptor<T>(directory: string, use: (short: string) => Promise<T>): Promise<T> {
  const handle = await open(directory, 'r');
  return use(`/proc/self/fd/${handle.fd}`).finally(() => handle.close());
}

/** Uses a link in /tmp, since TMPDIR is too long on macOS. Its folder is private, so no other user can replace it. */
async function throughLink<T>(directory: string, use: (short: string) => Promise<T>): Promise<T> {
  const folder = await mkdtemp('/tmp/quorate-link-');
  try {
    const link = join(folder, 'directory');
    await symlink(await realpath(directory), link);
    return await use(link);
  } finally {
    // This removes the link without following it.
    await rm(folder, { recursive: true, force: true });
  }
}
