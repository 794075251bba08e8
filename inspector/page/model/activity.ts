/**
 * Derives a member's activity from its successive summaries: what the Actors view replays, and the rates of incoming
 * and outgoing messages. A write takes milliseconds, so it is replayed slowly after it was applied.
 */
import type { WatchHubSummary } from '../../../common/api/actor-summaries.js';
import type { MemberSummaryReport } from '../../../common/api/inspection.js';
import { durationOf, type Journey, type Write } from './journey-steps.js';
import { added, type Rate } from './rate.js';

interface Replay {
  readonly journey: Journey;
  /** When it began. */
  readonly at_ms: number;
}

interface Revisions {
  readonly first: number;
  readonly last: number;
}

export interface Activity {
  readonly replay: Replay | null;
  /** The journey that waits for the current replay to end. */
  readonly next: Journey | null;
  /** The revisions covered by each recent report in which watchers were sent events. */
  readonly watched: readonly Revisions[];
  /** Clients' requests, their answers, and watch events. */
  readonly requests: Rate;
  readonly answers: Rate;
  readonly events: Rate;
  /** The number of clients' requests that are waiting. Unlike the queue's length, it excludes health checks. */
  readonly unanswered: number;
  /** Messages to other members, by type. */
  readonly sent: ReadonlyMap<string, Rate>;
}

const none: Rate = { per_second: 0, at_ms: 0 };
export const noActivity: Activity = {
  replay: null,
  next: null,
  watched: [],
  requests: none,
  answers: none,
  events: none,
  unanswered: 0,
  sent: new Map(),
};

/** Enough reports to cover a write that waits for one replay and is then replayed itself. */
const watched_max = 100;

/** No reports arrive while another view is open. After a gap this long, the activity starts from scratch. */
const gap_ms = 10_000;

export const watchersIn = (hub: WatchHubSummary | undefined): number =>
  hub === undefined ? 0 : hub.live + hub.lagging + hub.catching_up;

export const hasSentEvents = ({ watched }: Activity, revision: number): boolean =>
  watched.some(({ first, last }) => first <= revision && revision <= last);

const eventsOf = ({ actors }: MemberSummaryReport): number => actors.watchHub?.events_sent ?? 0;

export function activityAfter(
  activity: Activity,
  before: MemberSummaryReport | null,
  now: MemberSummaryReport,
): Activity {
  const at_ms = Number(now.createdAt);
  if (before === null || at_ms - Number(before.createdAt) > gap_ms) return noActivity;
  const grown = (rate: Rate, count: (summary: MemberSummaryReport) => number): Rate =>
    count(now) > count(before) ? added(rate, count(now) - count(before), at_ms) : rate;
  const types = Object.keys(now.sent);
  const open = activity.unanswered + Math.max(0, now.client_requests - before.client_requests);
  const unanswered = Math.min(open, now.actors.requests?.queued ?? 0);
  // Events may leave one report after their revision was applied.
  const revisions = { first: Math.min(before.revision + 1, now.revision), last: now.revision };
  return {
    ...replayAfter(activity, journeysBetween(before, now), at_ms),
    watched: eventsOf(now) > eventsOf(before) ? [...activity.watched, revisions].slice(-watched_max) : activity.watched,
    requests: grown(activity.requests, ({ client_requests }) => client_requests),
    answers: added(activity.answers, open - unanswered, at_ms),
    unanswered,
    events: grown(activity.events, eventsOf),
    sent: new Map(types.map((type) => [type, grown(activity.sent.get(type) ?? none, ({ sent }) => sent[type] ?? 0)])),
  };
}

/** Picks the newest journey of the highest rank as the next replay. It interrupts a replay of a lower rank. */
function replayAfter(activity: Activity, fresh: readonly Journey[], at_ms: number): Pick<Activity, 'replay' | 'next'> {
  const { replay } = activity;
  const waiting = activity.next === null ? fresh : [activity.next, ...fresh];
  const next = waiting.toSorted((a, b) => rankOf(a) - rankOf(b)).at(-1);
  if (next === undefined) return { replay, next: null };
  const isReplaying = replay !== null && at_ms - replay.at_ms < durationOf(replay.journey);
  if (isReplaying && rankOf(next) <= rankOf(replay.journey)) return { replay, next };
  return { replay: { journey: next, at_ms }, next: null };
}

/** The member's own writes rank lowest, so that they never delay or displace the replay of a client's action. */
function rankOf(journey: Journey): number {
  if (journey.type !== 'write') return journey.type === 'watch' ? 2 : 1;
  return journey.entry?.kind === 'lease.checkpoint' || journey.entry?.kind === 'timeline.begin' ? 0 : 3;
}

function journeysBetween(before: MemberSummaryReport, now: MemberSummaryReport): readonly Journey[] {
  const renewalsOf = ({ actors }: MemberSummaryReport): number => actors.leaseTicker?.renewed ?? 0;
  const journeys: Journey[] = now.applied > before.applied ? writesBetween(before, now) : [];
  if (renewalsOf(now) > renewalsOf(before)) journeys.push({ type: 'renewal' });
  if (watchersIn(now.actors.watchHub) > watchersIn(before.actors.watchHub)) journeys.push({ type: 'watch' });
  return journeys;
}

function writesBetween(before: MemberSummaryReport, now: MemberSummaryReport): Write[] {
  const entries = now.actors.apply?.commands.filter(({ index }) => index > before.applied) ?? [];
  return (entries.length === 0 ? [undefined] : entries).map((entry) => ({
    type: 'write',
    index: entry?.index ?? now.applied,
    entry,
    isLeader: now.role === 'leader',
    hasFollowers: now.peers.length > 0,
  }));
}
