/** The parent machine of a member's actors. They start together, and the failure of one stops them all. */
import { setup } from 'xstate';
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
import type { NodeServices } from '../shared/services/services.js';
import { hashCheckActor } from '../hash-check/hash-check.js';
import { inspectorActor } from '../inspector/inspector.js';
import { leaseTickerActor } from '../lease-ticker/lease-ticker.js';
import { logWriterActor } from '../log/log.js';
import { peersActor } from '../peers/peers.js';
import type { NodePorts, NodeSettings, Owner } from '../shared/ports.js';
import type { raftActor } from '../raft/raft.js';
import { requestsActor } from '../requests/requests.js';
import { snapshotActor } from '../snapshot/snapshot.js';
import { stateWriterActor } from '../state/state.js';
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
  return setup({
    types: { context: {} as NodeActorsInput, input: {} as NodeActorsInput },
    actors: {
      raft,
      log: logWriterActor(ports),
      apply: applyActor(ports),
      state: stateWriterActor(ports.kv, ports.vitals),
      backup: backupActor,
      requests: requestsActor,
      peers: peersActor,
      members: membersActor(change),
      snapshot: snapshotActor,
      backupSchedule: backupScheduleActor,
      compactor: compactorActor,
      hashCheck: hashCheckActor,
      leaseTicker: leaseTickerActor,
      coordination: coordinationActor,
      watchHub: watchHubActor,
      eventFeed: eventFeedActor,
      inspector: inspectorActor,
      beat: beatActor,
    },
  }).createMachine({
    // The inspection feed shows this id, so it keeps its released spelling.
    id: 'rooms',
    context: ({ input }) => input,
    // Raft emits effects as it starts, so their receivers start before it. `beat` starts last.
    invoke: [
      { src: 'log', systemId: 'log' },
      { src: 'apply', systemId: 'apply' },
      { src: 'state', systemId: 'state' },
      { src: 'backup', systemId: 'backup', input: ({ context }) => context },
      {
        src: 'requests',
        systemId: 'requests',
        input: ({ context }) => ({
          ...context,
          applied: context.raft.flushedIndex,
          committed: context.raft.hardState.commitIndex,
        }),
      },
      { src: 'watchHub', systemId: 'watchHub', input: ({ context }) => context },
      { src: 'eventFeed', systemId: 'eventFeed', input: ({ context }) => context },
      { src: 'inspector', systemId: 'inspector', input: ({ context }) => context },
      { src: 'backupSchedule', systemId: 'backupSchedule', input: ({ context }) => context },
      { src: 'compactor', systemId: 'compactor', input: ({ context }) => context },
      { src: 'hashCheck', systemId: 'hashCheck', input: ({ context }) => context },
      { src: 'coordination', systemId: 'coordination', input: ({ context }) => context },
      { src: 'leaseTicker', systemId: 'leaseTicker', input: ({ context }) => context },
      { src: 'snapshot', systemId: 'snapshot', input: ({ context }) => context },
      { src: 'members', systemId: 'members', input: ({ context }) => context },
      { src: 'peers', systemId: 'peers', input: ({ context }) => context },
      { src: 'raft', systemId: 'raft', input: ({ context }) => context.raft },
      {
        src: 'beat',
        systemId: 'beat',
        input: ({ context }) => ({ ...context.ports, settings: context.settings }),
      },
    ],
  });
}
