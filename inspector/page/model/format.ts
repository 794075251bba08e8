/** Numbers and times as people read them. */
import { counted, grouped } from '../../../common/text/amounts.js';

/** "12.3 s ago". */
export function agoText(ms: number): string {
  if (ms < 60_000) return `${(ms / 1000).toFixed(1)} s ago`;
  return `${Math.floor(ms / 60_000)} min ${Math.floor((ms % 60_000) / 1000)} s ago`;
}

/** A time of day. */
export const clockText = (at_ms: number): string => new Date(at_ms).toTimeString().slice(0, 8);

/** A time of day with milliseconds. */
export const timeText = (at_ms: number): string =>
  `${clockText(at_ms)}.${String(new Date(at_ms).getMilliseconds()).padStart(3, '0')}`;

/** A time of day, preceded by the date unless that is today. */
export function momentText(at_ms: number): string {
  const date = new Date(at_ms);
  if (date.toDateString() === new Date().toDateString()) return clockText(at_ms);
  return `${date.toLocaleDateString('en', { month: 'short', day: 'numeric' })} ${clockText(at_ms)}`;
}

export function rateText(per_second: number): string {
  if (per_second < 0.05) return '0/s';
  return per_second < 10 ? `${per_second.toFixed(1)}/s` : `${grouped(per_second)}/s`;
}

/** One sentence for each kind of gap in the feed. */
export function missingTexts(missing: {
  readonly untold: number;
  readonly lost: number;
  readonly skipped: number;
  readonly forgotten: number;
}): readonly string[] {
  const { untold, lost, skipped, forgotten } = missing;
  return [
    ...(untold > 0 ? [`${counted(untold, 'message')} skipped (rate limit)`] : []),
    ...(skipped > 0 ? [`${counted(skipped, 'report')} skipped (browser too slow)`] : []),
    ...(lost > 0 ? [`${counted(lost, 'report')} lost in transit`] : []),
    ...(forgotten > 0 ? [`${counted(forgotten, 'old report')} discarded (memory limit)`] : []),
  ];
}

/** A value of a context or a message on one line, shortened. */
export function shortText(value: unknown, longest = 60): string {
  if (value === undefined) return '';
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return text.length > longest ? `${text.slice(0, longest - 1)}…` : text;
}

/** The time that a lease has left, to the second while it is short: "42 s", "3 min 5 s", "2 h 10 min". */
export function countdownText(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 60) return `${seconds} s`;
  const minutes = Math.floor(seconds / 60);
  const text =
    minutes < 60 ? `${minutes} min ${seconds % 60} s` : `${grouped(Math.floor(minutes / 60))} h ${minutes % 60} min`;
  return text.replace(/ 0 \w+$/, '');
}
