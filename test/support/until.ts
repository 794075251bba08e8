/** Waits in real time for what has no event. Only something stuck exhausts a wait, not a busy machine. */
import { durationText } from '../../common/text/durations.js';
import { pause, within } from '../../server/process/clock.js';

export const PATIENCE_MS = 120_000;

export interface UntilOptions {
  readonly max_ms?: number;
  /** The pause between two checks. */
  readonly every_ms?: number;
  /** Explains a failure, for example with a program's output. */
  readonly details?: () => string;
}

type Falsy = false | 0 | '' | null | undefined;

/** Resolves with the first truthy result of `check`. `what` continues "waited in vain until". Errors pass through. */
export async function until<T>(
  what: string,
  check: () => T | Falsy | Promise<T | Falsy>,
  { max_ms = PATIENCE_MS, every_ms = 20, details }: UntilOptions = {},
): Promise<T> {
  const deadline_ms = performance.now() + max_ms;
  do {
    const result = await within(max_ms, Promise.resolve(check()));
    if (result) return result;
    await pause(every_ms);
  } while (performance.now() < deadline_ms);
  const failure = `waited ${durationText(max_ms)} in vain until ${what}`;
  throw new Error(details === undefined ? failure : `${failure}:\n${details()}`);
}

/** Repeats `attempt` while it throws, and resolves with its result. A failure shows the last error. */
export async function eventually<T>(what: string, attempt: () => T | Promise<T>, options?: UntilOptions): Promise<T> {
  let failure = 'the first attempt has not ended';
  const succeeds = async () => {
    try {
      return { result: await attempt() };
    } catch (error) {
      failure = String(error);
      return false;
    }
  };
  const { result } = await until(what, succeeds, { details: () => failure, ...options });
  return result;
}
