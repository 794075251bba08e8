/** The timeline's graphics: the members' summaries over a time range as SVG paths, and their roles as bands. */
import { countLeading } from '../../../common/base/binary-search.js';
import type { MemberHistory, RoleSpan, EventLog } from './event-log.js';
import { knownMatch } from './member-status.js';

export interface Stretch {
  readonly from_ms: number;
  readonly to_ms: number;
}
export interface Curve {
  readonly member: string;
  /** Which of the page's colours the member has, the same in all graphs. */
  readonly colour: number;
  readonly path: string;
  /** The value at the selected time, or null if it is unknown. */
  readonly value: number | null;
}
export interface Graph {
  readonly curves: readonly Curve[];
}
interface Sample {
  readonly at_ms: number;
  readonly value: number;
}

export interface Graphs {
  readonly commit: Graph;
  readonly lag: Graph;
  readonly requests: Graph;
}

/** Draws the curves in a box of the given size. */
export function graphsOf(
  eventLog: EventLog,
  stretch: Stretch,
  at_ms: number,
  size: { width: number; height: number },
): Graphs {
  const members = eventLog.members.map((name) => ({ name, history: eventLog.of(name) }));
  const lag = lags(
    members.map(({ history }) => history),
    stretch,
  );
  // The position in this list gives the colour. A member that sends no reports appears only in the graph of lags.
  const names = [...new Set([...eventLog.members, ...lag.keys()])];
  const graph = (samples: ReadonlyMap<string, readonly Sample[]>, bottom: number): Graph =>
    drawGraph(samples, names, bottom, stretch, at_ms, size);
  const commits = new Map(members.map(({ name, history }) => [name, commitOf(history, stretch)]));
  const firsts = [...commits.values()].flatMap((samples) => (samples[0] === undefined ? [] : [samples[0].value]));
  return {
    commit: graph(commits, firsts.length === 0 ? 0 : Math.min(...firsts)),
    lag: graph(lag, 0),
    requests: graph(new Map(members.map(({ name, history }) => [name, requestRates(history, stretch)])), 0),
  };
}

/** Only the leader's: a follower's report has another age, so it would seem to be ahead or behind. */
const commitOf = ({ summaries }: MemberHistory, stretch: Stretch): readonly Sample[] =>
  within(summaries, stretch)
    .filter(({ summary }) => summary.role === 'leader')
    .map(({ at_ms, summary }) => ({ at_ms, value: summary.commit }));

/** How many entries each follower has yet to confirm, as its leader knows. */
function lags(history: readonly MemberHistory[], stretch: Stretch): ReadonlyMap<string, readonly Sample[]> {
  const found = new Map<string, Sample[]>();
  for (const { summaries } of history) {
    for (const { at_ms, summary } of within(summaries, stretch)) {
      // A replacement shares the name of the member that it replaces. It is listed later, so it wins in the map.
      for (const [name, match] of new Map(summary.peers.map((peer) => [peer.name, peer.match]))) {
        if (knownMatch(match) === null) continue;
        found.getOrInsert(name, []).push({ at_ms, value: Math.max(0, summary.last - match) });
      }
    }
  }
  for (const samples of found.values()) samples.sort((a, b) => a.at_ms - b.at_ms);
  return found;
}

/** Rates span a second: summaries arrive ten times a second, and a rate between two of them would be too noisy. */
const rate_over_ms = 1_000;

function requestRates({ summaries }: MemberHistory, stretch: Stretch): readonly Sample[] {
  const points = within(summaries, { from_ms: stretch.from_ms - rate_over_ms, to_ms: stretch.to_ms });
  const samples: Sample[] = [];
  let back = 0;
  for (const { at_ms, summary } of points) {
    while ((points[back]?.at_ms ?? at_ms) < at_ms - rate_over_ms) back++;
    const before = points[back];
    if (before === undefined || before.at_ms === at_ms) continue;
    const more = summary.client_requests - before.summary.client_requests;
    // A count that has dropped means that the member has restarted, so the sample is skipped.
    if (more >= 0) samples.push({ at_ms, value: (more * 1000) / (at_ms - before.at_ms) });
  }
  return samples;
}

function within<T extends { readonly at_ms: number }>(points: readonly T[], { from_ms, to_ms }: Stretch): readonly T[] {
  return points.slice(firstAfter(points, from_ms), firstAfter(points, to_ms));
}

function firstAfter(points: readonly { readonly at_ms: number }[], at_ms: number): number {
  return countLeading(points, (point) => point.at_ms <= at_ms);
}

/** A member without a report for this long was silent, and its curve has a gap. */
const gap_ms = 2_500;
/** The style sheet has `--curve0` to `--curve4`. */
const colours = 5;

function drawGraph(
  all: ReadonlyMap<string, readonly Sample[]>,
  names: readonly string[],
  bottom: number,
  stretch: Stretch,
  at_ms: number,
  size: { readonly width: number; readonly height: number },
): Graph {
  const highest = Math.max(bottom + 1, ...[...all.values()].flatMap((samples) => samples.map(({ value }) => value)));
  const curves = [...all].map(([member, samples]): Curve => {
    const now = samples[firstAfter(samples, at_ms) - 1];
    const value = now !== undefined && at_ms - now.at_ms <= gap_ms ? now.value : null;
    const colour = names.indexOf(member) % colours;
    return { member, colour, value, path: pathOf(samples, bottom, highest, stretch, size) };
  });
  return { curves: curves.sort((a, b) => a.member.localeCompare(b.member)) };
}

function pathOf(
  samples: readonly Sample[],
  bottom: number,
  top: number,
  stretch: Stretch,
  { width, height }: { readonly width: number; readonly height: number },
): string {
  const parts: string[] = [];
  let last_x = -1;
  let last_ms = -Infinity;
  for (const { at_ms, value } of samples) {
    const x = Math.round(positionOf(at_ms, stretch) * width);
    // Draw at most one point per pixel.
    if (x === last_x) continue;
    const y = height - 1 - ((value - bottom) / (top - bottom)) * (height - 2);
    parts.push(`${at_ms - last_ms > gap_ms ? 'M' : 'L'}${x} ${y.toFixed(1)}`);
    last_x = x;
    last_ms = at_ms;
  }
  return parts.join('');
}

/** From 0, the beginning of the stretch, to 1, its end. */
export const positionOf = (at_ms: number, { from_ms, to_ms }: Stretch): number =>
  to_ms <= from_ms ? 0 : Math.min(1, Math.max(0, (at_ms - from_ms) / (to_ms - from_ms)));

export interface Band extends RoleSpan {
  readonly from: number;
  readonly to: number;
}
/** Reports arrive ten times a second; a role is assumed to hold this long after one. */
const holds_ms = 500;

/** The roles of a member as bands from 0 to 1. The last one ends with the last report. */
export function bandsOf({ roles, until_ms }: MemberHistory, stretch: Stretch): readonly Band[] {
  const last_ms = stretch.to_ms - until_ms < holds_ms ? stretch.to_ms : until_ms;
  return roles.flatMap((span, i) => {
    const needsNoReports = span.role === '' || span.role === 'removed';
    const end_ms = roles[i + 1]?.at_ms ?? (needsNoReports ? stretch.to_ms : Math.max(span.at_ms, last_ms));
    if (end_ms < stretch.from_ms || span.at_ms > stretch.to_ms) return [];
    return [{ ...span, from: positionOf(span.at_ms, stretch), to: positionOf(end_ms, stretch) }];
  });
}
