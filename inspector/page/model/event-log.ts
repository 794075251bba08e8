/** The event log in plain words (campaigns, new leaders, silent members), and each member's roles over time. */
import {
  type Inspected,
  type InspectionFrame,
  KILLED,
  type MemberSummaryReport,
  type ReportedLine,
} from '../../../common/api/inspection.js';
import { topOf } from './chart/chart.js';
import { member_silent_ms } from './freshness.js';
import { isRaft } from './member.js';
import { changesBetween, hasLeft, type ListedMember, type Membership, nextMembership, shortId } from './membership.js';

/** One line of the log. */
export interface LoggedEvent {
  readonly at_ms: number;
  readonly member: string;
  readonly text: string;
  /** `state`: the first role that the page saw. `membership`: a membership change. Neither is part of an incident. */
  readonly kind?: 'state' | 'membership' | undefined;
}
/** A line of a member's own log, by that member's clock. */
export interface MemberLine extends ReportedLine {
  readonly member: string;
}
/** The member's role from `at_ms` on. It is `NO_ROLE` while the member is silent. */
export interface RoleSpan {
  readonly at_ms: number;
  readonly role: string;
  readonly term: number;
}
export interface SummaryPoint {
  readonly at_ms: number;
  readonly summary: MemberSummaryReport;
}

export interface MemberHistory {
  /** The time of the member's last report. */
  readonly until_ms: number;
  readonly roles: readonly RoleSpan[];
  readonly summaries: readonly SummaryPoint[];
}

interface TrackedHistory {
  until_ms: number;
  roles: RoleSpan[];
  summaries: SummaryPoint[];
  /** Identifies one run of the member. Empty before its first frame. */
  life: string;
  /** The session ids of the Raft actors of that run. */
  raftActors: Set<string>;
  contact: 'unknown' | 'reporting' | 'silent';
}

const ENTRIES_MAX = 2_000;
const LINES_MAX = 500;
const NO_ROLE = '';

const CHANGED_ROLE: Readonly<Record<string, string>> = {
  follower: 'became a follower',
  learner: 'became a learner (no vote)',
  preCandidate: 'started a pre-vote (preCandidate)',
  candidate: 'started an election (candidate)',
  leader: 'became the leader',
  removed: 'is no longer a member',
};

/** The texts for the first role that the page sees. It is not a change: the member may have had it for days. */
const FIRST_ROLE: Readonly<Record<string, string>> = {
  follower: 'is a follower',
  learner: 'is a learner (no vote)',
  leader: 'is the leader',
};

const CHANGED_CONTACT = { reporting: 'is reachable again', silent: 'is unreachable: down, paused or partitioned' };

export class EventLog {
  readonly #histories = new Map<string, TrackedHistory>();
  readonly #memberships: Membership[] = [];
  #entries: LoggedEvent[] = [];
  #lines: readonly MemberLine[] = [];

  /** A new array whenever it changes. */
  get lines(): readonly MemberLine[] {
    return this.#lines;
  }

  get entries(): readonly LoggedEvent[] {
    return this.#entries;
  }

