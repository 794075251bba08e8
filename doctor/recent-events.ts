/** Sums up the members' events of the last day in a few lines, for a terminal. */
import { DAY_MS, durationText } from '../common/text/durations.js';
import type { PastEvent } from './rules/examination.js';

const LINES_MAX = 20;
/** These come with every start, or only accompany an event that has the cause. */
const ROUTINE = /^(role-changed|leader-elected|recovered|peer-unreachable|waiting-.*)$/;

/** Events are of one kind if they differ only in their member, their figures, or fields other than the cause. */
const kindOf = ({ text, details }: PastEvent): string =>
  `${text} ${/^why: [^,]*/.exec(details)?.[0] ?? ''}`.replace(/\d+( \w+)?/g, '');

/** The latest event of each kind, oldest first, unless it is among the `printed` warnings. */
export function recentEventLines(events: readonly PastEvent[], printed: readonly string[]): readonly string[] {
  const kinds = new Map<string, { readonly latest: PastEvent; readonly count: number }>();
  for (const event of events) {
    if (event.age_ms >= DAY_MS || ROUTINE.test(event.code)) continue;
    if (printed.some((line) => line.includes(event.text))) continue;
    const kind = kindOf(event);
    kinds.set(kind, { latest: event, count: (kinds.get(kind)?.count ?? 0) + 1 });
  }
  if (kinds.size === 0) return [];
  const shown = [...kinds.values()].sort((a, b) => a.latest.at_ms - b.latest.at_ms).slice(-LINES_MAX);
  return ['', 'Recent events (-w json lists all):', ...shown.map(({ latest, count }) => lineOf(latest, count))];
}

function lineOf({ age_ms, member, text, details }: PastEvent, count: number): string {
  const fields = details === '' ? '' : ` (${details})`;
  const more = count > 1 ? `, and ${count - 1} more like it` : '';
  return `  ${durationText(age_ms)} ago, ${member}: ${text}${fields}${more}`;
}
