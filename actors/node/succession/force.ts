/** `--force-new-cluster`: a member whose cluster has lost its majority becomes a new cluster, with all of its data. */
import { hex16 } from '../../../common/base/bytes.js';
import { successorOf } from '../../../common/lineage.js';
import { findMember, membersOf, removedIds } from '../../../common/api/members.js';
import { type ClusterId, type Configuration, index, term } from '../../../common/raft-types.js';
import { REVISION_JUMP, revisionAt } from '../../../common/revision-clock.js';
import { DirectoryError } from '../../../store/errors.js';
import type { JoinInput } from '../join-input.js';
import type { NodePorts } from '../../shared/ports.js';
import type { Recovered } from '../recovery.js';
import { findRunningMember } from './name-search.js';
import { foundSuccessor, isToBeForced, namesCluster } from './successor.js';

type ForceInput = JoinInput & Recovered;

const APPLY_BYTES = 4 * 1024 * 1024;

const rejection = (reason: string): DirectoryError =>
  new DirectoryError(`--force-new-cluster: ${reason}. Nothing was changed`);

/**
 * The cluster that this start is to replace, or null. Throws if the flag cannot be obeyed.
 * [safety] The flag names the old cluster, so it works once, however often the node is started with it.
 */
export function clusterToReplace({ ports, settings, state: { cluster }, applied }: ForceInput): ClusterId | null {
  const { force_new_cluster: given } = settings;
  if (given === undefined) return null;
  if (cluster === null) {
    // The flag is ignored at an empty node that cannot create a cluster alone. It may share its flags with the
    // survivor.
    const listed = settings.initial_members.length;
    const cannotFoundAlone = listed === 0 || (settings.join && listed > 1);
    if (cannotFoundAlone) return null;
    throw rejection("this data directory belongs to no cluster: give a surviving member's --data-dir, or use --join");
  }
  if (!isToBeForced(settings, ports.identity.lineage)) {
    ports.logger.info('ignoring --force-new-cluster: that cluster was already replaced', { cluster: hex16(cluster) });
    return null;
  }
  if (!namesCluster(given, cluster)) {
    const wrong =
      given === '' ? "the old cluster's id is missing" : `${JSON.stringify(given)} is not this cluster's id`;
    const { last } = ports.log;
    throw rejection(
      `${wrong}. If a majority of its members is lost for good, use --force-new-cluster ${hex16(cluster)} on the ` +
        `survivor with the newest log; this one ends in term ${String(ports.log.termAt(last))} at entry ${last}`,
    );
  }
  if (Math.max(ports.log.last, applied) === 0 || applied < ports.log.start.index) {
    throw rejection("this member's state is damaged, or it has not received one yet: use another survivor");
  }
  return cluster;
}

/** The transports must be open. */
export async function forceNewCluster(input: ForceInput, old: ClusterId, signal: AbortSignal): Promise<Recovered> {
  const { ports, self, state } = input;
  const { log, logger, identity, random, clock } = ports;
  await requireAllStopped(input, signal);
  logger.info('copying the state for a new cluster', { size_bytes: ports.kv.status.db_size });
  const directory = await copyState(input, old, signal);
  await applyWholeLog(ports, directory, signal);
  // Copying a large state takes long enough for members to come back.
  await requireAllStopped(input, signal);

  const cluster = (BigInt(`0x${random.bytes(8).toHex()}`) || 1n) as ClusterId;
  const fields = { cluster: hex16(cluster), old_cluster: hex16(old), old_revision: ports.kv.status.revision };
  const mark = {
    // The state is ahead of the log in a copy of a running node.
    index: index(Math.max(log.last, input.applied) + 1),
    term: term(Math.max(state.hardState.currentTerm, log.start.term)),
    configuration: soleMembership(input),
  };
  const lineage = successorOf(old, identity.lineage, Math.floor(clock.wall_ms()));
  const toClock = revisionAt(clock.wall_ms()) - ports.kv.status.revision;
  const successor = { cluster, mark, lineage, directory, revision_jump: toClock > 0 ? toClock : REVISION_JUMP };
  const founded = await foundSuccessor(ports, state, successor, signal);
  const { revision, keys } = ports.kv.status;
  logger.warn('new cluster forced: start the other nodes with --join on empty directories', {
    ...fields,
    revision,
    keys,
    auth_enabled: ports.kv.auth.enabled,
  });
  return { self, state: founded, applied: mark.index };
}

/** [safety] Any running member is a reason to reject the flag: it may have a leader, or be about to elect one. */
async function requireAllStopped(input: ForceInput, signal: AbortSignal): Promise<void> {
  const running = await findRunningMember(input, signal);
  if (running === null) return;
  const { member, cluster } = running;
  if (cluster !== null && cluster !== input.state.cluster) {
    throw rejection(
      `${member} runs in another cluster of this name, ${hex16(cluster)}: stop that one, or join it with --join on ` +
        'an empty directory',
    );
  }
  throw rejection(
    `${member} of the old cluster is running. If that cluster has a leader, or a majority with this member, start ` +
      'without the flag and use `quoratectl member replace` for the lost ones. Otherwise stop all its members first',
  );
}

/** Copies the state into a new directory, by way of a snapshot. Returns that directory. */
async function copyState({ ports, self }: ForceInput, cluster: ClusterId, signal: AbortSignal): Promise<string> {
  const sink = await ports.snapshots.receive();
  const source = await ports.kv.snapshot(cluster, self.cluster_name);
  try {
    for (let chunk = await source.next(); chunk !== null; chunk = await source.next()) {
      signal.throwIfAborted();
      await sink.add(chunk);
    }
    return (await sink.finish()).stateDirectory;
  } finally {
    await source.close();
    await sink.abort();
  }
}

/**
 * [safety] Entries beyond this member's commit index may have been acknowledged, so all are applied. They go to the
 * copy only: the old cluster may still overwrite them if no new cluster is founded.
 */
async function applyWholeLog({ kv, log }: NodePorts, copy: string, signal: AbortSignal): Promise<void> {
  let { applied } = await kv.switchTo(copy);
  for (;;) {
    signal.throwIfAborted();
    const entries = log.slice(index(applied + 1), log.last, APPLY_BYTES);
    if (entries.length === 0) return;
    await kv.apply(entries);
    applied = index((await kv.flush()).index);
  }
}

/** The new cluster's configuration: this member is the only voter, and all other old members count as removed. */
function soleMembership({ ports: { log }, self: { member }, state }: ForceInput): Configuration {
  const old = (state.configurations.at(-1) ?? log.start).configuration;
  const ids = [...removedIds(old, log.firstMembers), ...membersOf(old).map(({ id }) => id)];
  const peer_urls = findMember(old, member.id)?.peer_urls;
  return {
    voters: [{ ...member, ...(peer_urls !== undefined && { peer_urls }) }],
    learners: [],
    history: { removed: ids.filter((id) => id !== member.id), requests: [] },
  };
}
