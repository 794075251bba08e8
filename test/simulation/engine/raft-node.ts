/** One raft machine with the thinnest possible actors around it: a log, a state that is one number, messages. */
import { createActor } from 'xstate';
import { unreachable } from '../../../common/base/invariant.js';
import type {
  Configuration,
  Effect,
  Envelope,
  MemberId,
  RaftEvent,
  Role,
  SnapshotOffer,
  Term,
} from '../../../common/raft-types.js';
import type { RaftContext, RaftInput } from '../../../machines/raft/context.js';
import { withDirectSteps } from '../../../machines/direct-steps.js';
import { termAt } from '../../../machines/raft/unstable-log.js';
import { createIncarnation, type Incarnation } from '../../../test-kit/testing/simulated/incarnation.js';
import { createLogActor, createStateActor } from './raft-actors.js';
import type { RaftDisk, RaftPorts } from './raft-ports.js';

export interface RaftNode {
  readonly disk: RaftDisk;
  readonly incarnation: Incarnation;
  readonly role: Role;
  readonly serving: Term | null;
  readonly leader: MemberId | null;
  readonly configuration: Configuration | null;
  context(): RaftContext;
  send(event: RaftEvent): void;
  /** The process is gone; a write that was on its way may have happened. */
  end(): void;
}

export function startRaftNode(disk: RaftDisk, ports: RaftPorts): RaftNode {
  const { world, checks } = ports;
  const incarnation = createIncarnation(world);
  const node = {
    disk,
    incarnation,
    role: 'follower' as Role,
    serving: null as Term | null,
    leader: null as MemberId | null,
  };
  let configuration: Configuration | null = null;
  let fetching: SnapshotOffer | null = null;
  disk.epoch++;
  checks.started(disk);

  const chart = ports.machine.provide({
    actions: { ready: (_, { effects }) => effects.forEach((effect) => handle(ports.effect(effect))) },
  });
  // As in a node that is not inspected.
  const logic = withDirectSteps(chart, () => false);
  const actor = createActor(logic, { input: inputOf(disk, ports), clock: incarnation.clock });
  const sendEvent = (event: RaftEvent): void => {
    if (incarnation.state !== 'running') return incarnation.reach(() => sendEvent(event));
    actor.send(event);
    const { context } = actor.getSnapshot();
    checks.stepped(context);
    if (event.type !== 'log.persisted' || incarnation.state !== 'running') return;
    checks.believes(disk, context.persistedIndex, termAt(context, context.persistedIndex));
  };

  const log = createLogActor(disk, ports, incarnation, { send: sendEvent, deliver });
  const state = createStateActor(disk, ports, incarnation, sendEvent);

  function deliver(message: Envelope): void {
    if (message.to === 'self') return sendEvent(message.message);
    checks.messageLeaves(disk, message.to, message.message);
    ports.send(disk.id, message.to, message.message);
  }

  function handle(effect: Effect): void {
    if (incarnation.state === 'over') return;
    switch (effect.type) {
      case 'persist':
      case 'trimLog':
        return log.add(effect);
      case 'send':
        return effect.messages.forEach(deliver);
      case 'apply':
        return state.apply(effect.entries);
      case 'confirmAppended':
        return ports.watch.appended(disk.id, effect);
      case 'rejectProposals':
        return ports.watch.refused(disk.id, effect.ids);
      case 'answerRead':
        return state.whenApplied(effect.index, () => ports.watch.readAnswered(disk.id, effect, disk.state.index));
      case 'cancelReads':
        return ports.watch.readsVoided(disk.id, effect);
      case 'startServing':
        node.serving = effect.term;
        return;
      case 'stopServing':
        node.serving = null;
        return;
      case 'reportStatus':
        [node.role, node.leader, configuration] = [effect.role, effect.leader, effect.configuration];
        world.note(effect.role, effect.term);
        return checks.announced(disk, effect.role, effect.term);
      case 'prepareSnapshot':
        incarnation.reachAfter(ports.duration('snapshot'), () => {
          const snapshot = { ...disk.state, id: `${disk.epoch}-${world.steps}`, size_bytes: 1000 };
          sendEvent({ type: 'snapshot.prepared', to: effect.to, snapshot });
        });
        return;
      case 'fetchSnapshot': {
        const { snapshot } = effect;
        fetching = snapshot;
        incarnation.reachAfter(ports.duration('snapshot'), () => {
          if (fetching !== snapshot) return;
          fetching = null;
          log.add({ type: 'install', mark: snapshot });
        });
        return;
      }
      case 'abandonSnapshot': {
        if (fetching === null) return;
        const { index } = fetching;
        fetching = null;
        return incarnation.reach(() => sendEvent({ type: 'snapshot.failed', index, reason: 'given up' }));
      }
      case 'dropSnapshot':
      case 'leaveCluster':
        return;
      default:
        return unreachable(effect);
    }
  }

  actor.subscribe({
    error: (error) => {
      incarnation.end();
      ports.failed(disk.id, error);
    },
  });
  actor.start();
  const tick = (): void => {
    if (actor.getSnapshot().status !== 'active') return;
    sendEvent({ type: 'tick', now_ms: incarnation.clock.now_ms() });
    incarnation.clock.setTimeout(tick, ports.tick_ms);
  };
  incarnation.clock.setTimeout(tick, ports.tick_ms * world.chance.fraction());
  return {
    disk,
    incarnation,
    get role() {
      return node.role;
    },
    get serving() {
      return node.serving;
    },
    get leader() {
      return node.leader;
    },
    get configuration() {
      return configuration;
    },
    context: () => actor.getSnapshot().context,
    send: sendEvent,
    end() {
      incarnation.end();
      log.end();
    },
  };
}

function inputOf(disk: RaftDisk, ports: RaftPorts): RaftInput {
  const { log, state } = disk;
  return {
    self: disk.id,
    hardState: log.hardState,
    log,
    configurations: log.configurations(),
    flushedIndex: state.index,
    seed: ports.world.chance.below(0, 2 ** 32),
    needsSnapshot: log.start.index > state.index,
    settings: ports.settings,
  };
}
