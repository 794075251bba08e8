/** The rows of the event list: the incidents from the members' logs, merged with the events that this page saw. */
import { type Incident, WEIGHT } from '../../../doctor/incidents/incidents.js';
import type { PastEvent } from '../../../doctor/rules/examination.js';
import type { LoggedEvent } from './event-log.js';

/** An event that the page sees within this time of an incident's line joins that incident. */
const near_ms = 2_000;

export type Line = LoggedEvent & Partial<PastEvent>;

export interface Row extends Pick<Incident, 'at_ms' | 'text' | 'isWarning' | 'isDrill' | 'isOpen' | 'weight'> {
  /** Stays the same while an incident gains lines. */
  readonly id: string;
  /** Oldest first. */
  readonly lines: readonly Line[];
}

const isInspection = ({ code }: PastEvent): boolean => code === 'first-inspection';
const isHealthCheck = ({ code, fields }: PastEvent): boolean => code === 'slow-request' && fields?.['op'] === 'probe';

/**
 * Hides the inspector's own effects. The start of an inspection is left out. A stall just after that start, and a slow
 * health check, are listed without a warning.
 */
function withoutOwnLines(incidents: readonly Incident[]): readonly Incident[] {
  const starts = incidents.flatMap(({ events }) => events.filter(isInspection));
  const isOwnStall = ({ code, member, at_ms }: PastEvent): boolean =>
    code === 'event-loop-stalled' &&
    starts.some((start) => start.member === member && start.at_ms <= at_ms && at_ms < start.at_ms + near_ms);
  return incidents.flatMap((incident) => {
    if (incident.events.every(isInspection)) return [];
    if (incident.events.every(isHealthCheck)) return { ...incident, isWarning: false };
    if (!incident.events.every(isOwnStall)) return incident;
    return { ...incident, isWarning: false, text: `${incident.text} The first inspection had just begun.` };
  });
}

const isLeading = ({ code = '' }: Line): boolean => /^(drill|leader-)/.test(code);

const plain_row = { isWarning: false, isDrill: false, isOpen: false, weight: WEIGHT.other };

/** Newest first. */
export function rowsOf(incidents: readonly Incident[], seen: readonly LoggedEvent[]): readonly Row[] {
  const rows = withoutOwnLines(incidents).map((incident) => ({ ...incident, lines: [...incident.events] as Line[] }));
  const disruptions = rows.filter(({ isDisruption }) => isDisruption);
  const alone: Omit<Row, 'id'>[] = [];
  const offsets = new Map(incidents.flatMap(({ events }) => events.map((each) => [each.member, each.clock_offset_ms])));
  for (const own of seen) {
    // The page records each member by that member's clock.
    const clock_offset_ms = offsets.get(own.member) ?? 0;
    const entry = { ...own, at_ms: own.at_ms - clock_offset_ms, clock_offset_ms };
    const isNear = ({ at_ms }: { readonly at_ms: number }): boolean => Math.abs(at_ms - entry.at_ms) < near_ms;
    const near = disruptions.filter((each) => isNear(each) || each.events.some(isNear));
    const row = near.findLast(({ lines }) => lines.some(isLeading)) ?? near.at(-1);
    const text = `${entry.member} ${entry.text}.`;
    // A member's first role is not an event. It is listed only without incidents, so that a recording has a start.
    const isListed = entry.kind !== 'state' || incidents.length === 0;
    if (row !== undefined && entry.kind === undefined) row.lines.push(entry);
    else if (isListed) alone.push({ ...plain_row, at_ms: entry.at_ms, text, lines: [entry] });
  }
  const oldestFirst = [...rows, ...alone].sort((a, b) => a.at_ms - b.at_ms);
  return withIds(oldestFirst).reverse();
}

/**
 * A row's id is the member and time of its drill or its first logged line, by that member's clock. A number resolves
 * ties. An examination may add earlier symptoms, so the lines about the leadership come before those.
 */
function withIds(rows: readonly Omit<Row, 'id'>[]): Row[] {
  const counts = new Map<string, number>();
  return rows.map((row) => {
    const lines = row.lines.toSorted((a, b) => a.at_ms - b.at_ms);
    const first = lines.find(isLeading) ?? lines.find(({ code }) => code !== undefined) ?? lines[0];
    const name = `${first?.member} ${Math.round((first?.at_ms ?? 0) + (first?.clock_offset_ms ?? 0))}`;
    counts.set(name, (counts.get(name) ?? 0) + 1);
    return { ...row, lines, id: `${name} ${counts.get(name)}` };
  });
}

/** Whether each word of the search is in the row's sentence, or in one of its lines. */
export function matches({ text, lines }: Row, search: string): boolean {
  const texts = lines.flatMap((line) => [line.member, line.text, line.code, line.details]);
  const all = [text, ...texts].join(' ').toLowerCase();
  const words = search.toLowerCase().split(/\s+/);
  return words.every((word) => all.includes(word));
}
