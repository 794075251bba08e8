/** The waits of a chaos run. They are so long that only something stuck exhausts them, not a slow machine. */
import { QuorateError } from '../../../client/index.js';
import { until } from '../../support/until.js';

/** Callers that try again at once can keep a slow machine from ever recovering. */
export const PAUSE_AFTER_FAILURE_MS = 250;

export const hasWaitedInVain = (error: unknown): boolean => String(error).startsWith('Error: waited ');

/** Whether a fault explains the error, or the rate that limits reads of all keys. */
function isPassing(error: unknown): boolean {
  if (!(error instanceof QuorateError)) return false;
  if (error.code === 'Unavailable' || error.code === 'DeadlineExceeded') return true;
  // A client that has seen an abandoned history gets `request expired` until it notices that.
  return /request expired|too many requests|not capable|cluster ID mismatch/.test(error.message);
}

/** Repeats a call for as long as faults explain its errors. */
export async function insist<T>(call: () => Promise<T>): Promise<T> {
  let failure: unknown;
  const attempt = async () => {
    try {
      return { result: await call() };
    } catch (error) {
      if (!isPassing(error)) throw error;
      failure = error;
      return false;
    }
  };
  const { result } = await until('a call succeeds', attempt, { every_ms: 100, details: () => String(failure) });
  return result;
}
