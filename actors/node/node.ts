/**
 * Starts and stops a node. Its root actor is the lifecycle statechart, and this file supplies the work of its states:
 * `recover` opens the stores, `join` enters the cluster, and `close` closes the transports and the stores. In between,
 * the node's other actors run (node-actors.ts). After some errors of the store, the chart recovers again instead of
 * ending (`Reopening`).
 */
import { createActor, fromPromise } from 'xstate';
import { type Clock, orTimeout, sleep } from '../../common/base/clock.js';
import { invariant, LostDataError } from '../../common/base/invariant.js';
import { withDirectSteps } from '../../machines/direct-steps.js';
import { changeMachine } from '../../machines/members/change.machine.js';
import { type Ending, lifecycleMachine } from '../../machines/node-lifecycle.machine.js';
import { BackgroundError, CLOSE_MS_MAX, DamagedStateError, StuckDiskError } from '../../store/errors.js';
import { type ClientApiHandlers, kindOf, onFinished, type PendingRequest } from '../../transport/ports/client-api.js';
import type { OwnNode } from '../../transport/ports/own-node.js';
import { raftActor } from '../raft/raft.js';
import { originOfFailure, SupersededError } from '../shared/errors.js';
import { failIn, post, type System } from '../shared/messages/dispatch.js';
import type { Logger, NodePorts, Owner } from '../shared/ports.js';
import type { ClusterTime } from '../shared/services/cluster-time.js';
import { raftNow } from '../shared/views/raft.js';
import { type NodeStats, statusNow } from '../shared/views/status.js';
import { clientHandlers } from './client-handlers.js';
import { enterCluster } from './enter-cluster.js';
import { type NodeActorsInput, nodeActorsMachine, type NodeParts } from './node-actors.js';
import { recover, type Recovered } from './recovery.js';

export interface RunningNode {
  /** The node's actors, by system id. */
  readonly system: System;
  /** Resolves once the node has finished joining its cluster and knows a leader. Never rejects. */
  readonly serving: Promise<void>;
  /** Resolves with the reason why the node ended. Never rejects. */
  readonly closed: Promise<Ending>;
  /** Current statistics; null while the node is in no cluster. */
  stats(): NodeStats | null;
  /** Whether the node is a learner that waits for a command to promote it. */
  readonly isLearner: () => boolean;
  /** The cluster's clock, which decides when tokens expire. */
  readonly time: Pick<ClusterTime, 'wall_ms'>;
  /** Submits the process's own requests, such as health checks. They may stay unanswered if the node ends. */
  request(requests: readonly PendingRequest[]): void;
  /** The entry point for the node's etcd API. */
  readonly own: OwnNode;
  /** Shuts down gracefully: transfers leadership, answers the accepted requests, then closes. */
  stop(): Promise<Ending>;
}

type LastWork = Parameters<Owner['atClose']>[0];

/** Starts a node. Only tests replace the charts: `raft`, with its effects wired, and that of a membership `change`. */
export function startNode(parts: NodeParts, raft: typeof raftActor = raftActor, change = changeMachine): RunningNode {
  const { ports, services, settings } = parts;

  // Callbacks through which the actors report to this function's caller.
  const { promise: serving, resolve: leaderKnown } = Promise.withResolvers<void>();
  let steppedDown = (): void => undefined;
  const lastWork: LastWork[] = [];
  let wantsRaftSteps: (() => boolean) | null = null;
  const owner: Owner = {
    leaderKnown,
    steppedDown: () => steppedDown(),
    inspected: (wants) => (wantsRaftSteps = wants),
    atClose: (work) => lastWork.push(work),
  };

  const consensus = withDirectSteps(raft, () => wantsRaftSteps !== null && wantsRaftSteps());
  const actors = nodeActorsMachine(ports, consensus, change);
  const reopening = new Reopening(ports.clock, ports.logger);
  const lifecycle = lifecycleMachine<Recovered, NodeActorsInput>(actors).provide({
    guards: {
      isRepairable: ({ context }) => reopening.isWorthTrying(context.failure?.error),
    },
    actors: {
      recover: fromPromise(async ({ input, signal }) => {
        if (input.damage !== null) await reopening.pauseAfter(input.damage);
        signal.throwIfAborted();
        return recover(ports, settings, input.damage);
      }),
      join: fromPromise(({ input, signal }) => {
        const { recovered } = input;
        invariant(recovered !== null, 'recovery finishes before a node joins');
        if (recovered.unreadable) endUnlessSnapshotComes(system, ports.clock, recovered.unreadable);
        return enterCluster({ ...parts, owner, system }, recovered, signal);
      }),
      close: fromPromise(({ input }) => close(ports, lastWork.splice(0), input.error, input.retired)),
    },
    actions: {
      leave: () => {
        post(system, 'watchHub', { type: 'drain' });
        post(system, 'requests', { type: 'drain' });
      },
    },
  });

  const actor = createActor(lifecycle, { systemId: 'node', clock: ports.clock });
  const system: System = actor.system;
  const closed = new Promise<Ending>((resolve) => {
    actor.subscribe({
      next: (snapshot) => {
        if (snapshot.status === 'done' && snapshot.output) resolve(snapshot.output);
      },
      error: (error) => resolve({ ok: false, error }),
    });
  });
  const fromClients = clientHandlers(system, ports, services);
  actor.start();
  return {
    system,
    serving,
    closed,
    stats: () => statusNow(system)?.stats() ?? null,
    isLearner: () => statusNow(system)?.isLearner() ?? false,
    time: services.time,
    request: (requests) => fromClients.received(requests),
    own: {
      ...ownNodeOf(system, parts, fromClients),
      onStepDown: (listener) => {
        steppedDown = listener;
      },
    },
    stop: () => {
      actor.send({ type: 'stop' });
      return closed;
    },
  };
}

