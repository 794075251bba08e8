/** A member's state, built from its frames event by event. States are immutable, so that old ones can be kept. */
import type {
  ActorReport,
  Inspected,
  InspectionFrame,
  MailboxesReport,
  MicrostepReport,
  SnapshotOf,
  MemberSummaryReport,
  StateValue,
} from '../../../common/api/inspection.js';
import { type Activity, activityAfter, noActivity } from './activity.js';
import { topOf, valueText } from './chart/chart.js';
import { added, type Rate } from './rate.js';

/** A transition that was taken. */
export interface Taken {
  readonly at_ms: number;
  readonly source: string;
  readonly targets: readonly string[];
  readonly guard: string;
  readonly event: string;
}

/** Messages of one type from one sender. */
export interface MessageCount extends Rate {
  readonly sourceId: string | null;
  readonly letter: string;
  /** Since the page began to receive them. */
  readonly count: number;
  readonly waiting_max: number;
}

export interface Actor {
  readonly sessionId: string;
  readonly name: string;
  readonly parentId: string | undefined;
  readonly definition: string | undefined;
  readonly status: string;
  readonly value: StateValue | undefined;
  readonly context: unknown;
  /** The most recent transitions, oldest first. */
  readonly taken: readonly Taken[];
  readonly boxes: ReadonlyMap<string, MessageCount>;
}

/** A past top-level state of the chart; the newest is last. */
export interface PastState {
  readonly at_ms: number;
  readonly state: string;
}

export interface Member {
  readonly name: string;
  /** The id that last reported under this name; undefined before its first summary. */
  readonly id?: string | undefined;
  readonly life: string;
  /** The time of its last report. */
  readonly at_ms: number;
  readonly actors: ReadonlyMap<string, Actor>;
  readonly summary: MemberSummaryReport | null;
  readonly ended: string;
  /** The past states of the Raft chart. */
  readonly trail: readonly PastState[];
  readonly activity: Activity;
}

const taken_max = 12;
const trail_max = 12;
/** How many stopped actors are kept. The oldest are dropped first. */
const over_max = 40;

export const unheard = (name: string): Member => ({
  name,
  life: '',
  at_ms: 0,
  actors: new Map(),
  summary: null,
  ended: '',
  trail: [],
  activity: noActivity,
});

/** The member after a frame, or after the frame's events up to a given time. */
export function afterFrame(before: Member, frame: InspectionFrame, until_ms = Infinity): Member {
  const known =
    before.life === frame.life
      ? before
      : { ...unheard(frame.member), id: before.id, life: frame.life, trail: before.trail };
  const actors = new Map(known.actors);
  let next: Member = { ...known, actors };
  let reported_ms = known.at_ms;
  for (const report of frame.events) {
    const at_ms = Number(report.createdAt);
    if (at_ms > until_ms) break;
    reported_ms = Math.max(reported_ms, at_ms);
    next = afterEvent(next, actors, report, at_ms);
  }
  dropOver(actors);
  if (frame.at_ms > until_ms) return { ...next, at_ms: reported_ms };
  return { ...next, at_ms: frame.at_ms, ended: frame.ended };
}

/** `actors` is `member`'s own copy, and is filled in place. */
function afterEvent(member: Member, actors: Map<string, Actor>, report: Inspected, at_ms: number): Member {
  switch (report.type) {
    case '@xstate.actor':
      actors.set(report.sessionId, begin(report, actors.get(report.sessionId)));
      return isRaft(report.name) ? beenIn(member, report.snapshot.value, at_ms) : member;
    case '@xstate.snapshot': {
      const actor = actors.get(report.sessionId);
      if (actor === undefined) return member;
      actors.set(report.sessionId, { ...actor, ...partsOf(report.snapshot, actor) });
      return isRaft(actor.name) ? beenIn(member, report.snapshot.value, at_ms) : member;
    }
    case 'quorate.microstep': {
      const actor = actors.get(report.sessionId);
      if (actor === undefined) return member;
      actors.set(report.sessionId, step(actor, report, at_ms));
      return isRaft(actor.name) ? beenIn(member, report.value, at_ms) : member;
    }
    case 'quorate.mailboxes':
      countMessages(actors, report, at_ms);
      return member;
    case 'quorate.standing': {
      // A replacement does not inherit the past roles of the member whose name it takes.
      const trail = member.id === undefined || member.id === report.id ? member.trail : [];
      const activity = activityAfter(member.activity, member.summary, report);
      return beenIn({ ...member, id: report.id, trail, activity, summary: report }, report.role, at_ms);
    }
    case '@xstate.event':
    case 'quorate.letter':
      return member;
  }
}

