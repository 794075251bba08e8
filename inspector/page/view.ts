/** The view: everything to draw for one point in time, rebuilt at most ten times a second. */
import { KILLED } from '../../common/api/inspection.js';
import { type Drill, drillsIn } from '../../doctor/incidents/drills.js';
import { type Incident, incidentsIn } from '../../doctor/incidents/incidents.js';
import type { PastEvent } from '../../doctor/rules/examination.js';
import type { Caller, MemberShown, ReplicasShown, Trouble } from '../feed.js';
import { type Card, cardOf, type Situation, situationAfter } from './model/cards.js';
import { type Freshness, type FreshnessTracker, member_silent_ms } from './model/freshness.js';
import { type Examined, type Health, healthOf, outdated_ms } from './model/health.js';
import { loggedEvents, ownTimeOf } from './model/logged.js';
import { type MemberStatus, statusOf } from './model/member-status.js';
import type { Member } from './model/member.js';
import { hasLeft, type ListedMember } from './model/membership.js';
import type { Missing, Recording } from './model/recording.js';
import type { EventLog, MemberLine } from './model/event-log.js';

/** What the members have logged until now, whatever time is selected. */
interface Logged {
  readonly events: readonly PastEvent[];
  readonly drills: readonly Drill[];
  readonly incidents: readonly Incident[];
  /** The reported lines that it was made from. */
  readonly lines: readonly MemberLine[];
}

export interface View {
  /** Changes whenever anything else does. */
  readonly version: number;
  readonly recording: Recording;
  /** A file's name, or null for the cluster itself. */
  readonly file: string | null;
  /** Whether the server and the members are reporting now, whatever time is selected. */
  readonly freshness: Freshness;
  /** The cluster's current health, whatever time is selected. Unknown for a file. */
  readonly health: Health;
  readonly situation: Situation;
  readonly logged: Logged;
  /** The last examination, however old it is. */
  readonly examined: Examined | null;
  /** The replicas of the last examination. Undefined once that is outdated. */
  readonly replicas: ReplicasShown | undefined;
  readonly cluster: string;
  readonly caller: Caller | undefined;
  readonly heard: readonly MemberShown[];
  /** The view follows the feed, instead of showing a past time. */
  readonly isLive: boolean;
  readonly at_ms: number;
  readonly span: Recording['span'];
  readonly members: ReadonlyMap<string, Member>;
  /** The members of the cluster at this time. */
  readonly cards: readonly Card[];
  /** Empty if no member reports the membership. */
  readonly membership: readonly ListedMember[];
  /** The age of each member's last report at this time. Members without one are absent. */
  readonly ages_ms: ReadonlyMap<string, number>;
  readonly missing: Missing;
  readonly bytes: number;
}

/** The page's data about the cluster, or from a file. */
export interface Known {
  recording: Recording;
  eventLog: EventLog;
  freshness: FreshnessTracker;
  file: string | null;
  cluster: string;
  caller: Caller | undefined;
  heard: readonly MemberShown[];
  /** Null: live. */
  at_ms: number | null;
  trouble: Trouble | undefined;
  examined: Examined | null;
  frames: number;
}

/** The minimum time between two redraws. They also wait for an animation frame. */
const redraw_ms = 100;

/** User actions are shown at once; feed updates at the browser's next frame. */
export function createScreen(known: () => Known) {
  let shown = lookAt(known(), 0, undefined);
  const listeners = new Set<() => void>();
  let isScheduled = false;
  let drawn_ms = -Infinity;
  /** How long the last redraw blocked the browser. */
  let took_ms = 0;
  const show = (): void => {
    shown = lookAt(known(), shown.version + 1, shown);
    for (const listener of listeners) listener();
  };
  const draw = (now_ms: number): void => {
    // A slow machine draws less often, so that it stays responsive.
    if (now_ms - drawn_ms < Math.max(redraw_ms, took_ms * 3)) {
      requestAnimationFrame(draw);
      return;
    }
    isScheduled = false;
    drawn_ms = now_ms;
    show();
    requestAnimationFrame((after_ms) => {
      took_ms = after_ms - now_ms;
    });
  };
  return {
    show,
    changed: (): void => {
      if (!isScheduled) requestAnimationFrame(draw);
      isScheduled = true;
    },
    subscribe: (listener: () => void) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    view: () => shown,
  };
}

