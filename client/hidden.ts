/**
 * All that recipes and a client know of each other beside the public API. It is kept under one registered symbol, so
 * that the recipes of `quorate-client` work on a client of `quorate/testing`, and on a program's copy of a client.
 */
import { EMPTY } from '../common/base/bytes.js';
import type { Clock, Random } from '../common/base/clock.js';
import { clientClock, clientRandom } from './clock.js';
import { ClusterClock } from './scope/cluster-clock.js';
import { Shutdown } from './scope/shutdown.js';

export const HIDDEN = Symbol.for('quorate.hidden');

/** What a client carries. */
export interface HiddenParts {
  readonly clock: Clock;
  readonly time: ClusterClock;
  readonly random: Random;
  readonly shutdown: Shutdown;
  /** Aborts when the connection closes. It ends the timers of background work, which would keep the program running. */
  readonly closed: AbortSignal;
  /** The generation of the client's history, which rises with each restore (connection/timelines.ts). */
  readonly history: () => number;
  /** Empty for a client that is no namespace. */
  readonly prefix: Uint8Array;
  /**
   * Nanoseconds since 1970, never the same twice on one clock. The part below a millisecond is random, so that
   * processes that act at the same moment seldom choose the same key.
   */
  readonly nextTimestamp: () => bigint;
}

/** How long the connection repeats a request (connection/send/repeat.ts). */
export interface Patience {
  /** Otherwise it waits only for rate limits. */
  readonly outlastsOutages: boolean;
  /** Once it has aborted, the request is not repeated. */
  readonly signal?: AbortSignal | undefined;
  /** Nor is it repeated after this time of the client's clock. */
  readonly deadline_ms?: number | undefined;
  /** The writes of one line keep their order under a rate limit (connection/send/ordered-writes.ts). */
  readonly line?: string | undefined;
  /** [safety] It would do harm if it were applied twice, so it fails if the members have forgotten its outcome. */
  readonly isOnce?: boolean | undefined;
  /** Gets the error before each pause. */
  readonly onSetback?: ((error: Error) => void) | undefined;
}

/** Writes that must not pass each other under a rate limit (connection/send/ordered-writes.ts). */
export interface WriteGroup {
  /** The number of its first call, which sets it. */
  number?: number;
}

/** What the options of a call may carry. */
export interface HiddenOptions {
  readonly [HIDDEN]?: {
    readonly patience?: Patience | undefined;
    /** While this is true, a write that may have reached a node is resent under its id, beyond its timeout. */
    readonly awaitsOutcome?: (() => boolean) | undefined;
    readonly group?: WriteGroup | undefined;
    /** For a get whose pairs no user will see. They get no `toJSON`, which costs a tenth of reading one. */
    readonly barePairs?: true;
    /** For a watch whose caller can poll: it fails when no member has memory for it, instead of waiting. */
    readonly canPoll?: true;
    /** For a keepalive: the time on the client's clock from which its `ttlMs` counts. By default, now. */
    readonly since_ms?: number;
  };
}

/** The options, with more hidden ones. */
export function withHidden<Options extends object>(
  options: Options & HiddenOptions,
  more: HiddenOptions[typeof HIDDEN],
): Options & HiddenOptions {
  return { ...options, [HIDDEN]: { ...options[HIDDEN], ...more } };
}

const lastTimestamps = new WeakMap<Clock, bigint>();

/** The parts of a client that is no namespace, and never closes. */
export const partsOn = (clock: Clock, random: Random = clientRandom): HiddenParts => ({
  clock,
  time: new ClusterClock(clock, () => Promise.resolve({ timeMs: 0, doubtMs: 0 })),
  random,
  shutdown: new Shutdown(clock),
  closed: new AbortController().signal,
  history: () => 0,
  prefix: EMPTY,
  nextTimestamp: () => {
    const now = BigInt(Math.trunc(clock.wall_ms())) * 1_000_000n + BigInt(random.below(0, 1_000_000));
    const last = lastTimestamps.get(clock) ?? 0n;
    const next = now > last ? now : last + 1n;
    lastTimestamps.set(clock, next);
    return next;
  },
});

/** A program's stand-in for a client gets the real clock. */
export const hiddenOf = (client: object): HiddenParts =>
  (client as { readonly [HIDDEN]?: HiddenParts })[HIDDEN] ?? partsOn(clientClock);

export const clockOf = (client: object): Clock => hiddenOf(client).clock;

export const shutdownOf = (client: object): Shutdown => hiddenOf(client).shutdown;
