/** Drills: faults that an operator orders at one member, to see what the protocol does about them. */
import { badRequest } from '../../common/api/errors.js';
import { type Drill, KILLED } from '../../common/api/inspection.js';
import { membersOf } from '../../common/api/members.js';
import { unreachable } from '../../common/base/invariant.js';
import { limits } from '../../common/limits.js';
import type { Role } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import { roleOf } from '../../machines/raft/raft.machine.js';
import type { DrillOrder } from '../shared/messages/inspector.js';
import { post, postIfOpen, type System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import { raftNow } from '../shared/views/raft.js';

/** Lets the answer, and an inspection's frame with the drill's log line, be sent before the fault begins. */
const FAULT_DELAY_MS = limits.inspection_frame_ms + 50;

/** Resolves with a description of the drill's effect, or rejects with InvalidArgument if it cannot run here now. */
export async function runDrill(
  { ports, system }: { readonly ports: Pick<NodePorts, 'drill' | 'clock' | 'logger'>; readonly system: System },
  { drill, for_ms, member }: DrillOrder,
  endInspections: (why: string) => void,
): Promise<string> {
  const { drill: faults, clock, logger } = ports;
  const soon = (work: () => void): void => void clock.setTimeout(work, FAULT_DELAY_MS);
  if (faults === null) throw badRequest(`drill.${drill}: this member was not started with --drill`);
  /** Call it once the drill can no longer be refused. `length_ms` is 0 unless its fault ends by itself. */
  const begin = (length_ms: number, fields: object = {}): void => {
    logger.warn('drill requested', { drill, for_ms, ...fields, code: 'drill' });
    postIfOpen(system, 'peers', { type: 'drill', for_ms: length_ms });
    if (length_ms > 0)
      clock.setTimeout(() => logger.info('drill ended', { code: 'recovered', ends: 'drill' }), length_ms);
  };
  switch (drill) {
    case 'pause':
      soon(() => faults.pause(for_ms));
      begin(FAULT_DELAY_MS + for_ms);
      return `pausing for ${for_ms} ms`;
    case 'isolate':
      faults.isolate(for_ms);
      begin(for_ms, { from: peerNames(system) });
      return `cut off from its peers for ${for_ms} ms`;
    case 'stop':
      begin(0);
      soon(() => system.get('node')?.send({ type: 'stop' }));
      return 'shutting down';
    case 'kill':
      begin(0);
      soon(() => {
        // End the inspections first, so that their last frames show the time of the kill.
        endInspections(KILLED);
        clock.soon(() => faults.kill());
      });
      return 'exiting immediately';
    case 'start':
      await faults.start(member);
      logger.info('drill requested', { drill, member, code: 'drill' });
      return 'quorate up is restarting the member';
    case 'transfer':
      contextAs('leader', system, drill);
      begin(0);
      post(system, 'requests', { type: 'handOver', target: null, reason: 'drill' });
      return 'transferring leadership';
    case 'campaign': {
      const { leader, hardState } = contextAs('follower', system, drill);
      if (leader === null)
        throw badRequest(`drill.campaign: this member has no leader, and will start an election by itself`);
      begin(0);
      // The message that the leader would send to transfer leadership to this member (thesis §3.10).
      post(system, 'raft', { type: 'timeoutNow', from: leader, term: hardState.currentTerm });
      return 'starting an election';
    }
    default:
      return unreachable(drill);
  }
}

/** The other members' names, with spaces between them. */
function peerNames(system: System): string {
  const context = raftNow(system)?.context;
  if (context === undefined) return '';
  const others = membersOf(activeConfiguration(context)).filter(({ id, name }) => id !== context.self && name !== '');
  return others.map(({ name }) => name).join(' ');
}

/** Returns Raft's context. Throws unless this member has the role that the drill needs. */
function contextAs(role: Role, system: System, drill: Drill): RaftContext {
  const raft = raftNow(system);
  if (raft === undefined || roleOf(raft) !== role) {
    throw badRequest(`drill.${drill}: this member is not a ${role}`);
  }
  return raft.context;
}
