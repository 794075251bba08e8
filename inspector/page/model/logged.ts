/** What the members have logged. Their reports bring each line at once, and an examination also has the older ones. */
import type { PastEvent } from '../../../doctor/rules/examination.js';
import type { MemberLine } from './event-log.js';

export const ownTimeOf = ({ at_ms, clock_offset_ms = 0 }: PastEvent): number => at_ms + clock_offset_ms;
const kindOf = ({ member, code, text }: MemberLine | PastEvent): string => `${member} ${code} ${text}`;

/** Returns a function that finds the same line among `all`. Each examination rounds the times anew. */
function twinsIn(all: readonly PastEvent[]): (event: PastEvent) => readonly PastEvent[] {
  const byKind = Map.groupBy(all, kindOf);
  return (event) =>
    (byKind.get(kindOf(event)) ?? []).filter((each) => Math.abs(ownTimeOf(each) - ownTimeOf(event)) <= 1);
}

/** Oldest first. `clockOf` gives the present time by a member's clock. */
export function loggedEvents(
  examined: readonly PastEvent[],
  reported: readonly MemberLine[],
  clockOf: (member: string) => number,
): readonly PastEvent[] {
  const offsets = new Map(examined.map(({ member, clock_offset_ms }) => [member, clock_offset_ms]));
  const eventOf = (line: MemberLine): PastEvent => {
    const clock_offset_ms = offsets.get(line.member) ?? 0;
    const details = Object.entries(line.fields).map(([name, value]) => `${name}: ${value}`);
    const age_ms = clockOf(line.member) - line.at_ms;
    return { ...line, at_ms: line.at_ms - clock_offset_ms, clock_offset_ms, age_ms, details: details.join(', ') };
  };
  const twinsOf = twinsIn(examined);
  const added = reported.map(eventOf).filter((event) => twinsOf(event).length === 0);
  return [...examined, ...added].sort((a, b) => a.at_ms - b.at_ms);
}

/** Adds the keys, clients and errors of the `full` events. A page that may read keys gets those later. */
export function withFullFields(events: readonly PastEvent[], full: readonly PastEvent[]): readonly PastEvent[] {
  const twinsOf = twinsIn(full);
  const used = new Set<PastEvent>();
  return events.map((event) => {
    const twin = twinsOf(event).find((each) => !used.has(each));
    if (twin === undefined) return event;
    used.add(twin);
    return { ...event, fields: twin.fields ?? {}, details: twin.details };
  });
}
