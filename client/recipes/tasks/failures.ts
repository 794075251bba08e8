/** Turns what a task has thrown into the texts that its record keeps. */
import { QuorateError } from '../../../common/api/errors.js';
import { brandClass } from '../../../common/base/copies.js';
import { isAnyError } from '../../../common/base/realms.js';
import type { Failure, Outcome } from './task-records.js';

/** A task that throws this fails at once, whatever attempts it has left. Its `code` is `FailedPrecondition`. */
export class UnrecoverableError extends QuorateError {
  static {
    brandClass(this, 'UnrecoverableError');
  }

  constructor(message = 'the task cannot succeed', options?: { readonly cause?: unknown }) {
    super('FailedPrecondition', message, false, options);
  }
}

/* Lengths are in characters. */
const MESSAGE_LENGTH_MAX = 8_192;
const SUMMARY_LENGTH_MAX = 300;
const STACK_LENGTH_MAX = 2_048;
const CAUSES_MAX = 8;

export const shortened = (text: string, length_max = SUMMARY_LENGTH_MAX): string =>
  text.length > length_max ? `${text.slice(0, length_max - 1)}…` : text;

/** Never throws, although any getter of the value may. */
export function outcomeOfThrown(thrown: unknown): Outcome {
  let failure: Failure = { error: 'the task threw a value that has no text' };
  let isFinal = false;
  try {
    isFinal = thrown instanceof UnrecoverableError;
    failure = { error: shortened(textOfThrown(thrown), MESSAGE_LENGTH_MAX) };
    failure = { ...failure, causes: causesOf(thrown), stack: stackOf(thrown) };
  } catch {
    // The record keeps what could be read.
  }
  return { failure, isFinal };
}

export function textOfThrown(thrown: unknown): string {
  const text = String((isAnyError(thrown) && thrown.message) || thrown);
  if (text !== '[object Object]') return text;
  const { message } = thrown as { readonly message?: unknown };
  return typeof message === 'string' ? message : JSON.stringify(thrown);
}

/** What JSON can keep of an error: its name, its message, and those of its own fields that are plain values. */
export function plainError(thrown: unknown): object | string {
  if (typeof thrown === 'string') return thrown;
  const isPlain = (value: unknown): boolean => ['string', 'boolean'].includes(typeof value) || Number.isFinite(value);
  const fields = Object.entries(Object(thrown) as object).filter(([, value]) => isPlain(value));
  return {
    ...(isAnyError(thrown) && { name: thrown.name }),
    message: textOfThrown(thrown),
    ...Object.fromEntries(fields),
  };
}

const summaryOf = (thrown: unknown): string => shortened(isAnyError(thrown) ? String(thrown) : textOfThrown(thrown));

/** The nearest causes come first. A cause that leads back to an earlier error ends the chain. */
function causesOf(thrown: unknown): string[] | undefined {
  const chain = new Set([thrown]);
  for (const error of chain) {
    const { cause, errors } = (error ?? {}) as { readonly cause?: unknown; readonly errors?: unknown };
    const causes: readonly unknown[] = [cause, ...(Array.isArray(errors) ? (errors as unknown[]) : [])];
    for (const next of causes) if (next != null && chain.size <= CAUSES_MAX) chain.add(next);
  }
  return chain.size === 1 ? undefined : [...chain].slice(1).map(summaryOf);
}

/** A stack begins with the message, which could take up all its space. */
function stackOf(thrown: unknown): string | undefined {
  if (!isAnyError(thrown) || typeof thrown.stack !== 'string') return undefined;
  const { stack, message } = thrown;
  return shortened(
    stack.replace(message, () => shortened(message)),
    STACK_LENGTH_MAX,
  );
}
