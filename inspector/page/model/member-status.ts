/** A member's current status: its last reported role, the age of that report, and whether it still holds. */
import { KILLED } from '../../../common/api/inspection.js';
import { grouped } from '../../../common/text/amounts.js';
import type { EventLog } from './event-log.js';
import { member_silent_ms } from './freshness.js';
import { type Member, roleOf } from './member.js';

export interface MemberStatus {
  /** `outdated`: it still acts as the leader of a term that has ended. `unheard`: the page cannot tell how it is. */
  readonly kind: 'reporting' | 'outdated' | 'silent' | 'unheard';
  /** The role in its last report, or '' if it is unknown. */
  readonly role: string;
  readonly term: number;
  readonly age_ms: number;
  /** A member with a higher term than this leader's. Null if there is none, or if this member is not a leader. */
  readonly successor: { readonly name: string; readonly term: number; readonly isLeader: boolean } | null;
}

/** `age_ms`: how long ago it reported; undefined: it never did. */
export function statusOf(name: string, members: ReadonlyMap<string, Member>, age_ms: number | undefined): MemberStatus {
  const member = members.get(name);
  const role = member === undefined ? '' : roleOf(member);
  if (member === undefined || age_ms === undefined) {
    return { kind: 'unheard', role, term: 0, age_ms: Infinity, successor: null };
  }
  const term = termOf(member);
  const successor = role === 'leader' ? successorOf(term, members) : null;
  const isSilent = age_ms > member_silent_ms || member.ended === KILLED;
  const kind = isSilent ? 'silent' : successor === null ? 'reporting' : 'outdated';
  return { kind, role, term, age_ms, successor };
}

/** The member that is reporting as leader, and whose term is not known to be over. */
export function leaderOf(
  members: ReadonlyMap<string, Member>,
  ages_ms: ReadonlyMap<string, number>,
): Member | undefined {
  return members.values().find(({ name }) => {
    const { kind, role } = statusOf(name, members, ages_ms.get(name));
    return kind === 'reporting' && role === 'leader';
  });
}

/** Longer than the pause drill, so that a paused member is not taken for a dead one. */
const ended_after_ms = 4_000;

/** Whether its process seems to be gone: it is silent after its final frame, or has been silent for a long time. */
export function hasEnded(member: Member | undefined, age_ms = Infinity): boolean {
  const hasSentLastFrame = member !== undefined && member.ended !== '';
  return age_ms > (hasSentLastFrame ? member_silent_ms : ended_after_ms);
}

/** A new leader's `match` is 0 until the member answers. That says nothing about the member's log. */
export const knownMatch = (match: number): number | null => (match === 0 ? null : match);

/** A healthy follower confirms a committed entry well within this time. */
const confirms_within_ms = 1_000;

/** How far a follower is, by the leader's reports alone. Its own are of another age, and cannot be compared. */
export function progressText(eventLog: EventLog, leader: Member, follower: Member): string {
  const peer = leader.summary?.peers.findLast(({ id, name }) => (id ? id === follower.id : name === follower.name));
  if (leader.summary === null || peer === undefined || knownMatch(peer.match) === null) return '';
  if (unresponsiveTo(leader).includes(peer.name)) return 'does not respond to it';
  const due_ms = Number(leader.summary.createdAt) - confirms_within_ms;
  const due = eventLog.of(leader.name).summaries.findLast(({ at_ms }) => at_ms <= due_ms)?.summary.commit;
  if (peer.match >= (due ?? leader.summary.commit)) return 'up to date';
  return due === undefined ? '' : `${grouped(leader.summary.commit - peer.match)} behind`;
}

/** The followers that do not respond to this leader. A new leader has yet to hear from any. */
export function unresponsiveTo({ summary, trail }: Member): readonly string[] {
  const isNew = trail.length > 1 && Number(summary?.createdAt) - (trail.at(-1)?.at_ms ?? 0) < confirms_within_ms;
  return isNew ? [] : (summary?.peers.filter(({ responsive }) => !responsive).map(({ name }) => name) ?? []);
}

/** The member with the highest term above `term`. Among members of one term, the leader is preferred. */
function successorOf(term: number, members: ReadonlyMap<string, Member>): MemberStatus['successor'] {
  const later = [...members.values()]
    .map((member) => ({ name: member.name, term: termOf(member), isLeader: roleOf(member) === 'leader' }))
    .filter((each) => each.term > term)
    .sort((a, b) => b.term - a.term || Number(b.isLeader) - Number(a.isLeader));
  return later[0] ?? null;
}

/** The chart reports a new term slightly before the summary does. Terms never decrease, so the highest is current. */
function termOf({ summary, actors }: Member): number {
  const terms = [...actors.values()].filter(({ name }) => name === 'raft').map(({ context }) => termIn(context));
  return Math.max(summary?.term ?? 0, ...terms);
}

function termIn(context: unknown): number {
  const { hardState } = (context ?? {}) as { readonly hardState?: Readonly<Record<string, unknown>> };
  const term = hardState?.['currentTerm'];
  return typeof term === 'number' ? term : 0;
}
