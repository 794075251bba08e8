/** Writes the folder of `quorate init`: all of its files, or none. */
import { chmodSync, existsSync, mkdirSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ConfigError } from '../../server/config/config.js';
import { errorText } from '../../server/process/error-text.js';
import { isVolumeEntry } from '../../store/directory-entries.js';
import { replaceFileAt, syncPath } from '../../store/engine/file-disk.js';

export interface File {
  /** Within the folder. */
  readonly path: string;
  readonly content: string | Uint8Array;
  /** It holds no secret, and another user may have to read it. */
  readonly isPublic?: boolean;
}

export async function writeFolder(folder: string, files: readonly File[]): Promise<void> {
  const created: string[] = [];
  try {
    if (isTaken(folder)) {
      throw new ConfigError(`${folder} already exists, and may hold the secrets of a cluster: choose a new folder`);
    }
    for (const { path, content, isPublic } of files) {
      const file = join(folder, path);
      const directory = mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
      if (directory !== undefined) created.push(directory);
      // Fails if another `quorate init` writes to this folder too.
      writeFileSync(file, '', { flag: 'wx', mode: 0o600 });
      created.push(file);
      await replaceFileAt(file, content);
      if (!isPublic) continue;
      // Unlike the mode of a new file, this does not depend on the umask.
      chmodSync(file, 0o644);
      await syncPath(file);
    }
  } catch (error) {
    for (const path of created) rmSync(path, { recursive: true, force: true });
    throw error instanceof ConfigError ? error : new ConfigError(`cannot write ${folder}: ${errorText(error)}`);
  }
}

const isTaken = (folder: string): boolean =>
  existsSync(folder) && (!statSync(folder).isDirectory() || readdirSync(folder).some((name) => !isVolumeEntry(name)));
