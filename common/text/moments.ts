/** Reads times as people type them, and prints them. A time without a zone is in the zone of this process. */
import { DAY_MS, durationTerms, HOUR_MS, MINUTE_MS, SECOND_MS, unit_ms } from './durations.js';
import { inIsoOrder, offsetOfName } from './printed-times.js';

// The parts of a moment in lower case, such as "2026-12-25", "2:05 pm" and "europe/berlin". Each may be left out.
const DAY = String.raw`(?<day>today|yesterday|tomorrow|\d{4}[-/]\d\d?[-/]\d\d?)`;
const CLOCK = String.raw`(?<hour>\d\d?)(?::(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?|(?= ?[ap]m))`;
const ZONE = String.raw`(?<zone>(?:utc|gmt)?[+-]\d\d?(?::?\d\d)?|[a-z][\w/+-]*)`;
const MOMENT = new RegExp(
  `^(?:${DAY}(?!\\d))?(?:(?:^|t|,? | at )${CLOCK}(?: ?(?<half>[ap]m)(?![a-y]))?)?(?: ?${ZONE})?$`,
);
const WORDS_LENGTH_MAX = 100;
const NOT_A_TIME = 'is not a time. Examples: 14:05, "2h ago", "yesterday 14:05", 2026-12-25T14:05:11Z';

/** The text names no moment, or more than one. */
export class MomentError extends Error {}

/** How far a zone's clocks are ahead of UTC at a moment, in milliseconds. */
type Zone = (time_ms: number) => number;
/** The local zone at a moment, with its abbreviation in lower case. Undefined if the zone is in doubt. */
export type LocalZone = (time_ms: number) => { readonly offset_ms: number; readonly name?: string } | undefined;
/** The named groups of `MOMENT`. */
type Parts = Partial<Record<string, string>>;
type Refuse = (problem: string) => never;

/** The zone of JavaScript's `Date`. */
export const runtimeZone: LocalZone = (time_ms) => ({ offset_ms: -new Date(time_ms).getTimezoneOffset() * MINUTE_MS });

/** `2026-12-25 14:05:11.250Z`. It keeps the milliseconds, so that `parseMoment` gets the same moment back. */
export function momentText(time_ms: number): string {
  return new Date(time_ms).toISOString().replace('T', ' ').replace('.000Z', 'Z');
}

/** Where a revision or a time is expected, `0130` may mean 01:30, revision 130, or octal 88 as in etcdctl. */
export function leadingZeroProblem(text: string): string | undefined {
  if (!/^\+?0[\d_]+$/.test(text.trim())) return undefined;
  return `${JSON.stringify(text)} is ambiguous. Write a time as 01:30, and a revision without a leading zero`;
}

/** Milliseconds since 1970. A time without a date is today's, and a date without a time is the start of that day. */
export function parseMoment(text: string, now_ms: number, { future = false, local = runtimeZone } = {}): number {
  const refuse: Refuse = (problem) => {
    throw new MomentError(`${JSON.stringify(text)} ${problem}`);
  };
  const words = text.trim().toLowerCase().replace(/\s+/g, ' ');
  if (words === 'now') return now_ms;
  if (words.length > WORDS_LENGTH_MAX) refuse(NOT_A_TIME);
  const isAge = words.endsWith('ago');
  if (isAge && /\d\s*M(?![A-Za-z])/.test(text)) {
    refuse('is ambiguous: M may be months. Write minutes as m, and a month as 30d');
  }
  const time_ms = isAge ? now_ms - parseAge(words, refuse) : parseAbsolute(words, now_ms, local, refuse);
  if (time_ms < 0) refuse('is before 1970');
  if (time_ms <= now_ms || future) return time_ms;
  const beginsWithHour = /^\d\d?(:| ?[ap]m)/.test(words);
  const hint = beginsWithHour ? `. For the day before, write "yesterday ${text.trim()}"` : '';
  return refuse(`is in the future: it means ${momentText(time_ms)}, and now it is ${momentText(now_ms)}${hint}`);
}

/** The milliseconds of "2h ago" or "an hour ago". */
function parseAge(words: string, refuse: Refuse): number {
  const span = words.replace(/[ -]?ago$/, '').replace(/^an? /, '1 ');
  let sum_ms = 0;
  for (const { amount, unit } of durationTerms(span) ?? refuse(NOT_A_TIME)) {
    sum_ms += amount * (unit_ms(unit) ?? refuse(`has the unknown unit "${unit}". Use s, m, h, d or w`));
  }
  return Math.round(sum_ms);
}

function parseAbsolute(printed: string, now_ms: number, local: LocalZone, refuse: Refuse): number {
  const thisYear = (): number => new Date(now_ms + (local(now_ms)?.offset_ms ?? 0)).getUTCFullYear();
  const { words, weekday, lacksYear } = inIsoOrder(printed, thisYear);
  // Seconds since 1970, as `date` takes them. The exponent avoids the rounding of a multiplication.
  if (/^@\d{1,11}(\.\d+)?$/.test(words)) return Math.floor(Number(`${words.slice(1)}e3`));
  if (/^-?([\d.]+[smhdw])+$/.test(words)) refuse(`is a duration. Write "${words.replace('-', '')} ago"`);
  if (/^\d\d?[-/.]\d/.test(words)) refuse('is ambiguous. Write a date as 2026-12-25, and a time as 14:05');
  const parts: Parts = MOMENT.exec(words)?.groups ?? {};
  if (parts.day === undefined && parts.hour === undefined) refuse(NOT_A_TIME);
  if (parts.hour === undefined && /^[+-]/.test(parts.zone ?? '')) refuse(NOT_A_TIME);
  if (weekday !== undefined && !hasDate(parts)) refuse(NOT_A_TIME);
  const zone = zoneOf(parts, local, refuse);
  const day_ms = startOfDay(parts.day ?? 'today', now_ms + zone(now_ms), refuse);
  if (weekday !== undefined && weekday !== new Date(day_ms).getUTCDay()) refuse('has the wrong weekday for its date');
  const time_ms = whenClocksShow(day_ms + timeOfDay(parts, refuse), zone, refuse);
  if (lacksYear && time_ms > now_ms) refuse('has no year, and is still to come in this one. Add the year');
  return time_ms;
}

