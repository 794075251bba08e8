/**
 * Makes the opening of a database reversible.
 *
 * When RocksDB opens a database, it moves the write-ahead log into a data file, and deletes the files that it no longer
 * needs. It does that even if it could not read them. But it never changes an existing file. So hard links in a second
 * directory, `<directory>.kept`, preserve the database as it was, and cost no space.
 *
 * [safety] While that directory exists, it is the database, and the other one is a trial. It appears and disappears by
 * a synced rename. So after a failure or a crash, the trial is discarded.
 */
import { copyFile, link, mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { syncPath } from '../file-disk.js';
import { ignoreMissing } from '../ignore-missing.js';

export const KEPT = '.kept';
/** A directory with this ending is incomplete, and nothing reads it. */
const GONE = '.gone';

export async function keepFiles(path: string): Promise<void> {
  const unfinished = path + GONE;
  await linkFiles(path, unfinished);
  await rename(unfinished, path + KEPT);
  await syncPath(dirname(path));
}

/** Accepts the trial as the database, and drops the kept files. */
export async function releaseFiles(path: string): Promise<void> {
  await rename(path + KEPT, path + GONE);
  await syncPath(dirname(path));
  // If this removal fails, the next start tries again.
  await removeAll(path + GONE).catch(() => undefined);
}

/** Discards the trial, if there is one, and restores the kept files. */
export async function putBackFiles(path: string): Promise<void> {
  if ((await stat(path + KEPT).catch(ignoreMissing)) === undefined) return;
  // The kept directory's name must be durable before the trial is removed.
  await syncPath(dirname(path));
  await removeAll(path);
  await rename(path + KEPT, path);
  await syncPath(dirname(path));
}

/** Each directory is renamed first, so that a crash leaves no partial database under its name. */
export async function removeDatabase(path: string): Promise<void> {
  for (const each of [path + KEPT, path]) {
    await removeAll(path + GONE);
    // An overlay file system cannot rename a directory of a lower layer.
    await rename(each, path + GONE).catch((error: NodeJS.ErrnoException) =>
      error.code === 'EXDEV' ? removeAll(each) : ignoreMissing(error),
    );
  }
  await removeAll(path + GONE);
}

/** Makes `to` a durable directory with the files of `from`, or with those whose names match. */
export async function linkFiles(from: string, to: string, names = /./): Promise<void> {
  await removeAll(to);
  await mkdir(to, { mode: 0o700 });
  for (const entry of await readdir(from, { withFileTypes: true })) {
    if (!names.test(entry.name)) continue;
    const place = entry.isDirectory() ? linkFiles : linkOrCopy;
    await place(join(from, entry.name), join(to, entry.name));
  }
  await syncPath(to);
}

/** Some file systems have no hard links, and Linux refuses one to another user's file. */
const NO_LINK = ['EPERM', 'ENOTSUP', 'ENOSYS', 'EXDEV'];

async function linkOrCopy(from: string, to: string): Promise<void> {
  try {
    await link(from, to);
  } catch (error) {
    if (!NO_LINK.includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
    await copyFile(from, to);
    await syncPath(to);
  }
}

const removeAll = (path: string): Promise<void> => rm(path, { recursive: true, force: true });
