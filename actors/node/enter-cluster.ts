/** Takes a recovered node into its cluster, and gathers what its actors start with. */
import { hex16 } from '../../common/base/bytes.js';
import { invariant } from '../../common/base/invariant.js';
import { bootCount, type ClusterId, type Index, index } from '../../common/raft-types.js';
import type { RaftInput } from '../../machines/raft/context.js';
import type { LogState } from '../../store/ports.js';
import type { Self } from '../../transport/ports/peers.js';
import type { System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import { awaitBootstrap } from './bootstrap.js';
import type { JoinInput } from './join-input.js';
import type { Acceptance } from './join.js';
import type { NodeActorsInput } from './node-actors.js';
import { lostState, type Recovered } from './recovery.js';
import { clusterToReplace, forceNewCluster } from './succession/force.js';
import { serveUnderName } from './succession/name-search.js';
import { foundOnRestored } from './succession/restored.js';
import { openTransports } from './transports.js';

type Node = Pick<NodeActorsInput, 'ports' | 'services' | 'settings' | 'owner'> & { readonly system: System };

export async function enterCluster(node: Node, recovered: Recovered, signal: AbortSignal): Promise<NodeActorsInput> {
  const { ports, services, settings, owner, system } = node;
  const input = { ports, services, settings, system, inbox: { receive: null }, ...recovered };
  const { restored } = recovered;
  if (recovered.state.cluster !== null && !restored) await recordCluster(ports, recovered.state.cluster);
  const oldCluster = restored ? null : clusterToReplace(input);

  await openTransports(input, signal);
  const opened = oldCluster === null ? recovered : await forceNewCluster(input, oldCluster, signal);
  const joined = await join({ ...input, state: opened.state }, signal);
  const { self, cluster } = joined;
  const applied = restored ? await foundOnRestored(ports, joined, opened.applied, signal) : opened.applied;
  await recordCluster(ports, cluster);
  await serveUnderName(input, cluster, signal);

  const configuration = joined.configurations.at(-1)?.configuration ?? { voters: [], learners: [] };
  const isOnlyVoter = configuration.voters.length === 1 && configuration.voters[0]?.id === self.member.id;
  if (isOnlyVoter && applied < ports.log.start.index) {
    throw lostState(`it ends at entry ${String(applied)}, before the log begins`, opened.state.stateDirectory);
  }
  services.tokens.join(cluster);
  return { ports, services, owner, settings, self, cluster, configuration, raft: raftInputOf(node, joined, applied) };
}

/** The log's state, and the identity under which the node is a member. */
type Entered = LogState & { readonly self: Self };

/** Resolves once the node is in a cluster. The transports must be open. */
export async function join(input: JoinInput, signal: AbortSignal): Promise<Entered & { readonly cluster: ClusterId }> {
  const { ports, self } = input;
  const found = input.state.cluster === null ? await awaitBootstrap(input, signal) : input.state;
  const isAcceptance = 'id' in found;
  const state = isAcceptance ? await enterRunning(input, found, signal) : { ...found, self };
  const { cluster } = state;
  invariant(cluster !== null, 'a log that is not empty names its cluster', { last: ports.log.last });
  return { ...state, cluster };
}

/**
 * Enters a running cluster with an empty log, which the leader fills from its first entry or from a snapshot.
 * [safety] The id is durable before the log names the cluster. A node that stops in between asks again under that id.
 */
async function enterRunning(
  input: JoinInput,
  { cluster, id, lineage }: Acceptance,
  signal: AbortSignal,
): Promise<Entered> {
  const { ports, state } = input;
  const self = { ...input.self, member: { ...input.self.member, id } };
  if (id !== input.self.member.id) {
    await ports.identity.adopt(id);
    // The transports' subjects contain the id.
    await Promise.all([ports.clientApi.close(), ports.peers.close()]);
    signal.throwIfAborted();
    await openTransports({ ...input, self }, signal);
  }
  signal.throwIfAborted();
  if (lineage !== undefined && (lineage.predecessors.length > 0 || lineage.restored)) {
    await ports.identity.prepare(cluster, lineage);
  }
  await ports.log.install(ports.log.start, state.stateDirectory, cluster);
  ports.logger.info('joined the cluster', { cluster: hex16(cluster), id: hex16(id) });
  return { ...state, cluster, self };
}

/** A longer log whose cluster is not recorded yet was written by an earlier version, at an unknown time. */
const recordCluster = ({ identity, log, clock }: NodePorts, cluster: ClusterId): Promise<void> =>
  identity.join(cluster, log.last <= 1 ? Math.floor(clock.wall_ms()) : 0);

function raftInputOf(
  { ports, settings }: Node,
  { self, hardState, configurations }: Entered,
  applied: Index,
): RaftInput {
  return {
    self: self.member.id,
    hardState: { ...hardState, commitIndex: index(Math.max(hardState.commitIndex, applied)) },
    log: ports.log,
    configurations,
    flushedIndex: applied,
    seed: ports.random.below(1, 0x7fffffff),
    needsSnapshot: applied < ports.log.start.index,
    // [safety] No campaign of an earlier boot has this number. A response to one may still be in flight.
    campaign: bootCount(self.epoch) * 2 ** 20,
    settings: { ...settings, pipelines: true },
  };
}
