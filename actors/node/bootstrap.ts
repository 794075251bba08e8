/** Brings a node into its cluster. A node with an empty log founds it, learns that it was founded, or joins it. */
import {
  answerOf,
  founderOf,
  gathering,
  isFirstMember,
  roundsWithAnswer,
  verdictOf,
  type Gathering,
  type Verdict,
} from '../../machines/cluster-bootstrap.js';
import { invariant } from '../../common/base/invariant.js';
import type { RestoredState } from '../../common/lineage.js';
import type { ClusterId, Member } from '../../common/raft-types.js';
import type { LogState } from '../../store/ports.js';
import { Backoff, failureOf, mayPass } from '../../transport/ports/reconnect-policy.js';
import type { BootstrapMessage, Self } from '../../transport/ports/peers.js';
import { logDroppedFrames } from '../shared/peer-warnings.js';
import { clientHandlers } from './client-handlers.js';
import type { System } from '../shared/messages/dispatch.js';
import { peerHandlers } from './peer-handlers.js';
import type { PeerEvent } from '../shared/messages/peer-events.js';
import type { NodeServices } from '../shared/services/services.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { type Acceptance, attemptJoin, type JoinAttempt } from './join.js';
import { hex16 } from '../../common/base/bytes.js';

export interface JoinInput {
  readonly ports: NodePorts;
  readonly services: NodeServices;
  readonly settings: NodeSettings;
  readonly self: Self;
  readonly state: LogState;
  readonly system: System;
  /** The step of joining that listens to the peers now. */
  readonly inbox: { receive: ((event: PeerEvent) => void) | null };
  /** Its list of members counts in place of the flags. */
  readonly restored?: RestoredState | undefined;
}

export const START_ALL = 'start all initial members: unlike in etcd, a majority cannot create a cluster';

const ROUND_MS = 200;
const ROUNDS_BETWEEN_LOGS = 25;
/** How long a round stays open. Members whose round trip is longer could not elect a leader. */
const OPEN_ELECTION_TIMEOUTS = 2;

/** The log's state, and the identity under which the node is a member. */
type Entered = LogState & { readonly self: Self };

/** Resolves once the node is in a cluster. The transports must be open. */
export async function join(input: JoinInput, signal: AbortSignal): Promise<Entered & { readonly cluster: ClusterId }> {
  const { ports, self } = input;
  const found = input.state.cluster === null ? await awaitBootstrap(input, signal) : input.state;
  const state = 'id' in found ? await enter(input, found, signal) : { ...found, self };
  const { cluster } = state;
  invariant(cluster !== null, 'a log that is not empty names its cluster', { last: ports.log.last });
  return { ...state, cluster };
}

export async function openTransports(input: JoinInput, signal: AbortSignal): Promise<void> {
  const { ports, settings, services, self, system, inbox } = input;
  const fromPeers = peerHandlers(system, ports, settings, services, (event) => inbox.receive?.(event));
  const fromClients = clientHandlers(system, ports, services);
  await retryUntilConnected(ports, signal, () => ports.peers.open(self, fromPeers));
  await retryUntilConnected(ports, signal, () => ports.clientApi.open(self, fromClients));
}

/**
 * Enters a running cluster with an empty log, which the leader fills from its first entry or from a snapshot.
 * [safety] The id is durable before the log names the cluster. A node that stops in between asks again under that id.
 */
