/**
 * Restores into an empty data directory, or leaves it empty. [safety] The file RESTORING is durable before anything
 * else, and becomes identity.json by a rename after everything else. A node refuses a directory that has it, and the
 * next restore starts over.
 */
import { foundedAt } from '../../common/lineage.js';
import type { Epoch, MemberId } from '../../common/raft-types.js';
import { formatIdentity, PATH, REPLICA_PATH, RESTORING } from '../identity-format.js';
import { emptyContent } from '../log/log-state.js';
import { isContent } from '../directory-entries.js';
import { DirectoryError, DiskError, isDiskFault, isDiskFull } from '../errors.js';
import { ignoreMissing } from '../engine/ignore-missing.js';
import { replaceFile, temporaryName } from '../engine/replace-file.js';
import type { Disk, Engine, EngineFactory } from '../engine/ports.js';
import type { Imported } from './import-state.js';

export interface RestoreTarget {
  readonly disk: Disk;
  readonly engines: EngineFactory;
  readonly name: string;
  readonly cluster_name: string;
  readonly members: readonly string[];
}

const STORE = 'store';
const { stateDirectory } = emptyContent();

/** `nats` has the files of a node's own NATS server, and `last-run.json` is for `doctor`. None of these has data. */
const LEFTOVERS = ['nats', 'last-run.json', RESTORING, ...[RESTORING, PATH, REPLICA_PATH].map(temporaryName)];

const contentOf = async (disk: Disk, directory: string): Promise<readonly string[]> =>
  (await disk.list(directory)).filter(isContent);

/** Throws unless the directory is empty, or holds only what an interrupted restore left. */
export async function requireEmpty(disk: Disk): Promise<void> {
  const names = await contentOf(disk, '.');
  const ignored = [...LEFTOVERS, ...(names.includes(RESTORING) ? [STORE] : [])];
  // Empty log/ and store/ directories are allowed, because they may be mount points.
  for (const part of ['log', STORE].filter((name) => names.includes(name))) {
    if ((await contentOf(disk, part)).length === 0) ignored.push(part);
  }
  const others = names.filter((name) => !ignored.includes(name) && !/^lock\.[0-9a-f-]{36}$/.test(name));
  if (others.length === 0) return;
  const shown = others.slice(0, 3).join(', ') + (others.length > 3 ? ', …' : '');
  throw new DirectoryError(`it is not empty (${shown}): move it away, or give a new directory`);
}

/** The caller holds the directory's lock. `fill` writes the state. */
export async function restoreDirectory<T extends Imported>(
  target: RestoreTarget,
  fill: (engine: Engine) => Promise<T>,
): Promise<T> {
  const { disk, engines } = target;
  await requireEmpty(disk);
  const hadStore = (await disk.list('.')).includes(STORE);
  try {
    await replaceFile(disk, RESTORING, '');
    await disk.makeDirectory(STORE);
    await removeState(target);
    const imported = await fillAndClose(await engines.open(stateDirectory), fill);
    await disk.syncDirectory(STORE);
    await replaceFile(disk, RESTORING, identityText(target, imported));
    await disk.rename(RESTORING, PATH);
    await disk.syncDirectory('.');
    return imported;
  } catch (error) {
    // If this fails too, the marker stays, and keeps nodes out.
    await undo(target, hadStore).catch(() => undefined);
    // The directory was writable when it was locked, so EROFS is a fault too.
    throw isDiskFault(error) && !isDiskFull(error) ? new DiskError(error.message, { cause: error }) : error;
  }
}

async function fillAndClose<T>(engine: Engine, fill: (engine: Engine) => Promise<T>): Promise<T> {
  const filled = await fill(engine).catch(async (error: unknown) => {
    await engine.close().catch(() => undefined);
    throw error;
  });
  await engine.close();
  return filled;
}

/** The member id is generated at the first start, so that copies of the directory form different clusters. */
const identityText = (
  { name, cluster_name, members }: RestoreTarget,
  { digest, revision, clock_above, keys }: Imported,
): string =>
  formatIdentity({
    member_id: 0n as MemberId,
    name,
    cluster_name,
    epoch: 0 as Epoch,
    cluster: null,
    lineage: foundedAt(0),
    next: null,
    restored: { digest, revision, ...(clock_above !== undefined && { clock_above }), keys, members },
  });

/** Leaves store/ itself, which may be a mount point or a link to another disk. */
async function removeState({ disk, engines }: RestoreTarget): Promise<void> {
  for (const name of await contentOf(disk, STORE)) await disk.remove(`${STORE}/${name}`);
  await engines.destroy(stateDirectory);
  await disk.syncDirectory(STORE).catch(ignoreMissing);
}

async function undo(target: RestoreTarget, hadStore: boolean): Promise<void> {
  const { disk } = target;
  if ((await disk.list('.')).includes(PATH)) {
    await disk.rename(PATH, RESTORING);
    await disk.syncDirectory('.');
  }
  await removeState(target);
  if (!hadStore) await disk.remove(STORE);
  await disk.remove(temporaryName(RESTORING));
  await disk.remove(RESTORING);
}
