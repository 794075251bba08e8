/**
 * Turns an empty data directory into a restored one, or leaves it empty.
 * [safety] The file RESTORING is durable before anything else, and becomes identity.json by a rename after everything
 * else. A node refuses a directory that has it, and the next restore starts over.
 */
import { fromText } from '../../common/base/bytes.js';
import { foundedAt } from '../../common/lineage.js';
import type { Epoch, MemberId } from '../../common/raft-types.js';
import { formatIdentity, PATH, RESTORING } from '../identity-format.js';
import { emptyContent } from '../log/log-state.js';
import { DirectoryError } from '../errors.js';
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

/** Throws unless the directory is empty, or holds only what an interrupted restore left. */
export async function requireEmpty(disk: Disk): Promise<void> {
  const names = await disk.list('.');
  // `nats` has the files of a node's own NATS server, and `last-run.json` is for `doctor`. Neither has data.
  const ignored = ['lost+found', 'nats', 'last-run.json', ...(names.includes(RESTORING) ? [RESTORING, STORE] : [])];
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
  try {
    await writeMarker(disk, '');
    await removeState(target);
    await disk.makeDirectory(STORE);
    const imported = await fillAndClose(await engines.open(stateDirectory), fill);
    await disk.syncDirectory(STORE);
    await writeMarker(disk, identityText(target, imported));
    await disk.rename(RESTORING, PATH);
    await disk.syncDirectory('.');
    return imported;
  } catch (error) {
    // If this fails too, the marker stays, and keeps nodes out.
    await undo(target).catch(() => undefined);
    throw error;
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

/** The member id is drawn at the first start, so that copies of the directory found different clusters. */
const identityText = ({ name, cluster_name, members }: RestoreTarget, { digest, revision, keys }: Imported): string =>
  formatIdentity({
    member_id: 0n as MemberId,
    name,
    cluster_name,
    epoch: 0 as Epoch,
    cluster: null,
    lineage: foundedAt(0),
    next: null,
    restored: { digest, revision, keys, members },
  });

async function writeMarker(disk: Disk, text: string): Promise<void> {
  const file = await disk.open(RESTORING);
  try {
    await file.truncate(0);
    await file.write(fromText(`${text}\n`), 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await disk.syncDirectory('.');
}

async function removeState({ disk, engines }: RestoreTarget): Promise<void> {
  await disk.remove(STORE);
  await engines.destroy(stateDirectory);
  await disk.syncDirectory('.');
}

async function undo(target: RestoreTarget): Promise<void> {
  const { disk } = target;
  if ((await disk.list('.')).includes(PATH)) await disk.rename(PATH, RESTORING);
  await removeState(target);
  await disk.remove(RESTORING);
}
