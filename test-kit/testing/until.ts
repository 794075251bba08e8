/** Moves a cluster's time until a condition holds or a promise settles. */
import { limits } from '../../common/limits.js';
import { badArgument, testError } from './arguments.js';
import type { MemoryCluster } from './memory-cluster.js';

type Outcome = { readonly value: unknown } | { readonly error: unknown };

const SOURCE_SHOWN_MAX = 200;

const isPromise = (value: unknown): value is PromiseLike<unknown> =>
  typeof (value as Partial<PromiseLike<unknown>> | null | undefined)?.then === 'function';

/** `describe` says how things stand, for the error when the time is over. */
export async function until(
  cluster: MemoryCluster,
  awaited: unknown,
  within_ms: number,
  describe: () => string,
): Promise<unknown> {
  if (typeof awaited !== 'function' && !isPromise(awaited)) {
    throw badArgument('the condition of until()', awaited, 'a function such as () => worker.leads, or a promise');
  }
  const check = isPromise(awaited) ? outcomeOf(awaited) : polled(cluster, awaited as () => unknown);
  let outcome = check();
  const checkAgain = (): boolean => {
    outcome = check();
    return outcome !== undefined;
  };
  if (outcome === undefined) await cluster.until(checkAgain, within_ms);
  if (outcome !== undefined) {
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  }
  const what = isPromise(awaited)
    ? 'the promise did not settle'
    : `${awaited.toString().replace(/\s+/g, ' ').slice(0, SOURCE_SHOWN_MAX)} did not become true`;
  throw testError(
    'DeadlineExceeded',
    `${what} within ${within_ms} ms of the cluster's time.\n${describe()}\n` +
      "If it takes longer, pass { within: '5m' }. " +
      'If it needs timers of its own, mock them and give testCluster() the option onAdvance.',
  );
}

function outcomeOf(promise: PromiseLike<unknown>): () => Outcome | undefined {
  let outcome: Outcome | undefined;
  promise.then(
    (value) => (outcome = { value }),
    (error: unknown) => (outcome = { error }),
  );
  return () => outcome;
}

/** An async condition may make calls, and time would never move if it did so all along. It runs once a tick. */
function polled(cluster: MemoryCluster, condition: () => unknown): () => Outcome | undefined {
  let pending: (() => Outcome | undefined) | undefined;
  let next_ms = -Infinity;
  return () => {
    if (pending !== undefined) {
      const outcome = pending();
      if (outcome === undefined || 'error' in outcome || outcome.value) return outcome;
      pending = undefined;
      next_ms = cluster.now_ms + limits.tick_ms;
    }
    if (cluster.now_ms < next_ms) return undefined;
    try {
      const value = condition();
      if (!isPromise(value)) return value ? { value } : undefined;
      pending = outcomeOf(value);
      // One more round, so that a condition without calls is answered before time moves.
      cluster.scheduler.world.after(0, () => undefined);
      return undefined;
    } catch (error) {
      return { error };
    }
  };
}
