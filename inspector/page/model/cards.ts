/** What each member's card says, and whether that is trouble. The banner is made from the same cards. */
import { grouped, listed } from '../../../common/text/amounts.js';
import { type Drill, drillText } from '../../../doctor/incidents/drills.js';
import type { EventLog } from './event-log.js';
import { agoText } from './format.js';
import { leaderOf, type MemberStatus, progressText, unresponsiveTo } from './member-status.js';
import type { Member } from './member.js';

export interface Card {
  readonly name: string;
  readonly status: MemberStatus;
  /** The line below the name. */
  readonly text: string;
  /** A sentence for the banner. It stays the same for as long as the trouble does. */
  readonly trouble?: string;
  /** Set if the member itself is away, and does not only miss another. */
  readonly cause?: 'drill' | 'fault';
}

/** The cluster at one time. */
interface Moment {
  readonly members: ReadonlyMap<string, Member>;
  readonly ages_ms: ReadonlyMap<string, number>;
  /** The drills that keep a member away at that time. */
  readonly drills: readonly Drill[];
  readonly eventLog: EventLog;
}

const drilled: Readonly<Record<string, string>> = {
  pause: 'Paused',
  isolate: 'Cut off',
  stop: 'Stopped',
  kill: 'Killed',
};

export function cardOf(name: string, status: MemberStatus, moment: Moment): Card {
  const member = moment.members.get(name);
  const drill = moment.drills.findLast((each) => each.member === name);
  if (status.kind === 'unheard' || member === undefined) return { name, status, text: lastReportText(status) };
  const isReporting = status.kind === 'reporting';
  // A member that has restarted reports the end of its drill with its first summary.
  if (drill !== undefined && member.summary !== null) {
    const text = isReporting ? `${drilled[drill.name]} in a drill` : lastReportText(status);
    return { name, status, text, trouble: `${name} ${drillText({ ...drill, isOpen: true })}.`, cause: 'drill' };
  }
  if (!isReporting) {
    const fault = status.kind === 'silent' ? 'is unreachable' : 'still leads a term that has ended';
    return { name, status, text: lastReportText(status), trouble: `${name} ${fault}.`, cause: 'fault' };
  }
  return { name, status, ...placeOf(member, moment) };
}

/** Whom a reporting member leads or follows. */
function placeOf(member: Member, { members, ages_ms, eventLog }: Moment): Pick<Card, 'text' | 'trouble'> {
  const { name, summary } = member;
  if (summary === null) return { text: '', trouble: `${name} is starting.` };
  if (summary.role === 'leader') {
    const silent = listed(unresponsiveTo(member));
    if (silent === '') return { text: `Has committed entry ${grouped(summary.commit)}` };
    return { text: `No response from ${silent}`, trouble: `The leader ${name} gets no response from ${silent}.` };
  }
  if (summary.leader === null) return { text: 'Has no leader', trouble: `${name} has no leader.` };
  const leader = leaderOf(members, ages_ms);
  const progress = leader?.name === summary.leader ? progressText(eventLog, leader, member) : '';
  return { text: `Follows ${summary.leader}${progress && `, ${progress}`}` };
}

/** Describes the last report of a member whose role may no longer hold. */
function lastReportText({ kind, role, age_ms, successor }: MemberStatus): string {
  if (age_ms === Infinity) return 'No reports yet';
  if (kind === 'outdated') return `${successor?.name} has ${successor?.isLeader ? 'won' : 'reached'} a later term`;
  return `Last seen ${agoText(age_ms)}${role && ` as ${role}`}`;
}

export const leaderIn = (cards: readonly Card[]): Card | undefined =>
  cards.find(({ status }) => status.kind === 'reporting' && status.role === 'leader');

/** What the cards say about the cluster's health, and since when. */
export interface Situation {
  readonly key: string;
  /** By the page's clock. -Infinity if the page has seen no other. */
  readonly since_ms: number;
}

export function situationAfter(before: Situation | undefined, cards: readonly Card[], now_ms: number): Situation {
  const leader = leaderIn(cards);
  const troubles = cards.flatMap(({ trouble }) => trouble ?? []);
  const key = [...troubles, ...(leader ? [leader.name, leader.status.term] : [])].join(' ');
  const isFirst = before === undefined || (before.key === '' && before.since_ms === -Infinity);
  if (isFirst) return { key, since_ms: -Infinity };
  return key === before.key ? before : { key, since_ms: now_ms };
}
