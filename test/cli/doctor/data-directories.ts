/** Other data directories for members in memory: empty ones, or ones that are restored from a backup. */
import { createHash } from 'node:crypto';
import { REVISION_JUMP } from '../../../common/revision-clock.js';
import type { MemberId } from '../../../common/raft-types.js';
import { MemoryEngineFactory } from '../../../store/engine/memory-engine.js';
import { FileIdentity } from '../../../store/identity.js';
import { RaftLog } from '../../../store/log/raft-log.js';
import { MvccStore } from '../../../store/mvcc.js';
import { importState } from '../../../store/restore/import-state.js';
import { restoreDirectory } from '../../../store/restore/restore-directory.js';
import { StateDirectories } from '../../../store/snapshot/state-directories.js';
import type { MorePorts } from '../../../test-kit/testing/member.js';
import type { MemoryCluster } from '../../../test-kit/testing/memory-cluster.js';
import { memoryDisk } from '../../store/engine/memory-disk.js';
import { readContents } from '../../store/etcd-file/files.js';

const HASH_BYTES = 32;
const LOG_FILES = { segment_bytes: 1024 * 1024, allocation_bytes: 64 * 1024 };
const NO_LOCK = { acquire: () => Promise.resolve(), release: () => Promise.resolve() };

const emptyDirectory = () => ({ disk: memoryDisk(), engines: new MemoryEngineFactory() });

export function dataDirectories() {
  const directories = new Map<string, ReturnType<typeof emptyDirectory>>();

  /** For the cluster's options. A member keeps its first directory until it is given another. */
  const morePorts: MorePorts = ({ clock, random }, name) => {
    const directory = directories.get(name);
    if (directory === undefined) return {};
    const { disk, engines } = directory;
    return {
      identity: new FileIdentity(disk, NO_LOCK, () => Buffer.from(random.bytes(8)).readBigUInt64BE() as MemberId),
      log: new RaftLog(disk, LOG_FILES),
      kv: new MvccStore(engines, clock),
      snapshots: new StateDirectories(disk, engines),
    };
  };

  /** Stops all members, and starts them on new directories. These are empty, unless a backup is given. */
  const startAnew = async (cluster: MemoryCluster, backup?: Uint8Array): Promise<void> => {
    const members = cluster.members.map(({ name }) => name);
    for (const member of cluster.members) member.kill();
    for (const name of members) {
      const directory = emptyDirectory();
      directories.set(name, directory);
      if (backup === undefined) continue;
      const content = Buffer.from(backup.subarray(0, -HASH_BYTES));
      const file = { ...readContents(content), sha256: createHash('sha256').update(content).digest('hex') };
      await restoreDirectory({ ...directory, name, members, cluster_name: 'quorate' }, (engine) =>
        importState(file, engine, REVISION_JUMP, () => undefined),
      );
    }
    for (const member of cluster.members) member.restart();
    await cluster.elect();
  };

  return { morePorts, startAnew };
}
