/** A member's in-memory buffer of recent log lines: warnings, errors and lines with a code. */
import type { LoggedEvent } from '../../common/operations/status.js';
import { fieldsText } from '../../common/fields/report.js';
import { type CodedLine, isEndOf, logKind } from '../../common/log-codes.js';
import { plain } from '../log/logger.js';
import type { LastRun } from './last-run.js';

/** The total size of all lines as JSON, about 200 lines. It bounds the member's report too. */
const BYTES_MAX = 65_536;
const TEXT_MAX = 600;
const WARNINGS_MAX = 12;
/** The most warnings listed with the same text and different details, so that one text cannot crowd out the others. */
const VARIANTS_MAX = 3;

type Warning = LastRun['warnings'][number];

interface Line {
  readonly event: LoggedEvent;
  readonly advice: string;
  readonly bytes: number;
  readonly isOfThisRun: boolean;
}

export const textOf = (value: unknown): string =>
  (typeof value === 'string' ? value : (JSON.stringify(value) ?? '')).slice(0, TEXT_MAX);

export const isWarning = (level: string, code = ''): boolean =>
  level === 'info' ? code === 'waiting-for-members' : logKind(code) !== 'event';

export class RecentLines {
  /** Oldest first. */
  #lines: Line[] = [];
  #since_ms: number;

  /** `earlier` are the events of earlier runs. None is missing from `since_ms` on. */
  constructor(since_ms = 0, earlier: readonly LoggedEvent[] = []) {
    this.#since_ms = since_ms;
    for (const event of earlier) this.#push(event, '', false);
  }

  /** No line is missing from this time on. */
  get since_ms(): number {
    return this.#since_ms;
  }

  add(at_ms: number, level: LoggedEvent['level'], text: string, given?: Record<string, unknown>): void {
    const { code = 'other', do: advice, ...rest } = given ?? {};
    const fields = fieldsOf(rest);
    const event = { at_ms, level, code: textOf(code), text: textOf(text), fields };
    this.#push(event, textOf(advice), true);
  }

  events(): readonly LoggedEvent[] {
    return this.#lines.map(({ event }) => event);
  }

  /** The latest warnings and errors of this run, without repeats. */
  warnings(): readonly Warning[] {
    const all = this.#lines
      .filter(({ event, isOfThisRun }) => isOfThisRun && isWarning(event.level, event.code))
      .map(warningOf);
    const latest: Warning[] = [];
    for (const warning of all.reverse()) {
      const variants = latest.filter(({ text }) => text === warning.text);
      const isRepeat = variants.some(({ details }) => withoutNumbers(details) === withoutNumbers(warning.details));
      if (!isRepeat && variants.length < VARIANTS_MAX) latest.unshift(warning);
    }
    return latest.slice(-WARNINGS_MAX);
  }

  #push(event: LoggedEvent, advice: string, isOfThisRun: boolean): void {
    this.#lines.push({ event, advice, isOfThisRun, bytes: Buffer.byteLength(JSON.stringify(event)) });
    while (totalBytes(this.#lines) > BYTES_MAX) this.#dropOne();
  }

  /** Drops the oldest line of the kind that takes the most space, so that a flood pushes out only its own kind. */
  #dropOne(): void {
    const kind = largestGroup(largestGroup(this.#lines, 'code'), 'text');
    const oldest = this.#lines.findIndex((line) => line === kind[0]);
    const [{ event: dropped }] = this.#lines.splice(oldest, 1) as [Line];
    this.#since_ms = Math.max(this.#since_ms, dropped.at_ms);
    // Without the line that ends it, a problem would seem to continue.
    const end = codedLine(dropped);
    this.#lines = this.#lines.filter(({ event }, index) => index >= oldest || !isEndOf(end, codedLine(event)));
  }
}

function codedLine({ code, fields }: LoggedEvent): CodedLine {
  return { code, fields: Object.fromEntries(fields.map(({ name, value }) => [name, value])) };
}

/** Logging must not throw, whatever the fields hold. */
function fieldsOf(given: Record<string, unknown>): LoggedEvent['fields'] {
  try {
    return Object.entries(plain(given)).map(([name, value]) => ({ name, value: textOf(value) }));
  } catch {
    return [];
  }
}

const totalBytes = (lines: readonly Line[]): number => lines.reduce((sum, { bytes }) => sum + bytes, 0);

function largestGroup(lines: readonly Line[], by: 'code' | 'text'): readonly Line[] {
  const sizes = new Map<string, number>();
  for (const { event, bytes } of lines) sizes.set(event[by], (sizes.get(event[by]) ?? 0) + bytes);
  const largest = Math.max(...sizes.values());
  return lines.filter(({ event }) => sizes.get(event[by]) === largest);
}

function warningOf({ event, advice }: Line): Warning {
  const { at_ms, code, text, fields } = event;
  const member = fields.find(({ name }) => name === 'member')?.value ?? '';
  return { at_ms, code, member, text, details: textOf(fieldsText(fields)), advice };
}

/** Ports and counts differ each time that a warning is repeated. */
const withoutNumbers = (details: string): string => details.replace(/\d+|, times: \d+/g, '');
