/** Scripts in which members are restored from a backup, and the broken variants that they catch. */
import type { NodePorts } from '../../../actors/shared/ports.js';
import { hex16 } from '../../../common/base/bytes.js';
import type { Disk } from '../../../store/engine/ports.js';
import { type ImportSource, importState } from '../../../store/restore/import-state.js';
import { restoreDirectory } from '../../../store/restore/restore-directory.js';
import { replace } from '../../model/replace.js';
import { must } from '../checks/failure.js';
import type { ClusterMember, ClusterTwist } from '../engine/cluster.js';
import { createIncarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import type { ClusterVariant } from './cluster-variants.js';
import { claiming, type Scene, succession } from './succession-variants.js';

/** A backup with the one key `saved`. The simulation reads no real files. */
function backupOf(value: string): ImportSource {
  const pair = { key: Buffer.from('saved'), value: Buffer.from(value) };
  const kv = { ...pair, create_revision: 2, mod_revision: 2, version: 1, lease: 0n };
  let read = 0;
  const history = () => ({ kv, sub: 0, next: () => read++ === 0 });
  return { sha256: value, revision: 2, compact_revision: -1, leases: () => [], history };
}

export const restoreOn = (
  { name, engines }: ClusterMember,
  disk: Disk,
  members: readonly string[],
  value = 'v',
  jump = 1e9,
) =>
  restoreDirectory({ disk, engines, name, members, cluster_name: 'simulated' }, (engine) =>
    importState(backupOf(value), engine, jump, () => undefined),
  );

/** A new machine with a restored directory, not yet started. */
export async function restored(
  s: Scene,
  name: string,
  members = [name],
  value = 'v',
  jump = 1e9,
): Promise<ClusterMember> {
  const member = s.cluster.add(name, {});
  await s.done(restoreOn(member, member.disk.mount(createIncarnation(s.cluster.world)), members, value, jump));
  return member;
}

export async function mustBeRestored(s: Scene, members: readonly ClusterMember[]): Promise<void> {
  await s.leader(members);
  const { header } = await s.done((await s.connect()).kv.put('new', 'v'));
  await s.pass(500);
  must(hex16(header.clusterId) !== s.oldId, 'a restored cluster has a new id');
  const isWhole = members.every(({ kv }) => kv?.status.keys === 2 && kv.status.revision === 1e9 + 3);
  must(isWhole, 'every member of a restored cluster has its state');
}

const playTwoFiles = succession(async (s) => {
  s.stopAll();
  const names = ['r1', 'r2'];
  const first = s.start(await restored(s, 'r1', names));
  for (const other of [await restored(s, 'r2', names, 'other'), s.cluster.add('r2', {})]) {
    s.start(other, { initial_members: names });
    await s.pass(1_000);
    must(first.voters === null, 'a restored cluster is founded on one state');
    s.cluster.stop(other, true);
  }
  await mustBeRestored(s, [first, s.start(await restored(s, 'r2', names))]);
});

const playLateJoin = succession(async (s) => {
  s.stopAll();
  const first = await s.leader([s.start(await restored(s, 'r1'))]);
  const late = s.start(s.cluster.add('r2', {}), { join: true, initial_members: [] });
  await s.until('two vote', () => late.voters?.length === 2);
  await mustBeRestored(s, [first, late]);
  s.cluster.stop(first, true);
  await s.refused('an old member yields to a restored cluster', [s.start(s.third)], /was replaced by/);
});

const playNoJoin = succession(async (s) => {
  const member = s.start(await restored(s, 'r1', ['r1', 'r2']), { join: true, initial_members: [] });
  await s.pass(3_000);
  must(member.voters === null, 'a restored directory joins no cluster');
});

const playBesideLeader = succession(async (s) => {
  await s.pass(4_000);
  const member = s.start(await restored(s, 'r1'));
  await s.refused('a restored cluster names the old leader, and ends', [member], /old one has a leader/);
  await s.done((await s.connect()).kv.put('old', 'goes on'));
});

const playBesideLeaderless = succession(async (s) => {
  for (const lost of [s.first, s.survivor]) s.cluster.stop(lost, true);
  await s.pass(3_000);
  const member = s.start(await restored(s, 'r1'));
  await s.pass(1_000);
  const check = 'a member without a leader yields to a restored cluster, but not at once';
  must(s.third.ending === null, check);
  await s.until(check, () => [s.third, member].some(({ ending }) => ending !== null));
  s.cluster.failure = null;
  must(member.ending === null, check);
  await mustBeRestored(s, [member]);
});

const playBothServe = succession(async (s) => {
  const old = [s.first, s.survivor, s.third];
  const member = await restored(s, 'r1');
  s.apart(old, [member]);
  s.cluster.switchboard.serving.clear();
  await s.leader([s.start(member)]);
  await s.pass(4_000);
  s.cluster.network.heal();
  await s.pass(2_000);
  const outcome = await s.done((await s.connect()).kv.put('either', 'v').then(() => 'applied', String));
  must(outcome.includes('two clusters serve'), 'a restored cluster and an old one require a cluster id', { outcome });
  await s.done(s.client.kv.put('old', 'goes on'));
  for (const each of old) s.cluster.stop(each, true);
  await s.pass(4_000);
  await mustBeRestored(s, [member]);
});

const breaking =
  <Port extends 'log' | 'peers' | 'identity' | 'clientApi'>(
    port: Port,
    broken: (ports: NodePorts) => Partial<NodePorts[Port]>,
  ): ClusterTwist =>
  () => ({ ports: (ports) => ({ ...ports, [port]: replace(ports[port], broken(ports)) }) });

const withOneDigest = breaking('identity', ({ identity }) => ({
  open: async (...names) => {
    const found = await identity.open(...names);
    return found.restored ? { ...found, restored: { ...found.restored, digest: '' } } : found;
  },
}));

const forgettingRestore = breaking('identity', ({ identity }) => ({
  open: async (...names) => {
    const found = { ...(await identity.open(...names)) };
    delete found.restored;
    return found;
  },
}));

export const restoreVariants: readonly ClusterVariant[] = [
  {
    name: 'restored members do not compare their states',
    breaks: 'members that restored different files found a cluster',
    check: 'a restored cluster is founded on one state',
    twist: withOneDigest,
    play: playTwoFiles,
  },
  {
    name: 'restored cluster keeps its first entry',
    breaks: 'a member that joins applies the log to an empty state',
    check: 'every member of a restored cluster has its state',
    twist: breaking('log', () => ({ install: () => Promise.resolve() })),
    play: playLateJoin,
  },
  {
    name: 'restored directory joins a cluster',
    breaks: 'a restored directory counts as an empty one',
    check: 'a restored directory joins no cluster',
    twist: forgettingRestore,
    play: playNoJoin,
  },
  {
    name: 'restored cluster overlooks the old leader',
    breaks: 'members never report that their cluster has a leader',
    check: 'a restored cluster names the old leader, and ends',
    twist: claiming({ has_leader: false }),
    play: playBesideLeader,
  },
  {
    name: 'leaderless member outlasts a restore',
    breaks: 'members never report that their cluster was restored',
    check: 'a member without a leader yields to a restored cluster, but not at once',
    twist: claiming({ lineage: { founded_ms: 0, succeeded_ms: 0, predecessors: [] } }),
    play: playBesideLeaderless,
  },
  {
    name: 'two clusters answer one request',
    breaks: 'a restored cluster and the old one both accept requests without a cluster id',
    check: 'a restored cluster and an old one require a cluster id',
    twist: breaking('clientApi', () => ({ requireClusterId: () => undefined })),
    play: playBothServe,
  },
].map((variant) => ({ ...variant, level: 'cluster', seeds: 1 }));
