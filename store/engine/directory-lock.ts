/**
 * Keeps a second process out of a data directory. Each process listens on its own Unix socket in the directory, and
 * only then looks for others. Of two that start together, at least one sees the other and backs off. The kernel closes
 * a socket however its process dies, so a stale one refuses connections even if the process id was reused. A suspended
 * process still accepts them.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, open, readdir, rm } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { platform } from 'node:os';
import { join } from 'node:path';
import { DirectoryError } from '../errors.js';

export interface DirectoryLock {
  /** Throws when another process, or another part of this one, holds the directory. */
  acquire(): Promise<void>;
  release(): Promise<void>;
}
export const DIRECTORY_LOCK = Symbol('DirectoryLock');

const PREFIX = 'lock.';
/** A socket's address holds 108 bytes on Linux, 104 elsewhere. */
const ADDRESS_MAX = 100;

/** The directory under a name that is short enough for a socket's address. */
interface Shortened {
  readonly path: string;
  close(): Promise<void>;
}

interface Held {
  readonly server: Server;
  readonly directory: Shortened;
}

/** A holder may drop its lock without releasing it, and the garbage collector would then close the directory. */
const heldLocks = new Set<SocketLock>();

export class SocketLock implements DirectoryLock {
  #held: Held | null = null;

  constructor(private readonly directory: string) {}

  async acquire(): Promise<void> {
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
    const directory = await shorten(this.directory);
    const own = `${PREFIX}${randomUUID()}`;
    try {
      this.#held = { server: await listen(join(directory.path, own)), directory };
      heldLocks.add(this);
    } catch (error) {
      await directory.close();
      throw new DirectoryError(`${this.directory}: cannot create the lock socket: ${String(error)}`, { cause: error });
    }
    // [safety] Only now, listening itself, does it look for others.
    for (const name of await readdir(this.directory)) {
      if (!name.startsWith(PREFIX) || name === own) continue;
      if (await answers(join(directory.path, name))) {
        await this.release();
        throw new DirectoryError(
          `${this.directory} is in use by another process; each running node needs its own data directory`,
        );
      }
      await rm(join(this.directory, name), { force: true });
    }
  }

  async release(): Promise<void> {
    const held = this.#held;
    this.#held = null;
    heldLocks.delete(this);
    if (held === null) return;
    // Closing removes the socket by its path, so the shortened directory has to last until then.
    await new Promise<void>((resolve) => held.server.close(() => resolve()));
    await held.directory.close();
  }
}

function listen(path: string): Promise<Server> {
  return new Promise((resolve, reject) => {
    const server = createServer((socket) => socket.destroy());
    server.once('error', reject);
    server.listen(path, () => resolve(server));
    server.unref();
  });
}

/** Whether a process holds the directory at this moment. */
export async function isInUse(path: string): Promise<boolean> {
  const names = (await readdir(path).catch(() => [])).filter((name) => name.startsWith(PREFIX));
  if (names.length === 0) return false;
  const directory = await shorten(path);
  try {
    const answered = await Promise.all(names.map((name) => answers(join(directory.path, name))));
    return answered.includes(true);
  } finally {
    await directory.close();
  }
}

/** Only a refused connection or a missing socket proves that the process is gone. */
function answers(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(path);
    const settle = (alive: boolean): void => {
      socket.destroy();
      resolve(alive);
    };
    socket.once('connect', () => settle(true));
    socket.once('error', (error: NodeJS.ErrnoException) =>
      settle(error.code !== 'ECONNREFUSED' && error.code !== 'ENOENT'),
    );
  });
}

async function shorten(directory: string): Promise<Shortened> {
  const name_length = PREFIX.length + 1 + randomUUID().length;
  if (Buffer.byteLength(directory) + name_length <= ADDRESS_MAX)
    return { path: directory, close: () => Promise.resolve() };
  if (platform() !== 'linux') {
    throw new DirectoryError(
      `the path of the data directory, ${directory}, is too long for its lock; ` +
        `at most ${ADDRESS_MAX - name_length} bytes`,
    );
  }
  const handle = await open(directory, 'r');
  return { path: `/proc/self/fd/${handle.fd}`, close: () => handle.close() };
}