const hasDate = ({ day = '' }: Parts): boolean => /^\d/.test(day);

/** The one moment at which the zone's clocks show `wall_ms`, which counts from 1970 on those clocks. */
function whenClocksShow(wall_ms: number, zone: Zone, refuse: Refuse): number {
  // When the clocks change, they show some times twice and others never.
  const offsets = new Set([zone(wall_ms - DAY_MS), zone(wall_ms + DAY_MS)]);
  const [first, second] = [...offsets].map((offset) => wall_ms - offset).filter((at) => at + zone(at) === wall_ms);
  if (first === undefined) refuse('does not exist: the clocks skipped it for daylight saving time');
  if (second === undefined) return first;
  return refuse(`is ambiguous: the clocks were set back. Write "${momentText(first)}" or "${momentText(second)}"`);
}

/** Midnight of that day, in milliseconds since 1970 on the zone's clocks. */
function startOfDay(day: string, local_now_ms: number, refuse: Refuse): number {
  const near = ['yesterday', 'today', 'tomorrow'].indexOf(day);
  return near >= 0 ? (Math.floor(local_now_ms / DAY_MS) + near - 1) * DAY_MS : startOfDate(day, refuse);
}

function startOfDate(day: string, refuse: Refuse): number {
  const [year = 0, month = 0, date = 0] = day.split(/[-/]/).map(Number);
  if (year < 1970) refuse('is before 1970');
  const start = new Date(Date.UTC(year, month - 1, date));
  if (start.getUTCMonth() !== month - 1) refuse('has a date that does not exist. The order is year, month, day');
  return start.getTime();
}

/** Milliseconds since midnight. */
function timeOfDay(parts: Parts, refuse: Refuse): number {
  const hour = Number(parts.hour ?? 0);
  const minute = Number(parts.minute ?? 0);
  const second = Number(parts.second ?? 0);
  const { half, fraction = '' } = parts;
  if (hour > (half === undefined ? 23 : 12) || minute > 59 || second > 59) refuse('has a time that does not exist');
  const hours = half === undefined ? hour : (hour % 12) + (half === 'pm' ? 12 : 0);
  const fraction_ms = Number(fraction.padEnd(3, '0').slice(0, 3));
  return hours * HOUR_MS + minute * MINUTE_MS + second * SECOND_MS + fraction_ms;
}

function zoneOf(parts: Parts, local: LocalZone, refuse: Refuse): Zone {
  const { zone: name } = parts;
  if (name === undefined) {
    const inDoubt = 'needs a time zone, because the one in TZ cannot be read. Add Z, +01:00 or Europe/Berlin';
    return (time_ms) => local(time_ms)?.offset_ms ?? refuse(inDoubt);
  }
  const offset = parseOffset(name);
  if (offset !== undefined) return () => offset;
  const unknown = 'has an unknown or ambiguous time zone. Write the zone as Z, +01:00 or Europe/Berlin';
  if (!name.includes('/')) {
    const named_ms = abbreviatedOffset(parts, local, refuse) ?? refuse(unknown);
    return () => named_ms;
  }
  const named = namedZone(name) ?? refuse(unknown);
  return (time_ms) => named(time_ms) ?? refuse(unknown);
}

/** The offsets of a zone such as Europe/Berlin. Undefined if JavaScript does not know the name. */
export function namedZone(name: string): ((time_ms: number) => number | undefined) | undefined {
  try {
    const format = new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName: 'longOffset' });
    return (time_ms) => parseOffset(format.format(time_ms).toLowerCase().replace(/.*\s/, ''));
  } catch {
    return undefined;
  }
}

/**
 * An abbreviation counts only in a whole timestamp, as programs print it: people also write CET for summer time. An
 * abbreviation with several meanings, such as CST, counts only if it is the local zone's on that day.
 */
function abbreviatedOffset(parts: Parts, local: LocalZone, refuse: Refuse): number | undefined {
  const { day = '', second, zone = '' } = parts;
  if (!hasDate(parts) || second === undefined) return undefined;
  const day_ms = startOfDate(day, refuse);
  const own = [local(day_ms - DAY_MS), local(day_ms + 2 * DAY_MS)].find((each) => each?.name === zone);
  return own?.offset_ms ?? parseOffset(offsetOfName(zone) ?? '');
}

/** The milliseconds of "z", "+01:00" or "gmt-5". Undefined for anything else, such as the name of a place. */
export function parseOffset(zone: string): number | undefined {
  if (['z', 'utc', 'gmt'].includes(zone)) return 0;
  const [, sign, hours, minutes = 0] = /^(?:utc|gmt)?([+-])(\d\d?)(?::?([0-5]\d))?$/.exec(zone) ?? [];
  if (sign === undefined || Number(hours) > 14) return undefined;
  return (sign === '-' ? -1 : 1) * (Number(hours) * HOUR_MS + Number(minutes) * MINUTE_MS);
}
