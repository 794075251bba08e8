/** Sums up the members' events of the last day in a few lines, for a terminal. */
import { DAY_MS, durationText } from '../common/text/durations.js';
import type { PastEvent } from './rules/examination.js';

const LINES_MAX = 30;
/** These come with every start, or only accompany an event that has the cause. */
const ROUTINE = /^(role-changed|leader-elected|recovered|peer-unreachable|waiting-.*)$/;

/** Events are of one kind if they differ only in their member, their figures, or fields other than the cause. */
const kindOf = ({ text, details }: PastEvent): string =>
  `${text} ${/^why: [^,]*/.exec(details)?.[0] ?? ''}`.replace(/\d+( \w+)?/g, '');

/** How long a stall, a sync or a request took. 0 for any other event. */
const durationOf = ({ details }: PastEvent): number => Number(/\b(?:stalled|took)_ms: (\d+)/.exec(details)?.[1] ?? 0);

/** The latest and the longest event of each kind, oldest first, unless it is among the `printed` warnings. */
export function recentEventLines(events: readonly PastEvent[], printed: readonly string[]): readonly string[] {
  const kinds = new Map<string, { readonly latest: PastEvent; readonly longest: PastEvent; readonly count: number }>();
  for (const event of events) {
    if (event.age_ms >= DAY_MS || ROUTINE.test(event.code)) continue;
    if (printed.some((line) => line.includes(event.text))) continue;
    const kind = kindOf(event);
    const { longest, count } = kinds.get(kind) ?? { longest: event, count: 0 };
    const isLongest = durationOf(event) >= durationOf(longest);
    kinds.set(kind, { latest: event, longest: isLongest ? event : longest, count: count + 1 });
  }
  if (kinds.size === 0) return [];
  const rows = [...kinds.values()].flatMap(({ latest, longest, count }) => {
    if (longest === latest) return [{ event: latest, count }];
    return [
      { event: longest, count: 1 },
      { event: latest, count: count - 1 },
    ];
  });
  const shown = rows.sort((a, b) => a.event.at_ms - b.event.at_ms).slice(-LINES_MAX);
  return ['', 'Recent events (-w json lists all):', ...shown.map(({ event, count }) => lineOf(event, count))];
}

function lineOf({ age_ms, member, text, details }: PastEvent, count: number): string {
  const fields = details === '' ? '' : ` (${details})`;
  const more = count > 1 ? `, and ${count - 1} more like it` : '';
  return `  ${durationText(age_ms)} ago, ${member}: ${text}${fields}${more}`;
}
