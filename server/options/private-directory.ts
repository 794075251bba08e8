/** Keeps the other users of the machine out of a data directory, which holds values and password hashes. */
import { chmodSync, existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { isVolumeEntry } from '../../store/directory-entries.js';
import { PATH } from '../../store/identity-format.js';
import { errorText } from '../errors/error-text.js';
import { quoted } from '../config/spellings.js';

// Bits of a file's mode.
const OTHERS = 0o007;
const GROUP = 0o070;
const STICKY = 0o1000;
const SETGID = 0o2000;

/** What a node, a replica and `quorate up` make in a data directory. */
const OWN_FOLDERS = ['store', 'log', 'logs', 'nats', 'fixtures', 'draft', 'up'];

/** Makes the directory private. If it must stay open, this makes the store in it private, and warns. */
export function makePrivate(directory: string, warn: (text: string) => void): void {
  const obstacle = closeToOthers(directory, isShared);
  if (obstacle === null) return;
  // Earlier versions left the store's folder open to other users, unlike the log's.
  if (existsSync(join(directory, PATH))) closeToOthers(join(directory, 'store'));
  warn(
    `the data directory is open to other users of this machine; Quorate did not restrict it because ${obstacle}. ` +
      `Unless they need access, run chmod o-rwx ${quoted(directory)}`,
  );
}

const isShared = (directory: string): boolean =>
  readdirSync(directory, { withFileTypes: true })
    .filter((entry) => entry.isDirectory() && !OWN_FOLDERS.includes(entry.name) && !isVolumeEntry(entry.name))
    .some(({ name }) => !existsSync(join(directory, name, PATH)));

/** Makes a directory or a file private. Returns why it stays open, or null. */
export function closeToOthers(path: string, hasOtherUses?: (path: string) => boolean): string | null {
  try {
    const { mode, uid, gid } = statSync(path);
    if ((mode & OTHERS) === 0) return null;
    if (uid !== process.geteuid?.()) return 'it belongs to another user';
    if ((mode & STICKY) !== 0 || hasOtherUses?.(path)) return 'other programs may use it';
    // Such a group was set on purpose, as Kubernetes does for fsGroup.
    const keepsGroup = (mode & SETGID) !== 0 || gid !== process.getegid?.();
    chmodSync(path, mode & 0o7777 & ~(keepsGroup ? OTHERS : OTHERS | GROUP));
    return (statSync(path).mode & OTHERS) === 0 ? null : 'its file system ignores permissions';
  } catch (error) {
    return `chmod failed (${errorText(error)})`;
  }
}