export const isRaft = (name: string): boolean => name === 'raft';

function begin(report: ActorReport, known: Actor | undefined): Actor {
  return {
    sessionId: report.sessionId,
    name: report.name,
    parentId: report.parentId,
    definition: report.definition,
    status: report.snapshot.status ?? 'active',
    value: report.snapshot.value,
    context: report.snapshot.context,
    taken: takenUpTo(known, report.snapshot.value),
    boxes: known?.boxes ?? new Map<string, MessageCount>(),
  };
}

const partsOf = (snapshot: SnapshotOf, before: Actor): Partial<Actor> => ({
  status: snapshot.status ?? before.status,
  value: snapshot.value ?? before.value,
  context: 'context' in snapshot ? snapshot.context : before.context,
  taken: takenUpTo(before, snapshot.value ?? before.value),
});

/** If the known transitions do not lead to the state, later ones were missed, and none of them is the last. */
const takenUpTo = (known: Actor | undefined, value: StateValue | undefined): readonly Taken[] =>
  known !== undefined && valueText(known.value) === valueText(value) ? known.taken : [];

function step(actor: Actor, report: MicrostepReport, at_ms: number): Actor {
  const taken = report.transitions
    .filter(({ targets }) => targets.length > 0)
    .map(({ source, targets, guard }) => ({ at_ms, source, targets, guard, event: report.event.type }));
  return { ...actor, value: report.value, taken: [...actor.taken, ...taken].slice(-taken_max) };
}

/** The summary also gives the role, in case the chart's steps were not reported. */
function beenIn(member: Member, value: StateValue | undefined, at_ms: number): Member {
  const state = topOf(value);
  const last = member.trail.at(-1);
  if (state === '' || last?.state === state) return member;
  return { ...member, trail: [...member.trail, { at_ms, state }].slice(-trail_max) };
}

function countMessages(actors: Map<string, Actor>, report: MailboxesReport, at_ms: number): void {
  for (const { sessionId, sourceId, letter: messageType, count, waiting_max } of report.boxes) {
    const actor = actors.get(sessionId);
    if (actor === undefined) continue;
    const key = `${sourceId ?? ''} ${messageType}`;
    const known = actor.boxes.get(key);
    const box: MessageCount = {
      sourceId,
      letter: messageType,
      count: (known?.count ?? 0) + count,
      waiting_max,
      ...added(known, count, at_ms),
    };
    actors.set(sessionId, { ...actor, boxes: new Map(actor.boxes).set(key, box) });
  }
}

function dropOver(actors: Map<string, Actor>): void {
  const over = [...actors.values()].filter(({ status }) => status !== 'active');
  for (const { sessionId } of over.slice(0, Math.max(0, over.length - over_max))) actors.delete(sessionId);
}

/** The actor whose chart is Raft's. */
export function raftOf(member: Member): Actor | undefined {
  return member.actors.values().find((actor) => isRaft(actor.name));
}

/** From the summary, or else from the chart. */
export const roleOf = (member: Member): string => member.trail.at(-1)?.state ?? '';

export const childrenOf = (member: Member, { sessionId }: Actor): readonly Actor[] =>
  [...member.actors.values()].filter(({ parentId }) => parentId === sessionId);

export const nameOf = (member: Member, sessionId: string | null | undefined): string =>
  sessionId === null || sessionId === undefined ? 'outside' : (member.actors.get(sessionId)?.name ?? sessionId);
