/** What a leader may write into the log: formats that every member knows, and a principal once there are users. */
import { type Author, type CommandBody, formatOf } from '../../../common/operations/commands.js';
import { errorOf, type QuorateError } from '../../../common/api/errors.js';
import { CONFIGURATION_FORMAT, membersOf } from '../../../common/api/members.js';
import type { Principal } from '../../../common/api/principal.js';
import { AUTH_FORMAT } from '../../../common/auth/accounts.js';
import { TIMELINE_FORMAT } from '../../../common/operations/timeline.js';
import type { Member } from '../../../common/raft-types.js';
import type { KvStore } from '../../../store/ports.js';
import { membersKnowing, notCapable, UNGATED_COMMAND_FORMAT } from '../../../machines/members/format-gate.js';
import type { RequestsState } from '../state.js';

/** The newest format among the applied commands, which every member therefore knows. */
function formatInUse(kv: KvStore): number {
  if (kv.timelineOf(0) !== undefined) return TIMELINE_FORMAT;
  return kv.auth.isInUse ? AUTH_FORMAT : UNGATED_COMMAND_FORMAT;
}

/** The members that may be unable to read this format. Null until Raft has reported who the members are. */
export function membersLacking({ memberState, ports }: RequestsState, format: number): readonly Member[] | null {
  if (format <= formatInUse(ports.kv)) return [];
  if (memberState.raftStatus === null) return null;
  const capable = membersKnowing(format, memberState.reports, ports.peers);
  return membersOf(memberState.raftStatus.configuration).filter(({ id }) => !capable.has(id));
}

/** The error for a command that some member may be unable to read, or null. */
export function errorInFormat(state: RequestsState, body: CommandBody): QuorateError | null {
  const format = formatOf(body);
  const lacking = membersLacking(state, format);
  if (lacking === null) return errorOf('NotLeader');
  return lacking.length === 0 ? null : notCapable(format, lacking);
}

/**
 * The format that a node must know to join. Null while an entry of an earlier term may still raise it.
 * [safety] A format is required as soon as its first command is admitted.
 */
export function formatNeeded(state: RequestsState): number | null {
  const { ports, memberState, timelineTerm } = state;
  const inUse = formatInUse(ports.kv);
  if (inUse === TIMELINE_FORMAT || (timelineTerm !== null && timelineTerm === memberState.serving))
    return TIMELINE_FORMAT;
  if (state.reads.applied < state.servingFrom) return null;
  return state.hasProposedAuth || inUse === AUTH_FORMAT ? AUTH_FORMAT : CONFIGURATION_FORMAT;
}

/** [safety] A cluster that never had users logs no principal, so its entries keep their formats. */
export function authorOf({ ports, hasProposedAuth }: RequestsState, principal: Principal): Author | undefined {
  const isKnown = principal.type === 'user' || principal.type === 'member';
  return isKnown && (hasProposedAuth || ports.kv.auth.isInUse) ? principal : undefined;
}
