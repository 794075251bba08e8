/** The waits of a chaos run. They are so long that only something stuck exhausts them, not a slow machine. */
import { QuorateError } from '../../../client/index.js';
import { durationText } from '../../../common/text/durations.js';
import { pause, within } from '../../../server/process/clock.js';

export const PATIENCE_MS = 120_000;
/** Callers that try again at once can keep a slow machine from ever recovering. */
export const PAUSE_AFTER_FAILURE_MS = 250;

const inVain = (what: string, waited_ms: number, cause?: unknown): Error =>
  new Error(`waited ${durationText(waited_ms)} in vain until ${what}`, { cause });

export const hasWaitedInVain = (error: unknown): boolean => String(error).startsWith('Error: waited ');

export async function until(what: string, holds: () => boolean | Promise<boolean>): Promise<void> {
  const end_ms = performance.now() + PATIENCE_MS;
  while (!(await holds())) {
    if (performance.now() > end_ms) throw inVain(what, PATIENCE_MS);
    await pause(20);
  }
}

export async function inTime<T>(what: string, work: Promise<T>, limit_ms = PATIENCE_MS): Promise<T> {
  const boxed = work.then((result) => ({ result }));
  const outcome = await within(limit_ms, boxed);
  if (outcome === undefined) throw inVain(what, limit_ms);
  return outcome.result;
}

/** Whether a fault explains the error, or the rate that limits reads of all keys. */
function isPassing(error: unknown): boolean {
  if (!(error instanceof QuorateError)) return false;
  if (error.code === 'Unavailable' || error.code === 'DeadlineExceeded') return true;
  // A client that has seen an abandoned history gets `request expired` until it notices that.
  return /request expired|too many requests|not capable|cluster ID mismatch/.test(error.message);
}

/** Repeats a call for as long as faults explain its errors. */
export async function insist<T>(call: () => Promise<T>): Promise<T> {
  const end_ms = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!isPassing(error)) throw error;
      if (performance.now() > end_ms) throw inVain('a call succeeds', PATIENCE_MS, error);
      await pause(100);
    }
  }
}
