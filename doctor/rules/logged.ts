/** What the nodes have logged: recent warnings as evidence for other rules, and the time line of their events. */
import { withReason } from '../../common/compat/earlier-reasons.js';
import { fieldsText } from '../../common/fields/report.js';
import { type LogCode, logKind } from '../../common/log-codes.js';
import type { LoggedWarning, MemberReport } from '../../common/operations/status.js';
import { durationText } from '../../common/text/durations.js';
import { printable } from '../../common/text/escaping.js';
import type { ClusterView } from './cluster-view.js';
import type { CompleteSince, PastEvent } from './examination.js';

/** A node logs an ongoing problem with a peer once a minute, so such a problem always has a line within this time. */
const RECENT_MS = 150_000;
/** Matches the details of the rejected requests that `doctor` itself causes when it runs without the role root. */
const OWN_REQUEST = /^op: (maintenance\.(report|usage|traffic)|cluster\.list)(,|$)/;

export const hasCode = (warning: LoggedWarning, ...codes: readonly LogCode[]): boolean =>
  codes.some((code) => code === warning.code);

/** The member whose name a new node claims, if the line is about that. */
export function claimedName(warning: LoggedWarning): string | undefined {
  return hasCode(warning, 'name-claimed') ? warning.member : undefined;
}

/** A warning, with the name of the node that logged it. */
export interface Logged extends LoggedWarning {
  readonly name: string;
}

export function lineOf({ name, age_ms, text, details }: Logged): string {
  const line = `${name} logged ${durationText(age_ms)} ago: ${text}`;
  return details === '' ? line : `${line} (${details})`;
}

export const sentenceOf = (advice: string): string => `${advice.charAt(0).toUpperCase()}${advice.slice(1)}.`;

/** The `do` fields of these lines, as sentences. */
export function adviceIn(warnings: readonly LoggedWarning[]): string[] {
  const all = warnings.map(({ advice }) => advice).filter((advice) => advice !== '');
  return [...new Set(all)].map(sentenceOf);
}

/** Recent warnings from the members' reports, and from the caller's data directory if its running node gave none. */
export function recentlyLogged({ reports, local }: ClusterView): readonly Logged[] {
  const byName = new Map(reports.map(({ name, report }) => [name, report.warnings]));
  if (local?.is_running && !byName.has(local.name)) byName.set(local.name, local.warnings);
  const all = [...byName].flatMap(([name, warnings]) => warnings.map((each) => ({ ...each, name })));
  return all.filter(({ age_ms }) => age_ms < RECENT_MS);
}

/** The lines that are printed beside the findings, because they may name a cause that no rule knows. */
export const loggedLines = (view: ClusterView): readonly string[] =>
  recentlyLogged(view)
    .filter((each) => !view.has_read || logKind(each.code) !== 'passing')
    .filter(({ details }) => !OWN_REQUEST.test(details))
    .map(lineOf);

/** The events of all members in one time line. */
export function pastEvents({ own }: ClusterView): readonly PastEvent[] {
  const all = own.flatMap(({ status, report, clock_offset_ms }) => {
    if (report === null) return [];
    return eventsIn(report).map(({ age_ms, level, code, text, details, fields = {} }) => ({
      member: printable(status.name),
      at_ms: Math.round(report.wall_ms - clock_offset_ms - age_ms),
      age_ms: Math.max(0, Math.round(age_ms)),
      clock_offset_ms,
      level,
      code: printable(code),
      text: printable(text),
      details: printable(details),
      fields: Object.fromEntries(Object.entries(fields).map(([name, value]) => [printable(name), printable(value)])),
    }));
  });
  return all.filter(({ details }) => !OWN_REQUEST.test(details)).sort((a, b) => a.at_ms - b.at_ms);
}

/** At least one member must have reported. */
export function completeSince({ own, members }: ClusterView): CompleteSince {
  const starts = own.flatMap(({ id, report, clock_offset_ms }) => {
    if (report === null) return [];
    // A member that does not know the time has at least the events of this run.
    const age_ms = report.events_since_ms > 0 ? report.wall_ms - report.events_since_ms : report.uptime_ms;
    return { id, at_ms: report.wall_ms - clock_offset_ms - age_ms, age_ms };
  });
  const silent = members.filter(({ id, state }) => state !== 'unstarted' && !starts.some((each) => each.id === id));
  return {
    at_ms: Math.round(Math.max(...starts.map(({ at_ms }) => at_ms))),
    age_ms: Math.max(0, Math.round(Math.min(...starts.map(({ age_ms }) => age_ms)))),
    without: silent.map(({ name }) => printable(name)),
  };
}

function eventsIn({ wall_ms, events }: MemberReport): Omit<PastEvent, 'member' | 'at_ms'>[] {
  return events.map((each) => ({
    ...each,
    age_ms: wall_ms - each.at_ms,
    details: fieldsText(each.fields),
    fields: withReason(each.code, Object.fromEntries(each.fields.map(({ name, value }) => [name, value]))),
  }));
}
