/** The disk work of the backup schedule: finds this member's newest backup, writes another, and removes old ones. */
import { expiredBackups } from '../../machines/backup/retention.js';
import type { Newest } from '../../machines/backup/schedule.js';
import { FIRST_STEP } from '../../common/auth/accounts.js';
import type { ClusterId } from '../../common/raft-types.js';
import type { BackupDirectory, ScheduledBackup } from '../../store/ports.js';
import type { Archiver } from './archive/archiver.js';
import type { NodePorts } from '../shared/ports.js';

export interface ScheduleFiles {
  readonly ports: Pick<NodePorts, 'clock' | 'logger' | 'vitals'>;
  readonly cluster: ClusterId;
  readonly directory: BackupDirectory;
  readonly keep: number;
  readonly archiver?: Pick<Archiver, 'needsBackup' | 'noteBackup' | 'window' | 'damagedBackups'> | undefined;
  readonly isCorrupt: () => boolean;
  /** The current step of the users and roles (common/auth/accounts.ts). */
  readonly authStep: () => number;
  /** Writes a whole, synced backup to that path, or leaves nothing there. */
  readonly write: (path: string) => Promise<Readonly<Record<'revision' | 'size_bytes' | 'taken_ms', number>>>;
}

/** One of this member's files. */
export interface OwnBackup extends Newest {
  readonly path: string;
  /** It has the users and roles of this step, or of a later one. */
  readonly auth_step: number;
}

/** The only place where the wall clock decides an age. A file dated in the future is ignored. */
export async function findNewest({ ports: { clock }, cluster, directory }: ScheduleFiles): Promise<OwnBackup | null> {
  await directory.prepare(cluster);
  const backups = await directory.list(cluster);
  const wall_ms = clock.wall_ms();
  const [newest] = backups.filter(({ stamp_ms }) => stamp_ms <= wall_ms).sort((a, b) => b.stamp_ms - a.stamp_ms);
  if (newest === undefined) return null;
  const { path, stamp_ms } = newest;
  const begun_ms = clock.now_ms() - (wall_ms - stamp_ms);
  // A file that cannot be read restores no users.
  const auth_step = await directory.authStepOf(newest).catch(() => FIRST_STEP);
  return { path, stamp_ms, begun_ms, auth_step };
}

/** `extra` is the path of a backup that was written only for a change of users. The new backup replaces it. */
export async function writeScheduled(files: ScheduleFiles, extra?: string): Promise<OwnBackup> {
  const { cluster, directory } = files;
  const { clock, logger, vitals } = files.ports;
  // [safety] Backups of a state that may be corrupt would displace the good ones.
  if (files.isCorrupt()) throw new Error('the CORRUPT alarm is active, so the earlier backups are kept');
  const newest = { begun_ms: clock.now_ms(), stamp_ms: Math.floor(clock.wall_ms()), auth_step: files.authStep() };
  const path = await directory.prepare(cluster);
  // Also beforehand, so that lowering --backup-keep frees a full disk.
  await removeExpired(files, null);
  const { revision, size_bytes: bytes, taken_ms } = await files.write(path);
  // [safety] A restore to a time trusts the file's name, and the copy may have waited long for its turn.
  const backup = await directory.publish(cluster, Math.floor(taken_ms), revision);
  files.archiver?.noteBackup(revision);
  const took_ms = Math.round(clock.now_ms() - newest.begun_ms);
  await removeExpired(files, backup, extra);
  vitals.counts.backups_written++;
  vitals.counts.last_backup = { bytes, took_ms };
  logger.info('scheduled backup written', { file: backup.path, revision, bytes, took_ms });
  return { ...newest, path: backup.path };
}

/** A file that cannot be removed does not keep new ones from being written. */
async function removeExpired(files: ScheduleFiles, written: ScheduledBackup | null, extra?: string): Promise<void> {
  const { cluster, directory, keep } = files;
  const { window, damagedBackups = [] } = files.archiver ?? {};
  const listed = await directory.list(cluster);
  const isIntact = ({ path }: ScheduledBackup): boolean => !damagedBackups.includes(path);
  // [safety] Frequent changes of users do not displace the regular backups.
  const replaced = expiredBackups(listed.filter(isIntact), 1, window).filter(({ path }) => path === extra);
  const all = listed.filter((backup) => !replaced.includes(backup));
  const intact = all.filter(isIntact);
  // [safety] A damaged backup displaces no intact one.
  const expiredIntact = expiredBackups(intact, keep, window);
  const expiredDamaged = expiredBackups(all, keep, window).filter((backup) => !intact.includes(backup));
  for (const backup of [...replaced, ...expiredDamaged, ...expiredIntact]) {
    if (backup.path === written?.path) continue;
    try {
      await directory.remove(backup);
      files.ports.logger.info('old backup removed', { file: backup.path });
    } catch (error) {
      files.ports.logger.warn('failed to remove an old backup', { file: backup.path, error });
    }
  }
}
