/** Checks the arguments that must be whole numbers. Each check returns the number, and calls it `name` in its error. */
import { badRequest } from '../../common/api/errors.js';
import { describe } from './kinds.js';

/** The string "5" is named as a string, or the error would seem to refuse a good number. */
export const shownNumber = (given: unknown): string => (typeof given === 'number' ? String(given) : describe(given));

export function wholeNumber(name: string, value: number): number {
  if (Number.isSafeInteger(value)) return value;
  throw badRequest(`client: ${name} is ${shownNumber(value)}; it must be a whole number`);
}

export function atLeast(least: number, name: string, value: number): number {
  if (Number.isSafeInteger(value) && value >= least) return value;
  throw badRequest(`client: ${name} is ${shownNumber(value)}; it must be a whole number, ${least} or more`);
}

export function positiveMs(name: string, value: number): number {
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw badRequest(`client: ${name} is ${shownNumber(value)}; it must be a whole number of milliseconds above 0`);
}
