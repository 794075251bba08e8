/** One member's files in the directory of scheduled backups, which other members and clusters may share. */
import { access, constants, open, readdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { stepOf } from '../../common/auth/accounts.js';
import { hex16 } from '../../common/base/bytes.js';
import type { ClusterId } from '../../common/raft-types.js';
import { BadFileError, type Refuse } from '../bolt/format.js';
import { BoltReader } from '../bolt/reader.js';
import { FileDisk } from '../engine/file-disk.js';
import { readAuthStatus } from '../etcd-file/accounts.js';
import { nameInFile } from '../member-file-name.js';
import type { BackupDirectory, ScheduledBackup } from '../ports.js';

const NAME = /^(\d{4}-\d\d-\d\dT\d\d)(\d\d)(\d\dZ)-.+-r(\d{1,16})\.db$/;

export class FileBackupDirectory implements BackupDirectory {
  constructor(
    private readonly root: string,
    private readonly member: string,
  ) {}

  async prepare(cluster: ClusterId): Promise<string> {
    try {
      await new FileDisk(this.root).makeDirectory('.');
      await access(this.root, constants.W_OK);
    } catch (cause) {
      const { code, message } = cause as NodeJS.ErrnoException;
      const reason = code === 'EEXIST' ? 'it is a file' : message;
      throw new Error(`--backup-dir ${this.root} is not a writable directory: ${reason}`, { cause });
    }
    const path = this.#newPath(cluster);
    // A backup is written under its path with `.part` added.
    for (const unfinished of [path, `${path}.part`]) await rm(unfinished, { force: true });
    return path;
  }

  async list(cluster: ClusterId): Promise<readonly ScheduledBackup[]> {
    const entries = await readdir(this.root, { withFileTypes: true });
    return entries.flatMap((entry) => {
      const [, hour, minute, second, revision] = NAME.exec(entry.name) ?? [];
      const stamp_ms = Date.parse([hour, minute, second].join(':'));
      if (!entry.isFile() || !(stamp_ms >= 0)) return [];
      const backup = this.#backup(cluster, stamp_ms, Number(revision));
      // [safety] A file belongs to this member only if it has exactly the name that this member would give it.
      return backup.path === join(this.root, entry.name) ? [backup] : [];
    });
  }

  async publish(cluster: ClusterId, stamp_ms: number, revision: number): Promise<ScheduledBackup> {
    const backup = this.#backup(cluster, stamp_ms, revision);
    await rename(this.#newPath(cluster), backup.path);
    await new FileDisk(this.root).syncDirectory('.');
    return backup;
  }

  authStepOf({ path }: ScheduledBackup): Promise<number> {
    return readAuthStep(path);
  }

  async remove({ path }: ScheduledBackup): Promise<void> {
    await rm(path, { force: true });
  }

  #newPath(cluster: ClusterId): string {
    return join(this.root, `${hex16(cluster)}-${nameInFile(this.member)}.new`);
  }

  /** The name has no colons, which some network file systems refuse. */
  #backup(cluster: ClusterId, stamp_ms: number, revision: number): ScheduledBackup {
    const time = new Date(stamp_ms).toISOString().replace(/:|\.\d+/g, '');
    const name = `${time}-${hex16(cluster)}-${nameInFile(this.member)}-r${revision}.db`;
    return { path: join(this.root, name), stamp_ms, revision };
  }
}

/**
 * Interrupts the synchronous BoltReader when it needs a page that is not loaded. `readAuthStep` then loads the page
 * asynchronously and starts again, so that a hung directory blocks nothing. Only a few pages are needed.
 */
class NotLoaded extends Error {
  constructor(
    readonly at: number,
    readonly length: number,
  ) {
    super();
  }
}

async function readAuthStep(path: string): Promise<number> {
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
