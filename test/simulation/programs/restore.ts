/** Takes a backup, and later replaces all members with ones that are restored from it, under the running programs. */
import { NUL } from '../../../common/base/bytes.js';
import { type ImportSource, importState } from '../../../store/restore/import-state.js';
import { restoreDirectory } from '../../../store/restore/restore-directory.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { Stage } from '../engine/cluster-script.js';
import type { Cluster, ClusterMember } from '../engine/cluster.js';
import { allowSecondHistory } from '../variants/succession-variants.js';
import type { KeyHistory } from './key-history.js';

/** The keys and leases that are committed now. */
export function backupOf({ truth: { model } }: Cluster, { revision }: KeyHistory): ImportSource {
  const kvs = model.pairs([{ key: NUL, range_end: NUL }], revision).toSorted((a, b) => a.mod_revision - b.mod_revision);
  const leases = [...model.now.leases.values()];
  async function* history() {
    yield kvs;
  }
  return { sha256: 'backup', revision, compact_revision: -1, leases: () => leases, history };
}

/** Returns the new members, which are not yet started. Their revisions go on just after the last of the old ones. */
export async function replaceMembers(stage: Stage, keys: KeyHistory, backup: ImportSource): Promise<ClusterMember[]> {
  const { cluster } = stage;
  const names = cluster.members.map(({ name }) => name);
  for (const member of cluster.members) {
    member.lost = true;
    cluster.stop(member, cluster.world.chance.happens(0.5));
  }
  await stage.pass(1);
  allowSecondHistory(stage);
  keys.goBackTo(backup.revision);
  const jump = keys.revision - backup.revision;
  const members = names.map((name) => cluster.add(name, {}));
  for (const { name, disk, engines } of members) {
    const mounted = disk.mount(createIncarnation(cluster.world));
    const target = { disk: mounted, engines, name, members: names, cluster_name: 'simulated' };
    await stage.done(restoreDirectory(target, (engine) => importState(backup, engine, jump, () => undefined)));
  }
  return members;
}
