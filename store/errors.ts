/** The store's errors that stop a node, or keep it from starting. */

/** Data on disk is not what was written there: the node must not start, and must not be restarted (exit code 4). */
export class DamagedError extends Error {
  override readonly name = 'DamagedError';
}
/** Only the replicated state is damaged. Log and identity are intact, so it can be rebuilt or fetched from a peer. */
export class DamagedStateError extends DamagedError {}
/** The state is intact as far as it goes, but ends too early: its last writes, or all of its files, are missing. */
export class IncompleteStateError extends DamagedStateError {}
/** The data directory is intact, but belongs to another process, another node or a newer build (exit code 2). */
export class DirectoryError extends Error {
  override readonly name = 'DirectoryError';
}
/** The disk is full or a sync failed, so no more data can be stored (exit code 3). */
export class DiskError extends Error {
  override readonly name = 'DiskError';
}

/** A file of a closed state cannot be read. The fault may be temporary, or the file may have a bad sector. */
export class UnreadableStateError extends DiskError {}

/** RocksDB has failed in the background. Nothing is lost, and it may work again once it is reopened. */
export class BackgroundError extends DiskError {}

/** If the stores take longer than this to close, the disk counts as stuck. */
export const CLOSE_MS_MAX = 20_000;

/** A disk operation did not return, and was abandoned. */
export class StuckDiskError extends DiskError {
  constructor() {
    super(`the disk is stuck or very slow: the store did not close within ${CLOSE_MS_MAX / 1000} s`);
  }
}

/** Linux reports a corrupt file system as EUCLEAN, for which Node.js has only the number. */
const DISK_CODES = ['EIO', 'EROFS', 'ENOSPC', 'EDQUOT', 'ESTALE', 'EUCLEAN', 'Unknown system error -117'];

/** Whether a system call has failed because of the disk, and not for another reason. */
export const isDiskFault = (error: unknown): error is NodeJS.ErrnoException =>
  error instanceof Error && 'code' in error && DISK_CODES.includes(String(error.code));

/** Whether a system call has failed because the disk, or the user's share of it, is full. */
export const isDiskFull = (error: unknown): boolean =>
  error instanceof Error && 'code' in error && (error.code === 'ENOSPC' || error.code === 'EDQUOT');

/** The member that owns the data directory was removed from its cluster. */
export class RemovedError extends Error {
  override readonly name = 'RemovedError';
  constructor() {
    super(
      'this member was removed from its cluster, so its data directory cannot be reused: to join as a new member, ' +
        'start the node with --join on an empty directory',
    );
  }
}
