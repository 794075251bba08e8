/** Tells Quorate's files in a directory from those that a file system or its host puts on a volume. */
import type { Disk } from './engine/ports.js';

const VOLUME_ENTRIES = [
  /^(lost\+found|a?quota\.(user|group)|\.fuse_hidden.*|\.nfs.*|\.(git)?keep)$/,
  // File servers.
  /^([.~#@]snapshots?|\.snap|\.zfs|\.ckpt.*|\.etc|\.glusterfs|@eaDir|[#@]recycle|@Recently-Snapshot)$/i,
  // Desktops.
  /^\.(Trash.*|DS_Store|_.*|fseventsd|Spotlight-V100|TemporaryItems|DocumentRevisions-V100|VolumeIcon\.icns)$/i,
  /^(System Volume Information|\$RECYCLE\.BIN|Thumbs\.db|desktop\.ini)$/i,
];

export const isVolumeEntry = (name: string): boolean => VOLUME_ENTRIES.some((pattern) => pattern.test(name));

/** For a directory that must be empty. No file of Quorate is hidden, so none of these can be overwritten. */
export const isContent = (name: string): boolean => !name.startsWith('.') && !isVolumeEntry(name);

/** In log/ and store/, which may be mount points. Segments and state directories are numbered. */
const isDataEntry = (name: string): boolean => /^\d|^damage\.json$/.test(name);

export const dataEntries = async (disk: Disk, part: 'log' | 'store'): Promise<readonly string[]> =>
  (await disk.list(part)).filter(isDataEntry);
