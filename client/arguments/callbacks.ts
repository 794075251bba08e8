/** Calls a program's functions, so that their failures are reported and disturb nothing else. */
import { clientClock } from '../clock.js';
import { warnOnce } from './warnings.js';

const SLOW_MS = 10_000;

/** The default report. `what` names the culprit, as in "the onChange of openConfig". */
export function logFailure(what: string, error: unknown): void {
  try {
    console.error('quorate: %s failed:', what, error);
  } catch {
    console.error('quorate: %s failed with an error that cannot be printed', what);
  }
}

/**
 * Runs `call` at once, and does not wait for it. What it throws or rejects with goes to `onFailure`, or else to the
 * log. If `onFailure` fails too, both errors are logged.
 */
export function notify(what: string, call: () => unknown, onFailure?: (error: unknown) => unknown): void {
  const report = (error: unknown): void => {
    if (onFailure === undefined) return logFailure(what, error);
    const logBoth = (second: unknown): void => {
      logFailure(what, error);
      if (second !== error) logFailure('the handler of that error', second);
    };
    catchFailure(() => onFailure(error), logBoth);
  };
  catchFailure(call, report);
}

/** For a listener whose throw ends the call that it serves. That call does not wait for the listener's `result`. */
export const logRejection = (what: string, result: unknown): void => notify(what, () => result);

function catchFailure(call: () => unknown, onFailure: (error: unknown) => void): void {
  try {
    const result = call();
    if (result !== undefined) Promise.resolve(result).catch(onFailure);
  } catch (error) {
    onFailure(error);
  }
}

/** Waits for the `result` of a `callback`, and warns once if it seems to hang. Both run on the real clock. */
export function warnIfSlow<T>(what: string, callback: object, result: T | PromiseLike<T>): Promise<T> {
  const text = `${what} has not returned for ${SLOW_MS} ms; the client keeps waiting for it`;
  const timer = clientClock.setTimeout(() => warnOnce(callback, text), SLOW_MS);
  return Promise.resolve(result).finally(() => clientClock.clearTimeout(timer));
}

/** Copies plain objects and arrays at any depth, for a function that may change them. Other objects stay shared. */
export function deepCopy<T>(value: T, copies = new Map<unknown, object>()): T {
  if (typeof value !== 'object' || value === null) return value;
  if (copies.has(value)) return copies.get(value) as T;
  const prototype = Object.getPrototypeOf(value) as object | null;
  const isPlain = prototype === null || Array.isArray(prototype) || Object.getPrototypeOf(prototype) === null;
  if (!isPlain) return value;
  const copy = Object.setPrototypeOf(Array.isArray(value) ? [] : {}, prototype) as object;
  copies.set(value, copy);
  for (const name of Reflect.ownKeys(value)) {
    const field = Object.getOwnPropertyDescriptor(value, name) as PropertyDescriptor;
    if ('value' in field) field.value = deepCopy<unknown>(field.value, copies);
    Object.defineProperty(copy, name, field);
  }
  return copy as T;
}
