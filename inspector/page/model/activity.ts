/**
 * What follows from a member's summaries over time: which write the Actors view replays, and the rates of what leaves
 * the member. A write takes milliseconds, so it is replayed slowly after it was applied.
 */
import type { AppliedSummary } from '../../../common/api/actor-summaries.js';
import type { MemberSummaryReport } from '../../../common/api/inspection.js';
import { added, type Rate } from './rate.js';

export const step_ms = 600;
/** The longest journey has eight steps. */
const journey_ms = 8 * step_ms;

/** One write on its way through the actors. */
export interface Journey {
  /** When the replay began. */
  readonly at_ms: number;
  readonly index: number;
  /** Undefined for older versions. */
  readonly entry: AppliedSummary | undefined;
  /** The time of the last report without this entry. */
  readonly since_ms: number;
  readonly isLeader: boolean;
  readonly hasFollowers: boolean;
}

export interface Activity {
  readonly journey: Journey | null;
  /** The newest write, while it waits for the current replay to end. */
  readonly next: Journey | null;
  /** Watch events and answers to clients. */
  readonly events: Rate;
  readonly answers: Rate;
  /** Messages to other members, by type. */
  readonly sent: ReadonlyMap<string, Rate>;
}

const none: Rate = { per_second: 0, at_ms: 0 };
export const noActivity: Activity = { journey: null, next: null, events: none, answers: none, sent: new Map() };

export function activityAfter(
  activity: Activity,
  before: MemberSummaryReport | null,
  now: MemberSummaryReport,
): Activity {
  if (before === null) return activity;
  const at_ms = Number(now.createdAt);
  const grown = (rate: Rate, count: (summary: MemberSummaryReport) => number): Rate =>
    count(now) > count(before) ? added(rate, count(now) - count(before), at_ms) : rate;
  const types = Object.keys(now.sent ?? {});
  const rates = {
    events: grown(activity.events, ({ actors }) => actors?.watchHub?.events_sent ?? 0),
    answers: grown(activity.answers, ({ requests, actors }) => requests - (actors?.requests?.queued ?? 0)),
    sent: new Map(types.map((type) => [type, grown(activity.sent.get(type) ?? none, ({ sent }) => sent?.[type] ?? 0)])),
  };
  const newest = now.applied > before.applied ? journeyOf(before, now) : null;
  const next = newest === null || outranks(activity.next, newest) ? activity.next : newest;
  const isReplaying = activity.journey !== null && at_ms - activity.journey.at_ms < journey_ms;
  const mustWait = isReplaying && !outranks(next, activity.journey);
  if (next === null || mustWait) return { journey: activity.journey, next, ...rates };
  return { journey: { ...next, at_ms }, next: null, ...rates };
}

/** The newest of the entries since the last report, unless that is upkeep and an earlier one is not. */
function journeyOf(before: MemberSummaryReport, now: MemberSummaryReport): Journey {
  const entries = now.actors?.apply?.commands.filter(({ index }) => index > before.applied) ?? [];
  const entry = entries.findLast((each) => !isUpkeep(each)) ?? entries.at(-1);
  return {
    at_ms: Number(now.createdAt),
    index: entry?.index ?? now.applied,
    entry,
    since_ms: Number(before.createdAt),
    isLeader: now.role === 'leader',
    hasFollowers: now.peers.length > 0,
  };
}

/** Such an entry gives way to any other, so that a user's put is neither delayed nor skipped for it. */
const isUpkeep = (entry: AppliedSummary | undefined): boolean =>
  entry?.kind === 'lease.checkpoint' || entry?.kind === 'timeline.begin';

const outranks = (a: Journey | null, b: Journey | null): boolean =>
  a !== null && b !== null && !isUpkeep(a.entry) && isUpkeep(b.entry);
