/** Traces one put through the members, finding it in the leader's reports by its log index. */
import type { Inspected, InspectionFrame } from '../../../../common/api/inspection.js';

export interface Passed {
  readonly member: string;
  readonly at_ms: number;
}

/** All times are by the leader's clock. Steps that a busy leader did not report are missing. */
export interface PutTrace {
  readonly leader: string;
  readonly proposed_ms: number | null;
  /** The members to which the leader sent the entry. */
  readonly sent: readonly Passed[];
  /** The members that have it on disk, the leader included, in the order in which the leader learnt of it. */
  readonly kept: readonly Passed[];
  readonly applied_ms: number | null;
}

interface Event {
  readonly at_ms: number;
  readonly report: Inspected;
}
type Fields = Readonly<Record<string, unknown>>;

/** How many frames are searched for the put. */
const frames_max = 300;

/** Returns undefined if no leader has reported appending this entry. */
export function traceOfPut(
  newestFirst: Iterable<InspectionFrame>,
  { term, index }: { readonly term: number; readonly index: number },
): PutTrace | undefined {
  const byMember = eventsByMember(newestFirst);
  for (const [leader, events] of byMember) {
    const position = events.findIndex(
      ({ report }) => isEvent(report, 'confirmAppended') && report.event['term'] === term && takes(report.event, index),
    );
    if (position < 0) continue;
    const after = events.slice(position);
    const applied = after.find(({ report }) => isEvent(report, 'applied') && spans(report.event['entries'], index));
    return {
      leader,
      proposed_ms: events.slice(0, position).findLast(({ report }) => isEvent(report, 'propose'))?.at_ms ?? null,
      sent: firstOfEach(events, (report) => receiverOf(report, index)),
      kept: firstOfEach(after, (report) => keeperOf(report, leader, index)),
      applied_ms: applied?.at_ms ?? null,
    };
  }
  return undefined;
}

/** One traced put: all messages from its proposal until it is applied, without the periodic ones. */
export interface Followed {
  /** The leader at the time. */
  readonly member: string;
  readonly from_ms: number;
  readonly until_ms: number;
}

/** The last put that a leader proposed and applied; undefined if none was reported completely. */
export function lastPut(newestFirst: Iterable<InspectionFrame>): Followed | undefined {
  /** By member: the puts that it has applied, newest first, and when it applied the one that it has appended. */
  const searches = new Map<string, { puts: { index: number; at_ms: number }[]; applied_ms?: number | undefined }>();
  for (const { member, events } of newestFirst) {
    const search = searches.getOrInsert(member, { puts: [] });
    for (const report of events.toReversed()) {
      if (report.type !== '@xstate.event') continue;
      const { event } = report;
      const at_ms = Number(report.createdAt);
      if (search.applied_ms !== undefined && event.type === 'propose' && 'batch' in event)
        return { member, from_ms: at_ms - 2, until_ms: search.applied_ms + 1 };
      if (event.type === 'confirmAppended')
        search.applied_ms = search.puts.find(({ index }) => takes(event, index))?.at_ms;
      if (event.type !== 'applied') continue;
      for (const entry of listOf(event['entries']).filter(isPut)) search.puts.push({ index: indexIn(entry), at_ms });
    }
  }
  return undefined;
}

const isPut = (entry: unknown): boolean => (entry as { readonly executed?: Fields }).executed?.['type'] === 'put';

/** Each member's events, oldest first. */
function eventsByMember(newestFirst: Iterable<InspectionFrame>): ReadonlyMap<string, readonly Event[]> {
  const byMember = new Map<string, Event[]>();
  let looked = 0;
  for (const { member, events } of newestFirst) {
    if (looked >= frames_max) break;
    looked += 1;
    const known = byMember.getOrInsert(member, []);
    for (const report of [...events].reverse()) known.push({ at_ms: Number(report.createdAt), report });
  }
  for (const events of byMember.values()) events.reverse();
  return byMember;
}

function isEvent(report: Inspected, type: string): report is Extract<Inspected, { readonly type: '@xstate.event' }> {
  return report.type === '@xstate.event' && report.event.type === type;
}

function firstOfEach(events: readonly Event[], memberIn: (report: Inspected) => string | undefined): readonly Passed[] {
  const found = new Map<string, number>();
  for (const { at_ms, report } of events) {
    const member = memberIn(report);
    if (member !== undefined && !found.has(member)) found.set(member, at_ms);
  }
  return [...found].map(([member, at_ms]) => ({ member, at_ms }));
}

/** Whether the confirmed proposals, which start at the log index `first`, include `index`. */
const takes = ({ first, ids }: Fields, index: number): boolean =>
  typeof first === 'number' && first <= index && index < first + lengthOf(ids);

function receiverOf(report: Inspected, index: number): string | undefined {
  if (report.type !== 'quorate.letter' || report.way !== 'sent' || report.message.type !== 'append.sent')
    return undefined;
  const previous = indexIn(report.message['previous']);
  return previous < index && index <= previous + lengthOf(report.message['entries']) ? report.peer : undefined;
}

function keeperOf(report: Inspected, leader: string, index: number): string | undefined {
  if (isEvent(report, 'log.persisted')) return indexIn(report.event['lastLog']) >= index ? leader : undefined;
  if (report.type !== 'quorate.letter' || report.way !== 'heard' || report.message.type !== 'append.accepted')
    return undefined;
  return Number(report.message['upTo']) >= index ? report.peer : undefined;
}

/** Whether a list of consecutive entries includes `index`. A report may have only the first entries of the list. */
function spans(entries: unknown, index: number): boolean {
  const first = indexIn(listOf(entries)[0]);
  return first <= index && index < first + lengthOf(entries);
}

const listOf = (value: unknown): readonly unknown[] => (Array.isArray(value) ? (value as readonly unknown[]) : []);

const indexIn = (mark: unknown): number => Number((mark as Fields | undefined)?.['index'] ?? NaN);

/** The real length of a reported list. A long list is cut off, and ends in an item such as "… 92 more". */
function lengthOf(value: unknown): number {
  const items = listOf(value);
  const more = /^… (\d+) more$/.exec(String(items.at(-1)))?.[1];
  return more === undefined ? items.length : items.length - 1 + Number(more);
}
