/** Rewrites the times that other programs print, so that `parseMoment` has one order of parts to read. */

const WEEKDAYS = ['sun', 'mon', 'tue', 'wed', 'thu', 'fri', 'sat'];
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

const WEEKDAY = new RegExp(`^(${WEEKDAYS.join('|')}),? `);
/** `2026-12-25T140511Z`, perhaps with the rest of a backup's name, or ISO 8601's `20261225T140511Z`. */
const COMPACT = /^(\d{4})-?(\d\d)-?(\d\d)t(\d\d)(\d\d)(\d\d(?:\.\d+)?)z(?:-[\w.-]+\.db)?$/;
/** Go prints the zone's name after its offset, and may add a reading of the monotonic clock. */
const GO = /^(\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(?:\.\d+)? [+-]\d{4}) (?:[a-z]{3,5}|[+-]\d+)(?: m=[+-][\d.]+)?$/;

const MONTH = `(?:${MONTHS.join('|')})`;
const DAY = String.raw`(?<day>${MONTH} \d\d?|\d\d? ${MONTH})`;
const CLOCK = String.raw`(?<clock>\d\d?:[\d:.,]+(?: ?[ap]m)?)`;
const ZONE = String.raw`(?<zone> [a-z+-]\S*)?`;
const NAMED_MONTH = [
  // `date` and the journal, which leaves out the year.
  String.raw`^${DAY} ${CLOCK}${ZONE}(?: (?<year>\d{4}))?$`,
  // `date -R`, HTTP, and `date` in some locales.
  String.raw`^${DAY},? (?<year>\d{4}),? ${CLOCK}${ZONE}$`,
  // git.
  String.raw`^${DAY} ${CLOCK} (?<year>\d{4})${ZONE}$`,
].map((form) => new RegExp(form));

interface Rewritten {
  readonly words: string;
  /** As `Date` counts it, from Sunday. */
  readonly weekday: number | undefined;
  readonly lacksYear: boolean;
}

/** `printed` is in lower case, with single spaces. Other texts stay as they are. A missing year is `thisYear`. */
export function inIsoOrder(printed: string, thisYear: () => number): Rewritten {
  const [start = '', name] = WEEKDAY.exec(printed) ?? [];
  const weekday = name === undefined ? undefined : WEEKDAYS.indexOf(name);
  const words = printed.slice(start.length).replace(COMPACT, '$1-$2-$3 $4:$5:$6z').replace(GO, '$1');
  const parts = NAMED_MONTH.map((form) => form.exec(words)?.groups).find(Boolean);
  if (parts === undefined) return { words, weekday, lacksYear: false };
  const { year, day = '', clock, zone = '' } = parts;
  const month = MONTHS.findIndex((each) => day.includes(each)) + 1;
  const date = `${year ?? thisYear()}-${month}-${day.replace(/\D/g, '')}`;
  return { words: `${date} ${clock}${zone}`, weekday, lacksYear: year === undefined };
}

/** The abbreviations that have exactly one offset from UTC in the time zone database. CST, IST and PST do not. */
const ZONE_NAMES: Readonly<Record<string, readonly string[]>> = {
  '-10': ['hst'],
  '-9': ['akst'],
  '-8': ['akdt'],
  '-7': ['mst', 'pdt'],
  '-6': ['mdt'],
  '-5': ['est'],
  '-4': ['ast', 'edt'],
  '-3': ['adt'],
  '+0': ['wet'],
  '+1': ['bst', 'cet', 'wat', 'west'],
  '+2': ['cat', 'cest', 'eet', 'sast'],
  '+3': ['eat', 'eest', 'idt', 'msk'],
  '+5': ['pkt'],
  '+7': ['wib'],
  '+8': ['awst', 'hkt'],
  '+9': ['jst', 'kst'],
  '+9:30': ['acst'],
  '+10': ['aest'],
  '+10:30': ['acdt'],
  '+11': ['aedt'],
  '+12': ['nzst'],
  '+13': ['nzdt'],
};

/** `+1` for `cet`. */
export const offsetOfName = (name: string): string | undefined =>
  Object.keys(ZONE_NAMES).find((offset) => ZONE_NAMES[offset]?.includes(name));
