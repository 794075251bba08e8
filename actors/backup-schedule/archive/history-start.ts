/**
 * Finds the revision at which a member's archive continues, by comparing the files in `--backup-dir` with the store. If
 * the files have changes that the cluster does not, its data has gone back to an earlier state. Those files belong to
 * an *abandoned* history: they are moved to a subdirectory, and a new archive begins.
 */
import { findDivergence } from '../../../store/archive/divergence.js';
import { stepOf } from '../../../common/auth/accounts.js';
import type { Archive } from '../../../store/archive/archive.js';
import { abandonedName } from '../../../store/archive/names.js';
import type { ArchiveEnds, FoundFile } from '../../../store/archive/types.js';
import { nameInFile } from '../../../store/member-file-name.js';
import type { ArchiveSetup } from './appender.js';

export class HistoryStart {
  /**
   * The last changes in the files. [safety] They are read only once, before the member catches up, so files that others
   * write later are never taken for an abandoned history.
   */
  #ends: ArchiveEnds | undefined;

  constructor(
    private readonly setup: ArchiveSetup,
    private readonly reader: Archive,
    /** Resolves when the flushed state has all that was acknowledged before the call. */
    private readonly catchUp: () => Promise<void>,
    /** Where a new history begins. */
    private readonly revision: number,
  ) {}

  /** The last revision that needs no archiving. Undefined while the member is behind the files and cannot catch up. */
  async find(): Promise<number | undefined> {
    const { cluster, member, disk, directory, ports } = this.setup;
    await disk.makeDirectory(directory);
    this.#ends ??= await this.reader.ends(cluster);
    const { members, backups, files, auth_step } = this.#ends;
    const backedUp = backups.at(-1)?.revision;
    const ends = [...members.values(), { revision: backedUp ?? 0 }];
    const lacksRevisions = ends.some(({ revision }) => revision > ports.kv.status.revision);
    const lacksAuthChanges = (): boolean => auth_step > stepOf(ports.kv.auth);
    if (lacksRevisions || lacksAuthChanges()) {
      try {
        await this.catchUp();
      } catch {
        return undefined;
      }
    }
    // The member has caught up, so anything that only the files have belongs to another history.
    let divergence = lacksAuthChanges() ? "the cluster's users and roles reverted to an earlier state" : null;
    for (const end of ends) divergence ??= await findDivergence(ports.kv, end);
    if (divergence === null) {
      // A member without files begins at the newest backup, so that a restore can go on from there.
      return members.get(nameInFile(member))?.revision ?? Math.min(backedUp ?? Infinity, this.revision);
    }
    const abandoned = await this.#moveAside([...files, ...backups]);
    ports.logger.warn('starting a new archive: the existing files belong to an abandoned history', {
      reason: divergence,
      abandoned,
    });
    return this.revision;
  }

  /** Members that share the directory may do this at the same time, and choose the same name. */
  async #moveAside(files: readonly FoundFile[]): Promise<string> {
    const { cluster, disk, directory } = this.setup;
    // [safety] The newest files show the divergence, so they must be the last that a crash leaves behind.
    const oldestFirst = [...files].sort((a, b) => a.stamp_ms - b.stamp_ms);
    const target = `${directory}/${abandonedName(cluster, oldestFirst.at(-1)?.stamp_ms ?? 0)}`;
    await disk.makeDirectory(target);
    for (const { path, name } of oldestFirst) {
      await disk.rename(path, `${target}/${name}`).catch((error: unknown) => {
        if ((error as { code?: string }).code !== 'ENOENT') throw error;
      });
    }
    await disk.syncDirectory(target);
    await disk.syncDirectory(directory);
    return target;
  }
}
