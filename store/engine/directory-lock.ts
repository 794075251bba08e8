/**
 * Keeps a second process out of a data directory. Each process listens on its own Unix socket in the directory, and
 * only then looks for others. Of two that start together, at least one sees the other and backs off. The kernel closes
 * a socket however its process dies, so a stale one refuses connections even if the process id was reused. A suspended
 * process still accepts them.
 */
import { randomUUID } from 'node:crypto';
import { mkdir, mkdtemp, open, readdir, realpath, rm, symlink } from 'node:fs/promises';
import { connect, createServer, type Server } from 'node:net';
import { platform } from 'node:os';
import { join } from 'node:path';
import { DirectoryError } from '../errors.js';

export interface DirectoryLock {
  /** Throws when another process, or another part of this one, holds the directory. */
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
    await mkdir(this.directory, { recursive: true, mode: 0o700 });
    const own = newName();
    try {
      const server = await withShortPath(this.directory, (short) => listen(join(short, own)));
      this.#held = { server, name: own };
    } catch (error) {
      throw new DirectoryError(`${this.directory}: cannot create the lock socket: ${String(error)}`, { cause: error });
    }
    // [safety] Only now, listening itself, does it look for others.
    const others = (await readdir(this.directory)).filter((name) => name.startsWith(PREFIX) && name !== own);
    if (await anyAnswers(this.directory, others)) {
      await this.release();
      throw new DirectoryError(
        `${this.directory} is in use by another process; each running node needs its own data directory`,
      );
    }
    for (const name of others) await rm(join(this.directory, name), { force: true });
  }

  async release(): Promise<void> {
    const held = this.#held;
    this.#held = null;
    if (held === null) return;
    await new Promise<void>((resolve) => held.server.close(() => resolve()));
    // Closing removes the socket by the path that it was bound to, and a short path is gone by now.
    await rm(join(this.directory, held.name), { force: true });
  }
}

const newName = (): string => `${PREFIX}${randomUUID()}`;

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
  return anyAnswers(path, names);
}

async function anyAnswers(directory: string, names: readonly string[]): Promise<boolean> {
  if (names.length === 0) return false;
  const answered = await withShortPath(directory, (short) =>
    Promise.all(names.map((name) => answers(join(short, name)))),
  );
  return answered.includes(true);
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

/** Lends `use` a path to the directory that leaves space for a socket's name in an address. */
function withShortPath<T>(directory: string, use: (short: string) => Promise<T>): Promise<T> {
  if (Buffer.byteLength(join(directory, newName())) <= ADDRESS_MAX) return use(directory);
  return platform() === 'linux' ? throughDescriptor(directory, use) : throughLink(directory, use);
}

/** It writes nothing, so it also works in a container whose /tmp is read-only. */
async function throughDescriptor<T>(directory: string, use: (short: string) => Promise<T>): Promise<T> {
  const handle = await open(directory, 'r');
  return use(`/proc/self/fd/${handle.fd}`).finally(() => handle.close());
}

/** Not in TMPDIR, which is itself too long on macOS. The link's folder is private, so no other user can replace it. */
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
