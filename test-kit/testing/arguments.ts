/** Checks the arguments of a test cluster, which often come from JavaScript without types. */
import { inspect } from 'node:util';
import { ArgumentTypeError } from '../../client/arguments/kinds.js';
import { type ErrorCode, QuorateError } from '../../common/api/errors.js';
import { readDurationMs } from '../../server/config/spellings.js';

export const YEAR_MS = 365 * 24 * 3_600_000;

export const badArgument = (what: string, value: unknown, right: string): TypeError =>
  new ArgumentTypeError(`quorate/testing: ${what} is ${inspect(value, { depth: -1 })}; it must be ${right}`);

export const testError = (code: ErrorCode, text: string, options?: ErrorOptions): QuorateError =>
  new QuorateError(code, `quorate/testing: ${text}`, false, options);

/** In milliseconds. */
export function durationOf(what: string, value: unknown): number {
  const span_ms = typeof value === 'string' ? readDurationMs(value) : value;
  if (typeof span_ms === 'number' && span_ms >= 0 && span_ms <= YEAR_MS) return span_ms;
  throw badArgument(
    what,
    value,
    "a number of milliseconds or a string such as '500ms', '15s' or '1h30m', from 0 to a year",
  );
}

export function wholeNumberOf(what: string, value: unknown, from: number, to: number): number {
  if (typeof value === 'number' && Number.isInteger(value) && value >= from && value <= to) return value;
  throw badArgument(what, value, `a whole number from ${from} to ${to}`);
}

/** `known` has each option's type, or null for one that is checked where it is read. */
export function checkOptions(of: string, options: unknown, known: Readonly<Record<string, string | null>>): void {
  const names = Object.keys(known).join(', ');
  if (typeof options !== 'object' || options === null) {
    throw badArgument(`the options argument of ${of}`, options, `an object with any of: ${names}`);
  }
  for (const [name, value] of Object.entries(options)) {
    const type = known[name];
    if (type === undefined) throw badArgument(`an option of ${of}`, name, `one of: ${names}`);
    if (type !== null && value !== undefined && typeof value !== type) throw badArgument(name, value, `a ${type}`);
  }
}

/** A test that names two targets would otherwise pass with half of its fault. */
export function refuseFurtherTargets(more: readonly unknown[]): void {
  if (more.length > 0) throw badArgument('the second argument', more[0], 'omitted: each call takes one target');
}