/** Passes the calls and watch streams of the node's etcd API to its actors, and counts them like those over NATS. */
function ownNodeOf(system: System, parts: NodeParts, handlers: ClientApiHandlers): Omit<OwnNode, 'onStepDown'> {
  const { clientApi, clock, requestQueue } = parts.ports;
  const { tokens } = parts.services;
  return {
    status: () => statusNow(system)?.routing() ?? null,
    queue: () => requestQueue,
    request: (pending) => {
      const began_ms = clock.now_ms();
      onFinished(pending, ({ ok }) =>
        clientApi.counter.answered(kindOf(pending.request), clock.now_ms() - began_ms, ok),
      );
      handlers.received([pending]);
    },
    watch: (...opening) => {
      clientApi.counter.streamOpened();
      return handlers.watching(...opening);
    },
    vouchFor: tokens.vouchFor,
    identify: tokens.identify,
    isAuthEnabled: () => statusNow(system) !== undefined && parts.ports.kv.auth.enabled,
  };
}

/** Closes the transports first, so nothing more is acknowledged, then the stores. Only a stuck disk skips steps. */
async function close(ports: NodePorts, lastWork: readonly LastWork[], cause: unknown, retired: boolean): Promise<void> {
  const failures: unknown[] = [];
  const attempt = (work: () => Promise<void>): Promise<void> => work().catch((error) => void failures.push(error));
  const onDisk = async (work: () => Promise<void>): Promise<void> => {
    if (failures.some((each) => each instanceof StuckDiskError)) return;
    const finished = attempt(work).then(() => true);
    if (await orTimeout(ports.clock, CLOSE_MS_MAX, finished)) return;
    failures.push(new StuckDiskError());
  };
  if (cause instanceof SupersededError || cause instanceof LostDataError) {
    await onDisk(() => ports.identity.markOutdated(cause.message));
  }
  if (retired) await onDisk(() => ports.identity.markRemoved());
  for (const transport of [ports.clientApi, ports.peers]) await attempt(() => transport.close());
  for (const work of lastWork) await attempt(() => work(cause === undefined));
  for (const store of [ports.kv, ports.log, ports.identity]) await onDisk(() => store.close());
  if (failures.length === 1) throw failures[0];
  if (failures.length > 0) throw new AggregateError(failures, 'closing the node failed');
}

/** If transient errors keep recurring for longer than this, the node stops. */
const TROUBLE_MS_MAX = 30_000;
/** An error that comes this long after the previous one starts a new series. */
const CALM_MS = 60_000;
const PAUSE_MS = 1_000;

/** Node.js and RocksDB both quote the system's text for EMFILE and ENFILE. */
const NO_DESCRIPTOR = /too many open files|file table overflow/i;

/** Whether the error is transient: the data on disk is intact, and the cause may be gone soon. */
const mayPass = (error: unknown): error is Error =>
  error instanceof BackgroundError || (error instanceof Error && NO_DESCRIPTOR.test(error.message));

/** Decides whether and when a node reopens its stores after an error. */
export class Reopening {
  #first_ms = -Infinity;
  #last_ms = -Infinity;

  constructor(
    private readonly clock: Clock,
    private readonly logger: Logger,
  ) {}

  isWorthTrying(error: unknown): boolean {
    if (error instanceof DamagedStateError) return true;
    return mayPass(error) && (this.#isCalm() || this.clock.now_ms() - this.#first_ms < TROUBLE_MS_MAX);
  }

  /** Resolves when the stores may be reopened. `error` is the error that closed them. */
  async pauseAfter(error: unknown): Promise<void> {
    if (!mayPass(error)) return;
    const now_ms = this.clock.now_ms();
    if (this.#isCalm()) this.#first_ms = now_ms;
    this.#last_ms = now_ms;
    this.logger.warn('reopening the data directory after an error', { ...originOfFailure(error), error });
    await sleep(this.clock, PAUSE_MS);
  }

  #isCalm(): boolean {
    return this.clock.now_ms() - this.#last_ms > CALM_MS;
  }
}

const SNAPSHOT_WAIT_MS = 15_000;

/**
 * Members that share a storage system may all be unable to read their states, and would wait for each other for ever.
 * So a member that gets no snapshot exits with its disk's `error`. It tries the disk again at its next start.
 */
function endUnlessSnapshotComes(system: System, clock: Clock, error: Error): void {
  const check = (): void => {
    const raft = raftNow(system)?.context;
    if (raft?.needsSnapshot === false || system.get('node') === undefined) return;
    if (raft?.incomingSnapshot === null) failIn(system, 'snapshot', 'fetchSnapshot')(error);
    else clock.setTimeout(check, SNAPSHOT_WAIT_MS);
  };
  clock.setTimeout(check, SNAPSHOT_WAIT_MS);
}
