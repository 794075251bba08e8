/** The rows of the membership table: each id's state, with its progress as the leader reports it. */
import type { MemberSummaryReport } from '../../../common/api/inspection.js';
import { counted, grouped } from '../../../common/text/amounts.js';
import { knownMatch, leaderOf } from './member-status.js';
import type { Member } from './member.js';
import { type ListedMember, shortId } from './membership.js';

export interface MembershipRow extends ListedMember {
  /** The share of the committed log that a started learner has. Null for other members, or if no leader knows it. */
  readonly progress: number | null;
  readonly note: string;
}

export function membershipRows(
  listed: readonly ListedMember[],
  members: ReadonlyMap<string, Member>,
  ages_ms: ReadonlyMap<string, number>,
): readonly MembershipRow[] {
  const leader = leaderOf(members, ages_ms);
  return listed
    .map((member) => rowOf(member, listed, leader?.summary ?? null))
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
}

function rowOf(
  member: ListedMember,
  listed: readonly ListedMember[],
  leader: MemberSummaryReport | null,
): MembershipRow {
  const { id, state, replaces } = member;
  const peer = state === 'unstarted' ? undefined : leader?.peers.find((each) => each.id === id);
  const successor = listed.find((each) => each.replaces === id);
  const commit = Math.max(1, leader?.commit ?? 0);
  const match = peer !== undefined && state !== 'voter' ? knownMatch(peer.match) : null;
  const received = match === null ? null : Math.min(match, commit);
  const notes = [
    leader?.id === id && 'leader',
    replaces !== undefined && `replaces ${shortId(replaces)}`,
    successor !== undefined && `being replaced by ${shortId(successor.id)}`,
    state === 'unstarted' && 'waiting for its node to start',
    peer?.responsive === false && 'not responding to the leader',
    peer?.responsive === true && peer.state === 'snapshotting' && 'receiving a snapshot',
    received !== null && `has ${grouped(received)} of ${counted(commit, 'entry', 'entries')}`,
  ];
  return { ...member, progress: received === null ? null : received / commit, note: notes.filter(Boolean).join('; ') };
}