async function enter(input: JoinInput, { cluster, id, lineage }: Acceptance, signal: AbortSignal): Promise<Entered> {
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

/** Retries while NATS is unreachable, as it may start after the nodes. A prompt refusal by NATS is final. */
async function retryUntilConnected(
  { clock, logger, random }: NodePorts,
  signal: AbortSignal,
  open: () => Promise<void>,
): Promise<void> {
  const backoff = new Backoff(random);
  for (let failures = 0; ; failures++) {
    try {
      await open();
      if (failures > 0) logger.info('connected to NATS');
      return;
    } catch (error) {
      if (signal.aborted || !mayPass(error)) throw error;
      if (failures === 0) logger.warn('waiting for a NATS server', { code: 'waiting-for-nats', reason: error.message });
      await new Promise<void>((resolve) => void clock.setTimeout(resolve, backoff.next_ms(failureOf(error))));
    }
  }
}

/** The progress of a member that is in no cluster yet. */
interface BootstrapState extends JoinInput {
  /** The latest round, as it began. */
  known: Gathering;
  /** The open rounds. The oldest is first, and has the most answers. */
  rounds: readonly Gathering[];
  timer: unknown;
  settled: boolean;
  /** A listed member has answered that it is in a cluster, so it is no use to wait for the first members. */
  hasMetCluster: boolean;
  /** Members that were queried again in this round because their own query arrived. */
  readonly queriedAgain: Set<string>;
  /** Warnings already logged. A warning's text stays the same while its cause lasts. */
  readonly warned: Set<string>;
  /** [safety] Null for a restored directory: another cluster's log must not be applied to its state. */
  readonly joining: JoinAttempt | null;
  readonly resolve: (state: Promise<LogState>) => void;
}

function awaitBootstrap(input: JoinInput, signal: AbortSignal): Promise<LogState | Acceptance> {
  const { inbox, ports, self, settings, restored } = input;
  return new Promise((resolve, reject) => {
    // [safety] The first round is random, so an answer meant for a wiped data directory matches no round here.
    const round = ROUNDS_BETWEEN_LOGS * ports.random.below(0, 2 ** 26);
    const known = gathering(self.member, restored?.members ?? settings.initial_members, round, restored);
    const state: BootstrapState = {
      ...input,
      known,
      rounds: [],
      timer: null,
      settled: false,
      hasMetCluster: false,
      queriedAgain: new Set(),
      warned: new Set(),
      resolve,
      joining: restored
        ? null
        : attemptJoin(ports, settings, self.member.id, (outcome) => {
            end(state);
            if (outcome instanceof Error) reject(outcome);
            else resolve(outcome);
          }),
    };
    signal.addEventListener('abort', () => end(state), { once: true });
    const logDropped = logDroppedFrames(ports, self.member.name);
    inbox.receive = (event) => {
      if (event.type === 'bootstrap') receive(state, event.from, event.message);
      if (event.type === 'membership') state.joining?.receive(event.message);
      if (event.type === 'wrongKey' && event.of === 'answer') state.joining?.wrongKey();
      // The leader's frames may arrive before the news that this node is a member.
      if (event.type === 'dropped' && event.reason !== 'foreign cluster') logDropped(event.reason, event.from);
    };
    startRound(state);
  });
}

/** A new round: all listed members are asked again. */
function startRound(state: BootstrapState): void {
  const { ports, self, known, services, settings } = state;
  services.nats.tick();
  const verdict = verdictOf(state.rounds[0] ?? known);
  const isLogDue = !state.hasMetCluster && known.round % ROUNDS_BETWEEN_LOGS === 1;
  if (isLogDue && verdict.type === 'waiting' && verdict.missing.length > 0) {
    ports.logger.info('waiting for all initial members to create the cluster', {
      code: 'waiting-for-members',
      missing: verdict.missing,
      do: START_ALL,
    });
  }
  state.known = gathering(self.member, known.names, known.round + 1, known.restored);
  const open_ms = OPEN_ELECTION_TIMEOUTS * settings.election_ticks * settings.tick_ms;
  state.rounds = [...state.rounds, state.known].slice(-Math.ceil(open_ms / ROUND_MS));
  state.timer = ports.clock.setTimeout(() => startRound(state), ROUND_MS);
  state.queriedAgain.clear();
  for (const name of known.names) if (name !== self.member.name) queryMember(state, name);
  act(state, verdictOf(state.known));
  if (!state.settled) state.joining?.round();
}

const queryMember = ({ ports, known: { round, names } }: BootstrapState, name: string): void =>
  ports.peers.sendBootstrap(name, { type: 'birth.asked', round, members: names });

/** The sender of a query may have just started and missed this round's queries. */
function queryAgain(state: BootstrapState, name: string): void {
  const { known, rounds, queriedAgain } = state;
  if (!known.names.includes(name) || rounds.at(-1)?.answered.has(name) || queriedAgain.has(name)) return;
  queriedAgain.add(name);
  queryMember(state, name);
}

function receive(state: BootstrapState, from: Member, message: BootstrapMessage): void {
  const { ports, self, known } = state;
  // [safety] A node that may only join takes no part in founding a cluster.
  if (state.settled || known.names.length === 0) return;
  switch (message.type) {
    case 'birth.asked':
      ports.peers.sendBootstrap(from.name, { type: 'birth.answered', ...answerOf(known, message.round) });
      return queryAgain(state, from.name);
    case 'birth.answered': {
      const [rounds, verdict] = roundsWithAnswer(state.rounds, from, message);
      state.rounds = rounds;
      state.hasMetCluster ||= message.cluster !== null;
      return act(state, verdict);
    }
    case 'born':
      if (isFirstMember(self.member, message.members)) bootstrap(state, message.members);
  }
}

function act(state: BootstrapState, verdict: Verdict | null): void {
  if (state.settled || verdict === null || verdict.type === 'waiting') return;
  if (verdict.type === 'found') return bootstrap(state, verdict.members);
  if (!state.warned.has(verdict.reason)) state.ports.logger.warn(verdict.reason, { code: verdict.code });
  state.warned.add(verdict.reason);
}

function bootstrap(state: BootstrapState, members: readonly Member[]): void {
  end(state);
  const { ports, self, known } = state;
  const names = members.map(({ name }) => name);
  ports.logger.info('cluster created', { members: names, founder: founderOf(known.names) });
  const logState = ports.log.bootstrap({ cluster_name: self.cluster_name, members });
  state.resolve(logState);
  if (founderOf(known.names) !== self.member.name) return;
  // Saves the others the wait for their next round. The node's lifecycle reports a failed write.
  const others = names.filter((name) => name !== self.member.name);
  const notifyOthers = (): void => others.forEach((name) => ports.peers.sendBootstrap(name, { type: 'born', members }));
  void logState.then(notifyOthers, () => undefined);
}

function end(state: BootstrapState): void {
  state.settled = true;
  state.ports.clock.clearTimeout(state.timer);
  state.inbox.receive = null;
}
