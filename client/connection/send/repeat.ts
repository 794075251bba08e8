/**
 * Repeats the request of a recipe (scope/scope.ts), where that of a program would fail: after a rate limit has
 * rejected it, and in an outage. Each repetition is a call with a request id of its own.
 *
 * [safety] A write is not applied twice, because a call that may have reached a node stays open until it has its
 * outcome. That fails only if the members have forgotten it in a very long outage, or a rate limit refuses the resend.
 * A write is then repeated unless it `isOnce`, so all other writes of recipes have a comparison that makes it harmless.
 */
import { errorOf, isOverload, isOverRate, QuorateError } from '../../../common/api/errors.js';
import type { Clock } from '../../../common/base/clock.js';
import type { CallOptions } from '../../base-types.js';
import { type HiddenOptions, type Patience, withHidden } from '../../hidden.js';
import { awaitsPassword, isForeign, isWithdrawn } from '../errors.js';
import type { ConnectionState } from '../state.js';
import { isLimitedForNow, isTemporary, pause } from '../wait.js';

const PAUSE_MS = 100;
const PAUSE_MAX_MS = 4_000;

/** Makes calls with `send` until one succeeds, or fails for a reason that the patience does not cover. */
export async function repeat<T, Options extends HiddenOptions>(
  { clock, history, lines }: Pick<ConnectionState, 'clock' | 'history' | 'lines'>,
  patience: Patience,
  options: Options,
  send: (options: Options) => Promise<T>,
): Promise<T> {
  const { generation } = history;
  const isSameHistory = (): boolean => history.generation === generation && history.objection === undefined;
  const mayPass = (error: unknown): boolean => {
    if (patience.isOnce && error instanceof QuorateError && error.maybe_applied) return false;
    if (!patience.outlastsOutages) return isLimitedForNow(error);
    // Until the client follows it, another cluster of the same name is only a sign that ours is down.
    return isForeign(error) ? isSameHistory() : isTemporary(error);
  };
  const place = lines.join(patience);
  try {
    for (let failures = 1; ; failures++) {
      try {
        return await (place?.send((group) => send(withHidden(options, { group }))) ?? send(options));
      } catch (error) {
        if (!mayPass(error)) throw error;
        await pauseAfter(error as Error, failures, clock, patience);
      }
      // [safety] The request may name a revision or a lease, which mean nothing in a restored cluster.
      if (history.generation !== generation) throw errorOf('ClusterIDMismatch');
    }
  } finally {
    place?.leave();
  }
}

/** Pauses before the next try. Throws the error if the patience is at its end. */
export async function pauseAfter(error: Error, failures: number, clock: Clock, patience: Patience): Promise<void> {
  const { signal, deadline_ms = Infinity, onSetback } = patience;
  const pause_ms = pauseLength(error, failures, clock);
  const isAbortedInOutage = signal?.aborted === true && !isOverRate(error);
  if (isAbortedInOutage || clock.now_ms() + pause_ms >= deadline_ms) throw error;
  onSetback?.(error);
  await pause(clock, pause_ms, signal);
}

/**
 * Under overload the pause doubles with each failure, and varies by half, so that callers do not return together. A
 * multiplicative hash of the clock's microseconds varies it: they differ between processes, and repeat in a simulation.
 */
function pauseLength(error: unknown, failures: number, clock: Clock): number {
  if (!isOverload(error) && !isWithdrawn(error) && !awaitsPassword(error)) return PAUSE_MS;
  const spread = (Math.imul(clock.now_ms() * 1_000, 0x9e3779b1) >>> 0) / 2 ** 32;
  return (Math.min(PAUSE_MAX_MS, PAUSE_MS * 2 ** failures) * (1 + spread)) / 2;
}

/** The options of one of the many requests of a command, which must not stop halfway at a rate limit. */
export function paced(report?: (progress: string) => void, signal?: AbortSignal): CallOptions {
  const onSetback = ({ message }: Error): void => report?.(`waiting: ${message}`);
  return withHidden<CallOptions>({}, { patience: { outlastsOutages: false, signal, onSetback } });
}
