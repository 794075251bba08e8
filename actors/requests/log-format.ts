/** What a leader may write into the log: formats that every member knows, and a principal once there are users. */
import { type Author, type CommandBody, formatOf } from '../../common/operations/commands.js';
import { errorOf, type QuorateError } from '../../common/api/errors.js';
import { CONFIGURATION_FORMAT, membersOf } from '../../common/api/members.js';
import type { Principal } from '../../common/api/principal.js';
import { AUTH_FORMAT } from '../../common/auth/accounts.js';
import { membersKnowing, notCapable, UNGATED_COMMAND_FORMAT } from '../../machines/members/format-gate.js';
import type { RequestsState } from './state.js';

/** The error for a command that some member may be unable to read, or null. */
export function errorInFormat({ memberState, ports }: RequestsState, body: CommandBody): QuorateError | null {
  const format = formatOf(body);
  if (format <= (ports.kv.auth.isInUse ? AUTH_FORMAT : UNGATED_COMMAND_FORMAT)) return null;
  if (memberState.raftStatus === null) return errorOf('NotLeader');
  const capable = membersKnowing(format, memberState.reports, ports.peers);
  const lacking = membersOf(memberState.raftStatus.configuration).filter(({ id }) => !capable.has(id));
  return lacking.length === 0 ? null : notCapable(format, lacking);
}

/** [safety] From the moment that the first auth write is admitted, a node that cannot read it may not join. */
export function formatNeeded({ ports, hasProposedAuth, reads, servingFrom }: RequestsState): number | null {
  if (hasProposedAuth || ports.kv.auth.isInUse) return AUTH_FORMAT;
  return reads.applied < servingFrom ? null : CONFIGURATION_FORMAT;
}

/** [safety] A cluster that never had users logs no principal, so its entries keep their formats. */
export function authorOf({ ports, hasProposedAuth }: RequestsState, principal: Principal): Author | undefined {
  const isKnown = principal.type === 'user' || principal.type === 'member';
  return isKnown && (hasProposedAuth || ports.kv.auth.isInUse) ? principal : undefined;
}