function lookAt(known: Known, version: number, shown: View | undefined): View {
  const { recording, eventLog, examined, heard, trouble, at_ms } = known;
  const { span } = recording;
  const before = shown?.recording === recording ? shown : undefined;
  const now_ms = performance.now();
  const freshness = known.freshness.at(now_ms);
  const now = {
    isLive: true,
    freshness,
    heard,
    members: recording.now(),
    membership: eventLog.membershipAt(Infinity),
    ages_ms: known.file === null ? freshness.ages_ms : agesAt(span.to_ms, recording.now()),
  };
  const isLoggedSame = before?.examined === examined && before.logged.lines === eventLog.lines;
  const logged = isLoggedSame ? before.logged : loggedUntil(now, known);
  const cards = cardsOf(
    now,
    logged.drills.filter(({ isOpen }) => isOpen),
    eventLog,
  );
  const situation = situationAfter(before?.situation, cards, now_ms);
  const view = {
    ...now,
    version,
    recording,
    file: known.file,
    health: healthOf({
      examined,
      freshness,
      cards,
      incidents: logged.incidents,
      changed_ms: situation.since_ms,
      now_ms,
      trouble,
    }),
    situation,
    logged,
    examined,
    replicas: examined && now_ms - examined.at_ms <= outdated_ms ? examined.replicas : undefined,
    cluster: known.cluster,
    caller: known.caller,
    at_ms: span.to_ms,
    span,
    cards,
    missing: recording.missing,
    bytes: recording.size.bytes,
  };
  if (at_ms === null) return view;
  const members = before?.isLive === false && before.at_ms === at_ms ? before.members : recording.at(at_ms);
  const membership = eventLog.membershipAt(at_ms);
  const past = { ...view, isLive: false, at_ms, members, membership, ages_ms: agesAt(at_ms, members) };
  const isUnderWay = ({ from_ms, to_ms, line: { clock_offset_ms = 0 } }: Drill): boolean =>
    from_ms + clock_offset_ms <= at_ms && at_ms < to_ms + clock_offset_ms;
  return { ...past, cards: cardsOf(past, logged.drills.filter(isUnderWay), eventLog) };
}

type Scene = Pick<View, 'isLive' | 'freshness' | 'heard' | 'members' | 'membership' | 'ages_ms'>;

function loggedUntil({ members, ages_ms }: Scene, { examined, eventLog: { lines } }: Known): Logged {
  const clockOf = (name: string): number => (members.get(name)?.at_ms ?? 0) + (ages_ms.get(name) ?? 0);
  // An examination may overtake a member's report, and the events would then be ahead of the cards.
  const isDue = (event: PastEvent): boolean =>
    (ages_ms.get(event.member) ?? Infinity) > member_silent_ms ||
    ownTimeOf(event) <= (members.get(event.member)?.at_ms ?? Infinity);
  const events = loggedEvents(examined?.diagnosis?.events?.filter(isDue) ?? [], lines, clockOf);
  return { events, drills: drillsIn(events), incidents: incidentsIn(events), lines };
}

/** A node that is not a member has a card only while it reports. */
function cardsOf(scene: Scene, drills: readonly Drill[], eventLog: EventLog): readonly Card[] {
  const { membership } = scene;
  const isListed = (name: string): boolean => membership.length === 0 || membership.some((each) => each.name === name);
  return namesOf(scene)
    .filter((name) => !hasLeft(membership, name))
    .map((name) => cardOf(name, statusIn(scene, name), { ...scene, drills, eventLog }))
    .filter(({ name, status }) => isListed(name) || status.kind === 'reporting');
}

/** The members that have reported, and the others at the selected time. The server's list covers all times. */
export function namesOf(view: Scene): readonly string[] {
  const listed =
    view.membership.length === 0
      ? view.heard
      : view.membership.filter(({ state }) => state !== 'unstarted' && state !== 'removed');
  return [...new Set([...listed.map(({ name }) => name), ...view.members.keys()])].sort((a, b) =>
    a.localeCompare(b, 'en', { numeric: true }),
  );
}

/** While the page or the inspector is cut off, a member's silence says nothing about the member. */
export function statusIn(view: Scene, name: string): MemberStatus {
  const status = statusOf(name, view.members, view.ages_ms.get(name));
  if (status.kind !== 'silent' || !view.isLive || view.members.get(name)?.ended === KILLED) return status;
  const isInspected = view.heard.some((each) => each.name === name && each.silent_ms !== null);
  return view.freshness.state === 'live' && isInspected ? status : { ...status, kind: 'unheard' };
}

const agesAt = (at_ms: number, members: ReadonlyMap<string, Member>): ReadonlyMap<string, number> =>
  new Map([...members].map(([name, member]) => [name, at_ms - member.at_ms]));
