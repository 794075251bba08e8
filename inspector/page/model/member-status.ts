/** A member's current status: its last reported role, the age of that report, and whether it still holds. */
import { KILLED, type MemberSummaryReport } from '../../../common/api/inspection.js';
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
  if (!peer.responsive) return 'does not respond to it';
  const due_ms = Number(leader.summary.createdAt) - confirms_within_ms;
  const due = eventLog.of(leader.name).summaries.findLast(({ at_ms }) => at_ms <= due_ms)?.summary.commit;
  if (peer.match >= (due ?? leader.summary.commit)) return 'up to date';
  return due === undefined ? '' : `${grouped(leader.summary.commit - peer.match)} behind`;
}

/** The followers that do not respond to this leader. */
export const unresponsiveIn = ({ peers }: MemberSummaryReport): readonly string[] =>
  peers.filter(({ responsive }) => responsive === false).map(({ name }) => name);

/** Ten seconds of a member's summaries. An older verdict is never shown. */
const recent_max = 50;

/** Something that makes an earlier verdict obsolete. */
export interface Change {
  readonly age_ms: number;
  readonly text: string;
}

/** The latest kill, return of a member, or change of the leader or of the followers that respond to it. */
export function lastChange(
  eventLog: EventLog,
  members: ReadonlyMap<string, Member>,
  ages_ms: ReadonlyMap<string, number>,
): Change | undefined {
  const changes: Change[] = [];
  for (const { name, at_ms, ended } of members.values()) {
    const silent_ms = ages_ms.get(name) ?? Infinity;
    if (ended === KILLED) changes.push({ age_ms: silent_ms, text: `${name} was killed.` });
    const { roles, summaries } = eventLog.of(name);
    const led = summaries.slice(-recent_max).filter(({ summary }) => summary.role === 'leader');
    const missed = led.map(({ summary }) => unresponsiveIn(summary).join(', '));
    const turn = led[missed.findLastIndex((names, index) => index > 0 && names !== missed[index - 1])];
    if (turn !== undefined) {
      const text = missed.at(-1) ? `gets no response from ${missed.at(-1)}` : 'hears from all members';
      changes.push({ age_ms: silent_ms + at_ms - turn.at_ms, text: `The leader ${name} ${text}.` });
    }
    for (const [index, span] of roles.entries()) {
      const text = changeText(roles[index - 1]?.role, span.role);
      if (text !== undefined) changes.push({ age_ms: silent_ms + at_ms - span.at_ms, text: `${name} ${text}.` });
    }
  }
  return changes.sort((a, b) => a.age_ms - b.age_ms)[0];
}

function changeText(before: string | undefined, role: string): string | undefined {
  if (before === undefined || role === '') return undefined;
  if (role === 'leader') return 'is the leader';
  if (before === 'leader') return 'is no longer the leader';
  return before === '' ? 'is reporting' : undefined;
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
