/** Users of the whole API, at a client of the members and at a replica. Their runs have slow reads and ambushes. */
import { openClusterClient } from '../../../server/cluster-client/cluster-client.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { MemoryLink } from '../../../transport/memory/link.js';
import { clients } from '../engine/client-api.js';
import type { Load } from '../engine/clients.js';
import type { Cluster } from '../engine/cluster.js';
import { ambush } from '../faults/ambush.js';
import { type Focus, mixed, type UserSettings } from './focus.js';
import { startPrograms } from './programs.js';
import { ReplicaHost } from './replica-host.js';
import { type Crowd, Site, type UserCounts } from './site.js';
import { watchPlainly } from './streams.js';

export interface Users {
  readonly counts: UserCounts;
  stop(): void;
  /** Every user has finished, and every watcher and the replica have caught up. */
  isDone(): boolean;
  close(): Promise<unknown>;
}

/** Before the members start. */
export function prepareForUsers({ world, network, members }: Cluster, { settings, syncs_ms }: Focus): void {
  network.keepsOrder = true;
  for (const member of members) {
    Object.assign(member.settings, { watch_progress_ms: 700 }, settings);
    if (syncs_ms !== undefined) member.disk.pace.sync_ms = world.chance.pick(syncs_ms);
  }
}

export async function startUsers(cluster: Cluster, load: Load, settings: UserSettings): Promise<Users> {
  const { world, switchboard, truth } = cluster;
  const { focus, faulty_ms } = settings;
  const chance = world.chance.fork();
  // The longest reads outlast a compaction.
  const slow = chance.pick([
    { share: 0.2, read_ms: 30 },
    { share: 0.04, read_ms: 400 },
  ]);
  cluster.readDelay = () => (chance.happens(slow.share) ? slow.read_ms * chance.fraction() : 0.02);
  cluster.hashDelay = () => chance.pick([5, 50, 250]) * chance.fraction();
  // A long history is read in another way than a short one.
  const compacts_ms = chance.pick([0, 0, 0.7]) * faulty_ms;
  const compact = (revision: number): void => {
    if (focus !== mixed || world.now_ms() >= compacts_ms) load.compact(revision);
  };
  ambush(cluster, { compact }, { ...focus.ambushes, until_ms: faulty_ms }, settings.trace);

  let isStopped = false;
  const counts = { responses: 0, pages: 0, watchers: 0 };
  const crowd: Crowd = { cluster, counts, pause_ms: settings.pause_ms, isStopped: () => isStopped };

  const incarnation = createIncarnation(world);
  const link = new MemoryLink(switchboard, incarnation.clock, clients);
  const port = await openClusterClient(link, 'simulated', null, incarnation.clock);
  const compacted = () => truth.model.now.compact_revision;
  const site = new Site(crowd, {
    name: 'a client',
    port,
    incarnation,
    compacted,
    connection: () => 1,
    hasStaleReads: true,
  });
  startPrograms(site, focus.atClient);
  if (focus.atClient.watch) site.repeat(() => watchPlainly(site, link));
  const { compaction_ms } = focus;
  if (compaction_ms !== null) {
    site.repeat(async () => {
      await site.rest(2 * compaction_ms * site.chance.fraction());
      compact(truth.state.revision - site.chance.pick([0, 1, 5, 20]));
    });
  }

  const replica = focus.atReplica && new ReplicaHost(crowd, focus.atReplica, settings);
  return {
    counts,
    stop: () => void (isStopped = true),
    isDone: () => site.isDone && (replica?.isDone ?? true),
    close: () => Promise.all([port.close(), replica?.close()]),
  };
}
