/** A real file system on a loop device, which can lose power. What has reached the device counts as written. */
import { execFile, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { until } from '../../support/until.js';

const PAGE = 4096;

const ext4 = { mkfs: 'mkfs.ext4', flags: ['-q', '-E', 'lazy_itable_init=0,lazy_journal_init=0'] };
const fileSystems = {
  ext4: { ...ext4, options: 'loop' },
  writeback: { ...ext4, options: 'loop,data=writeback' },
  xfs: { mkfs: 'mkfs.xfs', flags: ['-q'], options: 'loop,nouuid' },
  btrfs: { mkfs: 'mkfs.btrfs', flags: ['-q'], options: 'loop' },
};
export type FileSystem = keyof typeof fileSystems;
export const fileSystemNames = Object.keys(fileSystems) as FileSystem[];

/**
 * What survives a cut. `plain`: only what has reached the device. `journal`: another program has just synced a file of
 * its own, so names and sizes may be ahead of the data. `torn`: as `journal`, and some of the unsynced pages too.
 */
export const cutKinds = ['plain', 'journal', 'torn'] as const;
export type CutKind = (typeof cutKinds)[number];

export async function run(program: string, ...words: string[]): Promise<string> {
  const { stdout } = await promisify(execFile)(program, words);
  return stdout.trim();
}

/** Why this machine cannot mount the file system, if it cannot. */
export function obstacleTo(fileSystem: FileSystem): string | undefined {
  const { mkfs } = fileSystems[fileSystem];
  if (spawnSync('unshare', ['--mount', 'true']).status !== 0) return 'no loop devices: mounting is not permitted';
  if (spawnSync('losetup', ['--find']).status !== 0) return 'no loop devices';
  if (spawnSync(mkfs, ['-V']).error !== undefined) return `no program for the file system: ${mkfs}`;
  return undefined;
}

export class LoopDisk {
  readonly #image: string;
  #mounted_ms = 0;

  private constructor(
    private readonly path: string,
    private readonly fileSystem: FileSystem,
  ) {
    this.#image = `${path}.img`;
  }

  /** Mounts a new file system on the directory `path`. */
  static async create(path: string, fileSystem: FileSystem, size = '1G'): Promise<LoopDisk> {
    const disk = new LoopDisk(path, fileSystem);
    const { mkfs, flags } = fileSystems[fileSystem];
    await run('truncate', '--size', size, disk.#image);
    await run(mkfs, ...flags, disk.#image);
    await disk.#mount();
    return disk;
  }

  /** Replaces the image with a copy that was taken without a sync. All writers must have ended. */
  async cut(kind: CutKind, keepsPage: () => boolean): Promise<void> {
    if (kind !== 'plain') fs.writeFileSync(join(this.path, `other-${Date.now()}`), 'x', { flush: true });
    await this.#copyImage();
    const cached = kind === 'torn' ? this.#changedFiles() : [];
    await this.remove();
    fs.renameSync(`${this.#image}.copy`, this.#image);
    await this.#mount();
    for (const { file, inode, bytes } of cached) {
      if (fs.statSync(file, { throwIfNoEntry: false })?.ino === inode) writeSomePages(file, bytes, keepsPage);
    }
  }

  async remove(): Promise<void> {
    // The children of a killed program may still have files open.
    await until(`${this.path} is unmounted`, () => spawnSync('umount', [this.path]).status === 0, { every_ms: 100 });
    fs.rmSync(this.#image);
  }

  async #mount(): Promise<void> {
    // The times of files come from a coarser clock.
    this.#mounted_ms = Date.now() - 100;
    await run('mount', '-o', fileSystems[this.fileSystem].options, this.#image, this.path);
  }

  /** Copies again if the kernel has written to the device meanwhile. */
  async #copyImage(): Promise<void> {
    const device = basename(await run('findmnt', '--noheadings', '--output=SOURCE', this.path));
    for (;;) {
      const before = writesTo(device);
      await run('cp', '--sparse=always', this.#image, `${this.#image}.copy`);
      if (before !== null && before === writesTo(device)) return;
    }
  }

  #changedFiles(): { file: string; inode: number; bytes: Buffer }[] {
    return fs.readdirSync(this.path, { recursive: true, encoding: 'utf8' }).flatMap((name) => {
      const file = join(this.path, name);
      const stats = fs.lstatSync(file);
      const isChanged = stats.isFile() && stats.mtimeMs >= this.#mounted_ms;
      return isChanged ? [{ file, inode: stats.ino, bytes: fs.readFileSync(file) }] : [];
    });
  }
}

/** The device's counters of writes and discards. Null while a request is under way. */
function writesTo(device: string): string | null {
  const fields = fs.readFileSync(`/sys/block/${device}/stat`, 'utf8').trim().split(/ +/);
  return fields[8] === '0' ? [fields[4], fields[6], fields[11]].join() : null;
}

function writeSomePages(file: string, cached: Buffer, keepsPage: () => boolean): void {
  const durable = fs.readFileSync(file);
  const descriptor = fs.openSync(file, 'r+');
  for (let at = 0; at < cached.length; at += PAGE) {
    const page = cached.subarray(at, at + PAGE);
    const isUnsynced = !page.equals(durable.subarray(at, at + PAGE));
    if (isUnsynced && keepsPage()) fs.writeSync(descriptor, page, 0, page.length, at);
  }
  fs.fsyncSync(descriptor);
  fs.closeSync(descriptor);
}
