/** File systems in memory whose size a test chooses. Only root can mount them, and not in every container. */
import { spawnSync } from 'node:child_process';
import { statfsSync } from 'node:fs';

/** False if it is not permitted. */
export const mount = (directory: string, options: string): boolean =>
  spawnSync('mount', ['-t', 'tmpfs', '-o', options, 'tmpfs', directory]).status === 0;

export function unmount(directory: string): void {
  spawnSync('umount', ['-l', directory]);
}

/** Shrinks a mounted file system to what it holds. False if it has grown meanwhile. */
export function shrinkToFull(directory: string): boolean {
  const { blocks, bfree, bsize } = statfsSync(directory);
  return mount(directory, `remount,size=${(blocks - bfree + 1) * bsize}`);
}
