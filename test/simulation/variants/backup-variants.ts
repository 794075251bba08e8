/** Backups at a member that is cut off, and the variants that take them without a linearizable read. */
import { callBackup, writeBackup } from '../../../actors/shared/calls/backup.js';
import type { System } from '../../../actors/shared/messages/dispatch.js';
import { clientOver } from '../../client/client-of.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import { must, type SimulationFailure } from '../checks/failure.js';
import { clients } from '../engine/client-api.js';
import { onlyTwoHaveIt, playCluster } from '../engine/cluster-script.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { ClusterVariant } from './cluster-variants.js';

export const playBackupApart = (
  seed: number,
  serializable = false,
  write = writeBackup,
): Promise<SimulationFailure | null> =>
  playCluster(seed, undefined, async (stage) => {
    const { world, switchboard } = stage.cluster;
    const { near, far } = await onlyTwoHaveIt(stage);
    const { clock } = createIncarnation(world);
    const link = new MemoryLink(switchboard, clock, clients);
    const options = { clusterName: 'simulated', random: world.chance.fork(), clock, link, timeoutMs: 3_000 };
    const client = await stage.done(clientOver(options, () => Promise.resolve(link)));
    const { header } = await stage.done(client.kv.put('a', 'acknowledged'));
    for (const { name, node } of [near, far]) {
      const backups = [client.maintenance.snapshot({ member: name, serializable }), write(node?.system as System, 'a')];
      for (const backup of await stage.done(Promise.allSettled(backups))) {
        if (backup.status === 'rejected') must(name === far.name, 'a member of the quorum writes a backup', { name });
        else must(backup.value.revision >= header.revision, 'a backup has every acknowledged write', { name });
      }
    }
    await stage.done(client.close());
  });

const writeAtOnce: typeof writeBackup = (system, path) =>
  callBackup(system, (reply) => ({ type: 'write', path, reply }));

export const backupVariants: readonly ClusterVariant[] = [
  {
    name: 'saved snapshot without a read index',
    breaks: "a client's snapshot is taken from the member's state as it is",
    check: 'a backup has every acknowledged write',
    play: (seed: number) => playBackupApart(seed, true),
  },
  {
    name: 'scheduled backup without a read index',
    breaks: "a backup file is written from the member's state as it is",
    check: 'a backup has every acknowledged write',
    play: (seed: number) => playBackupApart(seed, false, writeAtOnce),
  },
].map((variant) => ({ ...variant, level: 'cluster', seeds: 1, twist: () => ({}) }));
