/** A member's summary for the inspection feed, read from its Raft chart and its store. */
import { hex16 } from '../../common/base/bytes.js';
import { feedProgressStates } from '../../common/compat/feed-names.js';
import type { MemberSummaryReport, ReportedLine, ReportedMembership } from '../../common/api/inspection.js';
import { findMember, membersOf } from '../../common/api/members.js';
import { isPublicField } from '../../common/log-codes.js';
import type { LoggedEvent } from '../../common/operations/status.js';
import type { ClusterId, MemberId } from '../../common/raft-types.js';
import type { RaftContext } from '../../machines/raft/context.js';
import { activeConfiguration, configurationAt, isVoter } from '../../machines/raft/membership.js';
import { roleOf } from '../../machines/raft/raft.machine.js';
import { lastIndex } from '../../machines/raft/unstable-log.js';
import type { System } from '../shared/messages/dispatch.js';
import type { NodePorts } from '../shared/ports.js';
import { raftNow, isResponsive } from '../shared/views/raft.js';
import { stateOf, nameOf } from '../shared/responses/member-list.js';

/** An inspection begins with the lines of this time, so that none is lost while it is started again. */
const EARLIER_MS = 10_000;
const LINES_MAX = 32;

/** The name of a member, or its id if it is not in the cluster. */
export function memberName(system: System, id: MemberId): string {
  const raft = raftNow(system);
  return nameOf(id, raft === undefined ? { voters: [], learners: [] } : activeConfiguration(raft.context));
}

export function memberSummaryOf(
  system: System,
  { kv, peers }: Pick<NodePorts, 'kv' | 'peers'>,
  cluster: ClusterId,
  requests: number,
): Omit<MemberSummaryReport, 'type' | 'createdAt' | 'client_requests' | 'sent' | 'actors'> | null {
  const raft = raftNow(system);
  if (raft === undefined) return null;
  const { context } = raft;
  const { hardState, leader, progress } = context;
  const name = (id: MemberId | null): string | null => (id === null ? null : memberName(system, id));
  const membership = membershipOf(context, cluster);
  return {
    role: roleOf(raft),
    term: hardState.currentTerm,
    leader: name(leader),
    vote: name(hardState.votedFor),
    commit: hardState.commitIndex,
    applied: kv.applied.index,
    last: lastIndex(context),
    revision: kv.status.revision,
    db_size: kv.status.db_size,
    requests,
    peers: [...progress].map(([id, peer]) => ({
      name: memberName(system, id),
      state: feedProgressStates[peer.state],
      match: peer.matchIndex,
      next: peer.nextIndex,
      voter: isVoter(context, id),
      id: hex16(id),
      responsive: isResponsive(context, peer),
      round_trip_ms: peers.meters.members.get(id)?.roundTrip.least_ms ?? 0,
    })),
    id: hex16(context.self),
    nats_server: peers.natsServer,
    ...(membership !== undefined && { membership }),
  };
}

/** Returns a function that gives each line about the member's state once. Lines about single requests are left out. */
export function lineReader({ host, clock }: Pick<NodePorts, 'host' | 'clock'>): () => readonly ReportedLine[] {
  const from_ms = clock.wall_ms() - EARLIER_MS;
  const read = new WeakSet<LoggedEvent>();
  return () => {
    const fresh = (host?.events?.() ?? []).filter((line) => line.at_ms >= from_ms && !read.has(line));
    for (const line of fresh) read.add(line);
    return fresh
      .filter(({ code }) => code !== 'other' && code !== 'slow-request')
      .slice(-LINES_MAX)
      .map((line) => ({
        ...line,
        fields: Object.fromEntries(line.fields.filter(isPublicField).map(({ name, value }) => [name, value])),
      }));
  };
}

function membershipOf({ configurations, hardState }: RaftContext, cluster: ClusterId): ReportedMembership | undefined {
  const committed = configurationAt(configurations, hardState.commitIndex);
  if (committed === undefined || committed.configuration.voters.length === 0) return undefined;
  const { configuration, index } = committed;
  const members = membersOf(configuration).map((member) => {
    const replaced = findMember(configuration, member.replaces);
    return {
      id: hex16(member.id),
      name: member.name,
      state: stateOf(configuration, member),
      ...(replaced !== undefined && { replaces: hex16(replaced.id) }),
    };
  });
  return { cluster: hex16(cluster), index, members };
}