  get members(): readonly string[] {
    return [...this.#histories.keys()].sort();
  }

  of(member: string): MemberHistory {
    return this.#historyOf(member);
  }

  membershipAt(at_ms: number): readonly ListedMember[] {
    return this.#memberships.findLast((each) => each.at_ms <= at_ms)?.members ?? [];
  }

  add({ member, life, at_ms, events, ended }: InspectionFrame): void {
    const history = this.#historyOf(member);
    if (history.life !== life) {
      if (history.life !== '') this.#log(member, 'restarted', at_ms);
      history.life = life;
      history.raftActors = new Set();
    }
    history.until_ms = Math.max(history.until_ms, at_ms);
    for (const event of events) this.#addEvent(member, event, at_ms);
    if (ended === KILLED) this.#log(member, 'was killed', at_ms);
  }

  /** Records whether a member is reporting, from `at_ms` on. */
  heard(member: string, isReporting: boolean, at_ms: number): void {
    const history = this.#historyOf(member);
    const before = history.contact;
    const contact = isReporting ? 'reporting' : 'silent';
    // Only a member that was reporting can fall silent.
    if (contact === before || (contact === 'silent' && before === 'unknown')) return;
    history.contact = contact;
    history.until_ms = Math.max(history.until_ms, at_ms);
    const isRemoved = hasLeft(this.#memberships.at(-1)?.members ?? [], member, history.summaries.at(-1)?.summary.id);
    if (before !== 'unknown' && !isRemoved) this.#log(member, CHANGED_CONTACT[contact], at_ms);
    if (contact === 'silent') beginRole(history, isRemoved ? 'removed' : NO_ROLE, at_ms);
  }

  /** Leaves a gap in every member's roles until it reports again, and logs no silence. */
  suspend(): void {
    for (const [member, history] of this.#histories) {
      if (history.contact !== 'reporting') continue;
      history.contact = 'unknown';
      this.gap(member);
    }
  }

  /** Leaves such a gap for one member, from its last report on. */
  gap(member: string): void {
    const history = this.#historyOf(member);
    beginRole(history, NO_ROLE, history.until_ms);
  }

  /** Drops older entries. */
  forget(before_ms: number): void {
    this.#entries = this.#entries.filter(({ at_ms }) => at_ms >= before_ms);
    this.#lines = this.#lines.filter(({ at_ms }) => at_ms >= before_ms);
    while ((this.#memberships[1]?.at_ms ?? Infinity) <= before_ms) this.#memberships.shift();
    for (const history of this.#histories.values()) forgetBefore(history, before_ms);
  }

  #addEvent(member: string, event: Inspected, sent_ms: number): void {
    const history = this.#historyOf(member);
    const at_ms = Number(event.createdAt);
    if (event.type === '@xstate.actor' && isRaft(event.name)) history.raftActors.add(event.sessionId);
    if (event.type === 'quorate.standing') {
      for (const text of changeTexts(history.summaries.at(-1)?.summary, event)) this.#log(member, text, at_ms);
      addSummary(history, event, at_ms);
      this.#addMembership(event);
      for (const line of event.logged ?? []) this.#addLine({ ...line, member });
    }
    if (givesUpLeader(event)) this.#log(member, 'learned from NATS that the leader disconnected (leader.gone)', at_ms);
    // The first frame after a pause begins with events from before it, which do not end the silence.
    if (history.roles.at(-1)?.role === NO_ROLE && sent_ms - at_ms > member_silent_ms) return;
    this.#addRole(member, roleIn(event, history.raftActors), at_ms);
  }

  /** A new inspection repeats the latest lines. */
  #addLine(line: MemberLine): void {
    const isSame = (each: MemberLine) => each.at_ms === line.at_ms && JSON.stringify(each) === JSON.stringify(line);
    if (!this.#lines.some(isSame)) this.#lines = [...this.#lines, line].slice(-LINES_MAX);
  }

  #addRole(member: string, role: string, at_ms: number): void {
    const history = this.#historyOf(member);
    if (role === NO_ROLE || history.roles.at(-1)?.role === role) return;
    const lastKnown = history.roles.findLast((span) => span.role !== NO_ROLE)?.role;
    beginRole(history, role, at_ms);
    // After a silence the role may be unchanged.
    if (role === lastKnown) return;
    const firstText = lastKnown === undefined ? FIRST_ROLE[role] : undefined;
    if (firstText !== undefined) this.#log(member, firstText, at_ms, { kind: 'state' });
    else this.#log(member, CHANGED_ROLE[role] ?? `is ${role}`, at_ms);
  }

  #addMembership(summary: MemberSummaryReport): void {
    const last = this.#memberships.at(-1);
    const next = nextMembership(last, summary);
    if (next === undefined) return;
    // The terms of another cluster would be mistaken for this one's.
    if (last !== undefined && last.cluster !== next.cluster) this.#lines = [];
    this.#memberships.push(next);
    for (const { member, text } of changesBetween(last, next))
      this.#log(member, text, next.at_ms, { kind: 'membership' });
  }

  #log(member: string, text: string, at_ms: number, more?: Pick<LoggedEvent, 'kind'>): void {
    // Members' frames arrive interleaved, so entries are ordered by time.
    const index = this.#entries.findLastIndex((each) => each.at_ms <= at_ms) + 1;
    this.#entries.splice(index, 0, { at_ms, member, text, ...more });
    if (this.#entries.length > ENTRIES_MAX) this.#entries = this.#entries.slice(-ENTRIES_MAX / 2);
  }

  #historyOf(member: string): TrackedHistory {
    return this.#histories.getOrInsertComputed(member, emptyHistory);
  }
}

function emptyHistory(): TrackedHistory {
  return { until_ms: 0, roles: [], summaries: [], life: '', raftActors: new Set(), contact: 'unknown' };
}

/** Keeps the role that was current at that time, and at least one summary. */
function forgetBefore(history: TrackedHistory, before_ms: number): void {
  const first = history.roles.findLastIndex(({ at_ms }) => at_ms <= before_ms);
  history.roles = history.roles.slice(Math.max(0, first));
  const start = history.summaries.findIndex(({ at_ms }) => at_ms >= before_ms);
  history.summaries = start < 0 ? history.summaries.slice(-1) : history.summaries.slice(start);
}

/** A role is reported before its term is known here. It gets the last summary's term, which the next one corrects. */
function beginRole(history: TrackedHistory, role: string, at_ms: number): void {
  if (history.roles.at(-1)?.role === role) return;
  history.roles.push({ at_ms, role, term: history.summaries.at(-1)?.summary.term ?? 0 });
}

function addSummary({ summaries, roles }: TrackedHistory, summary: MemberSummaryReport, at_ms: number): void {
  summaries.push({ at_ms, summary });
  const last = roles.at(-1);
  if (last?.role === summary.role && last.term !== summary.term)
    roles[roles.length - 1] = { ...last, term: summary.term };
}

/** The lines for what has changed between two summaries of a member. */
function* changeTexts(before: MemberSummaryReport | undefined, { id, leader, role, term }: MemberSummaryReport) {
  if (before === undefined) return;
  if (id !== before.id) yield `changed its member ID from ${shortId(before.id)} to ${shortId(id)}`;
  const hasNewLeader = leader !== null && leader !== before.leader;
  if (hasNewLeader && role !== 'leader') yield `follows ${leader} in term ${term}`;
}

/** Whether the member stops following because NATS has reported that the leader is gone. */
function givesUpLeader(event: Inspected): boolean {
  if (event.type !== 'quorate.microstep' || event.event.type !== 'leader.gone') return false;
  return event.transitions.some(({ source, targets }) => source.endsWith('.following') && targets.length > 0);
}

/** A role is a top-level state of the Raft chart. The member's summary, `quorate.standing`, names it too. */
function roleIn(event: Inspected, raftActors: ReadonlySet<string>): string {
  switch (event.type) {
    case '@xstate.actor':
      return isRaft(event.name) ? topOf(event.snapshot.value) : NO_ROLE;
    case '@xstate.snapshot':
      return raftActors.has(event.sessionId) ? topOf(event.snapshot.value) : NO_ROLE;
    case 'quorate.microstep':
      return raftActors.has(event.sessionId) ? topOf(event.value) : NO_ROLE;
    case 'quorate.standing':
      return event.role;
    case '@xstate.event':
    case 'quorate.mailboxes':
    case 'quorate.letter':
      return NO_ROLE;
  }
}
