/** The view: everything to draw for one point in time, rebuilt at most ten times a second. */
import type { Caller, MemberShown, ReplicasShown, Trouble } from '../feed.js';
import type { Freshness, FreshnessTracker } from './model/freshness.js';
import { type Examined, type Health, healthOf, outdated_ms } from './model/health.js';
import { lastChange } from './model/member-status.js';
import type { Member } from './model/member.js';
import type { ListedMember } from './model/membership.js';
import type { Missing, Recording } from './model/recording.js';
import type { EventLog } from './model/event-log.js';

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

function lookAt(known: Known, version: number, before: View | undefined): View {
  const { recording, at_ms } = known;
  const { span } = recording;
  const isUnmoved = before?.isLive === false && before.at_ms === at_ms && before.recording === recording;
  const members = at_ms === null ? recording.now() : isUnmoved ? before.members : recording.at(at_ms);
  const now_ms = performance.now();
  const freshness = known.freshness.at(now_ms);
  const change = lastChange(known.eventLog, recording.now(), freshness.ages_ms);
  return {
    version,
    recording,
    file: known.file,
    freshness,
    health: healthOf(known.examined, freshness, known.eventLog.membershipAt(Infinity), now_ms, known.trouble, change),
    examined: known.examined,
    replicas: known.examined && now_ms - known.examined.at_ms <= outdated_ms ? known.examined.replicas : undefined,
    cluster: known.cluster,
    caller: known.caller,
    heard: known.heard,
    isLive: at_ms === null,
    at_ms: at_ms ?? span.to_ms,
    span,
    members,
    membership: known.eventLog.membershipAt(at_ms ?? Infinity),
    ages_ms: at_ms === null && known.file === null ? freshness.ages_ms : agesAt(at_ms ?? span.to_ms, members),
    missing: recording.missing,
    bytes: recording.size.bytes,
  };
}

const agesAt = (at_ms: number, members: ReadonlyMap<string, Member>): ReadonlyMap<string, number> =>
  new Map([...members].map(([name, member]) => [name, at_ms - member.at_ms]));
