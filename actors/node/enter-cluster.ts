/**
 * Takes a recovered node into its cluster, and gathers what its actors start with.
 *
 * A member of a cluster only reconnects. An empty node founds a cluster or joins one (bootstrap.ts). After `quorate
 * restore` or with `--force-new-cluster`, a new cluster is founded on the existing state (succession/).
 */
import { hex16 } from '../../common/base/bytes.js';
import { invariant } from '../../common/base/invariant.js';
import { bootCount, type ClusterId, type Index, index } from '../../common/raft-types.js';
import type { RaftInput } from '../../machines/raft/context.js';
import type { LogState } from '../../store/ports.js';
import type { Self } from '../../transport/ports/peers.js';
import type { System } from '../shared/messages/dispatch.js';
import type { NodePorts, Owner } from '../shared/ports.js';
import { awaitBootstrap } from './bootstrap.js';
import { clientHandlers } from './client-handlers.js';
import type { JoinInput } from './join-input.js';
import type { Acceptance } from './join.js';
import type { NodeActorsInput, NodeParts } from './node-actors.js';
import { peerHandlers } from './peer-handlers.js';
import type { Recovered } from './recovery.js';
import { clusterToReplace, forceNewCluster } from './succession/force.js';
import { serveUnderName } from './succession/name-search.js';
import { foundOnRestored } from './succession/restored.js';

type Node = NodeParts & { readonly owner: Owner; readonly system: System };

export async function enterCluster(node: Node, recovered: Recovered, signal: AbortSignal): Promise<NodeActorsInput> {
  const { ports, services, settings, owner, system } = node;
  const input = { ports, services, settings, system, inbox: { receive: null }, ...recovered };
  const { restored } = recovered;
  if (recovered.state.cluster !== null && !restored) await recordCluster(ports, recovered.state.cluster);
  // Set only with `--force-new-cluster`. A wrong flag throws here, before the node connects.
  const oldCluster = restored ? null : clusterToReplace(input);
  await openTransports(input, signal);

  // The log and state with which the node enters: as they were recovered, or as the forced cluster has them.
  const stores = oldCluster === null ? recovered : await forceNewCluster(input, oldCluster, signal);
  const joined = await join({ ...input, state: stores.state }, signal);
  const { self, cluster } = joined;
  const applied = restored ? await foundOnRestored(ports, joined, restored, stores.applied, signal) : stores.applied;
  await recordCluster(ports, cluster);
  await serveUnderName(input, cluster, signal);

  const configuration = joined.configurations.at(-1)?.configuration ?? { voters: [], learners: [] };
  services.tokens.join(cluster);
  return { ports, services, owner, settings, self, cluster, configuration, raft: raftInputOf(node, joined, applied) };
}

/** Connects the transports to their handlers, and waits for NATS if it is not up yet. */
async function openTransports(input: JoinInput, signal: AbortSignal): Promise<void> {
  const { ports, settings, services, self, system, inbox } = input;
  const fromPeers = peerHandlers(system, ports, settings, services, (event) => inbox.receive?.(event));
  const fromClients = clientHandlers(system, ports, services);
  let hasWaited = false;
  const waiting = ({ message: reason }: Error): void => {
    if (!hasWaited) ports.logger.warn('waiting for a NATS server', { code: 'waiting-for-nats', reason });
    hasWaited = true;
  };
  await ports.peers.open(self, fromPeers, waiting);
  signal.throwIfAborted();
  await ports.clientApi.open(self, fromClients, waiting);
  if (hasWaited) ports.logger.info('connected to NATS');
}

/** The log's state, and the identity under which the node is a member. */
type Entered = LogState & { readonly self: Self };

/** Resolves once the node is in a cluster. The transports must be open. */
export async function join(input: JoinInput, signal: AbortSignal): Promise<Entered & { readonly cluster: ClusterId }> {
  const { ports, self } = input;
  const isMember = input.state.cluster !== null;
  // A new node either founds a cluster, which gives it a log, or a running cluster accepts it.
  const outcome = isMember ? input.state : await awaitBootstrap(input, signal);
  // Only an acceptance assigns a member id.
  const wasAccepted = 'id' in outcome;
  const state = wasAccepted ? await enterRunning(input, outcome, signal) : { ...outcome, self };
  const { cluster } = state;
  invariant(cluster !== null, 'a log that is not empty names its cluster', { last: ports.log.last });
  return { ...state, cluster };
}

/**
 * Enters a running cluster. This node's log is empty, and the leader fills it from its first entry or from a snapshot.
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
    // The transports' subjects contain the member id, so they are reopened with the new id.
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

/**
 * Writes the cluster's id and the time of joining to identity.json, unless it has them. If the log is longer than its
 * first entry, an earlier version has joined, and the time is unknown (0).
 */
const recordCluster = ({ identity, log, clock }: NodePorts, cluster: ClusterId): Promise<void> =>
  identity.join(cluster, log.last <= 1 ? Math.floor(clock.wall_ms()) : 0);

/** Each boot numbers its election campaigns within a range of this size. */
const CAMPAIGNS_PER_BOOT = 2 ** 20;

function raftInputOf(
  { ports, settings }: Node,
  { self, hardState, configurations }: Entered,
  applied: Index,
): RaftInput {
  const { mayLackEntries: _doubt, ...trusted } = hardState;
  const stored = settings.trust_log_end ? trusted : hardState;
  return {
    self: self.member.id,
    hardState: { ...stored, commitIndex: index(Math.max(hardState.commitIndex, applied)) },
    log: ports.log,
    configurations,
    flushedIndex: applied,
    seed: ports.random.below(1, 0x7fffffff),
    needsSnapshot: applied < ports.log.start.index,
    // [safety] No campaign of an earlier boot has this number. A response to such a campaign may still be in flight.
    campaign: bootCount(self.epoch) * CAMPAIGNS_PER_BOOT,
    settings: { ...settings, pipelines: true },
  };
}
