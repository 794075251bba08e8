/**
 * The parent machine of a member's actors. They start together, and the failure of one stops them all.
 *
 * An actor's *system id* is the name under which the other actors send to it. A *chart* is an XState state machine.
 */
import { type AnyActorLogic, type AnyStateMachine, setup } from 'xstate';
import type { ClusterId, Configuration } from '../../common/raft-types.js';
import type { RaftInput } from '../../machines/raft/context.js';
import type { Self } from '../../transport/ports/peers.js';
import { backupActor } from '../backup/backup.js';
import { applyActor } from '../apply/apply.js';
import { beatActor } from '../beat/beat.js';
import { backupScheduleActor } from '../backup-schedule/backup-schedule.js';
import { compactorActor } from '../compactor/compactor.js';
import { coordinationActor } from '../coordination/coordination.js';
import { eventFeedActor } from '../event-feed/event-feed.js';
import { withOrigin } from '../shared/errors.js';
import type { Address } from '../shared/messages/addresses.js';
import type { NodeServices } from '../shared/services/services.js';
import { hashCheckActor } from '../hash-check/hash-check.js';
import { inspectorActor } from '../inspector/inspector.js';
import { leaseTickerActor } from '../lease-ticker/lease-ticker.js';
import { logActor } from '../log/log.js';
import { peersActor } from '../peers/peers.js';
import type { NodePorts, NodeSettings, Owner } from '../shared/ports.js';
import type { raftActor } from '../raft/raft.js';
import { requestsActor } from '../requests/requests.js';
import { snapshotActor } from '../snapshot/snapshot.js';
import { stateActor } from '../state/state.js';
import { watchHubActor } from '../watch-hub/watch-hub.js';
import { membersActor } from '../members/members.js';
import type { changeMachine } from '../../machines/members/change.machine.js';

/** What a node is made of. */
export interface NodeParts {
  readonly ports: NodePorts;
  readonly services: NodeServices;
  readonly settings: NodeSettings;
}

export interface NodeActorsInput extends NodeParts {
  readonly owner: Owner;
  readonly self: Self;
  readonly cluster: ClusterId;
  readonly configuration: Configuration;
  readonly raft: RaftInput;
}

export function nodeActorsMachine(ports: NodePorts, raft: typeof raftActor, change: typeof changeMachine) {
  const inputOf = (node: NodeActorsInput) => ({
    ...node,
    change,
    applied: node.raft.flushedIndex,
    committed: node.raft.hardState.commitIndex,
  });
  // By system id, in the order of their start. Raft emits effects as it starts, so their receivers come before it.
  const actors: Record<string, AnyActorLogic> = {
    log: logActor,
    apply: applyActor,
    state: withFailureOrigin(stateActor(ports.kv, ports.vitals)),
    backup: backupActor,
    requests: requestsActor,
    watchHub: watchHubActor,
    eventFeed: eventFeedActor,
    inspector: inspectorActor,
    backupSchedule: backupScheduleActor,
    compactor: compactorActor,
    hashCheck: hashCheckActor,
    coordination: coordinationActor,
    leaseTicker: leaseTickerActor,
    snapshot: snapshotActor,
    members: membersActor,
    peers: peersActor,
    raft: withFailureOrigin(raft),
    beat: beatActor,
  } satisfies EveryActor<ReturnType<typeof inputOf>>;
  return setup({ types: { context: {} as NodeActorsInput, input: {} as NodeActorsInput }, actors }).createMachine({
    // The inspection feed shows this id.
    id: 'rooms',
    context: ({ input }) => input,
    invoke: Object.keys(actors).map((name) => ({
      src: name,
      systemId: name,
      input: ({ context }: { context: NodeActorsInput }) => (name === 'raft' ? context.raft : inputOf(context)),
    })),
  });
}

/** Makes the compiler check that each address has an actor, and that each actor gets the input that it asks for. */
type EveryActor<Input> = Record<Exclude<Address, 'node'>, { getInitialSnapshot: (scope: never, input: Input) => void }>;

/** The same chart, whose failures name their actor and message like those of the other actors. */
function withFailureOrigin(chart: AnyStateMachine): AnyStateMachine {
  const transition: AnyStateMachine['transition'] = (snapshot, event: { type: string }, scope) => {
    try {
      return chart.transition(snapshot, event, scope);
    } catch (error) {
      throw withOrigin(error, scope, event.type);
    }
  };
  return Object.create(chart, { transition: { value: transition } }) as AnyStateMachine;
}
