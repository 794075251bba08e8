/** Keeps leases alive: one timer for all of a client's leases, and one message for all that are due together. */
import type { Clock } from '../common/base/clock.js';
import { errorOf, isError, QuorateError } from '../common/api/errors.js';
import { limits } from '../common/limits.js';
import { notify } from './arguments/callbacks.js';
import { checkFunction } from './arguments/kinds.js';
import { positiveMs } from './arguments/numbers.js';
import { causedBy, isWithdrawn } from './connection/errors.js';
import { type Stalls, withStall } from './connection/stalls.js';
import { onAbort } from './connection/wait.js';
import { HIDDEN, type HiddenOptions } from './hidden.js';
import { withJson } from './convert/to-json.js';
import type { KeepAlive, KeepAliveOptions, KeepAliveResponse } from './lease-types.js';
import type { ResponseHeader } from './types.js';

export interface Renewed {
  readonly header: ResponseHeader;
  /** The TTLs in the order of the request. A lease that does not exist has 0. */
  readonly leases: readonly { readonly id: bigint; readonly ttlMs: number }[];
}

type Renew = (ids: readonly bigint[], options: { readonly timeoutMs: number }) => Promise<Renewed>;

export interface Keeper {
  keep(id: bigint, options?: KeepAliveOptions): KeepAlive;
  /** When the next lease will have missed two renewals. Work under a lock is told to stop at that time. */
  readonly renewalNeeded_ms: () => number;
  /** Reports every lease as lost. */
  readonly loseAll: (reason: Error) => void;
}

/** What `keep` returns. Sessions use these fields, which are no part of the public `KeepAlive`. */
export interface TimedKeepAlive extends KeepAlive {
  /** How long `alive` stays true without a further renewal. */
  readonly remaining_ms: number;
  /** Why the lease is lost, as of now by the clock. `lost` resolves later. */
  readonly loss: Error | undefined;
  /** The stall of this process that has delayed the next renewal, if there is one. */
  findStall(): Error | undefined;
}

/** One `keepAlive` call. There may be several for the same lease. */
interface KeptLease {
  readonly id: bigint;
  /** 0 until it is known. */
  ttl_ms: number;
  /** The TTL counts from here: the time at which the last answered renewal was sent. */
  since_ms: number;
  /** When the next renewal is sent. */
  due_ms: number;
  /** A renewal is under way. */
  renewing: boolean;
  /** It was stopped or lost. */
  isEnded: boolean;
  loss?: Error;
  /** Why the last renewal failed, if it did. */
  failure?: unknown;
  readonly listeners: Set<(response: KeepAliveResponse) => void>;
  resolveLost(reason: Error): void;
}

const RENEWALS_PER_TTL = 3;
/** A failed renewal is retried after this time, or sooner if the TTL is short. */
const RETRY_MS = 200;
/** Leases that are due within this share of their TTL join the same message. */
const EARLY_SHARE = 0.1;
/** Timeout of a renewal while the TTL is unknown, and the upper limit afterwards. */
const TIMEOUT_MAX_MS = 5_000;
/** Timers count to 2³¹ milliseconds; a lease may have longer to go. */
const TIMER_MAX_MS = 86_400_000;
/** A lease of unknown TTL that is gone sooner than this is unlikely to have expired because of a stall. */
const SHORT_TTL_MS = 1_000;
/** Errors after which a renewal is not retried. */
const FINAL_CODES: ReadonlySet<string> = new Set([
  'InvalidArgument',
  'PermissionDenied',
  'Unauthenticated',
  'Canceled',
]);

interface KeeperParts {
  readonly clock: Clock;
  readonly stalls: Stalls;
  readonly renew: Renew;
  /** Why the renewal that is under way has no response yet. */
  readonly explainWait: () => Error | undefined;
}

interface KeeperState extends KeeperParts {
  readonly kept: Set<KeptLease>;
  timer: unknown;
  /** When the timer is due. Infinity without one. */
  armed_ms: number;
}

export function openKeeper(parts: KeeperParts): Keeper {
  const state: KeeperState = { ...parts, kept: new Set(), timer: null, armed_ms: Infinity };
  return {
    keep: (id, options) => keep(state, id, options ?? {}),
    renewalNeeded_ms() {
      let needed_ms = Infinity;
      for (const lease of state.kept)
        needed_ms = Math.min(needed_ms, expiryOf(lease) - lease.ttl_ms / RENEWALS_PER_TTL);
      return needed_ms;
    },
    loseAll(reason) {
      for (const lease of [...state.kept]) lose(state, lease, reason);
    },
  };
}

/** The first renewal is sent at once, because the lease's age is unknown. */
function keep(state: KeeperState, id: bigint, options: KeepAliveOptions & HiddenOptions): TimedKeepAlive {
  const { clock, kept } = state;
  const now_ms = clock.now_ms();
  const ttl_ms = options.ttlMs === undefined ? 0 : positiveMs('the TTL', options.ttlMs);
  const { promise: lost, resolve: resolveLost } = Promise.withResolvers<Error>();
  const listeners: KeptLease['listeners'] = new Set();
  const lease: KeptLease = {
    id,
    ttl_ms,
    since_ms: options[HIDDEN]?.since_ms ?? now_ms,
    due_ms: now_ms,
    renewing: false,
    isEnded: false,
    listeners,
    resolveLost,
  };
  kept.add(lease);
  const unhook = options.signal === undefined ? undefined : onAbort(options.signal, () => drop(state, lease));
  if (options.signal?.aborted === true) drop(state, lease);
  else armFor(state, now_ms);
  return withJson<TimedKeepAlive>({
    id,
    get alive() {
      return !lease.isEnded && clock.now_ms() < expiryOf(lease);
    },
    get remaining_ms() {
      return lease.isEnded ? 0 : Math.max(0, expiryOf(lease) - clock.now_ms());
    },
    get loss() {
      if (!lease.isEnded && clock.now_ms() >= expiryOf(lease)) lose(state, lease, lateError(state, lease));
      return lease.loss;
    },
    findStall: () => stallOf(state, lease),
    lost,
    onRenewed(listener) {
      checkFunction('the listener of onRenewed', listener);
      listeners.add(listener);
      return () => void listeners.delete(listener);
    },
    stop() {
      unhook?.();
      drop(state, lease);
    },
  });
}

/* ---- one timer for all ------------------------------------------------------------------------------------------ */

/** Sets the timer for the next renewal or expiry of any lease. */
function arm(state: KeeperState): void {
  let next_ms = Infinity;
  for (const lease of state.kept) {
    next_ms = Math.min(next_ms, expiryOf(lease));
    if (!lease.renewing) next_ms = Math.min(next_ms, lease.due_ms);
  }
  armFor(state, next_ms);
}

/** Brings the timer forward to `next_ms`, and never puts it back: a timer that fires too early only checks again. */
function armFor(state: KeeperState, next_ms: number): void {
  const { clock } = state;
  if (next_ms >= state.armed_ms) return;
  if (state.timer !== null) clock.clearTimeout(state.timer);
  state.armed_ms = next_ms;
  const wait_ms = Math.min(TIMER_MAX_MS, Math.max(0, next_ms - clock.now_ms()));
  state.stalls.expect('renewal', wait_ms);
  state.timer = clock.setTimeout(() => {
    state.stalls.expect('renewal', Infinity);
    state.timer = null;
    state.armed_ms = Infinity;
    renewDue(state);
  }, wait_ms);
}

/** Gives up the leases whose TTL has passed. If any lease is due, also renews the leases that are almost due. */
function renewDue(state: KeeperState): void {
  const { clock, kept } = state;
  const now_ms = clock.now_ms();
  for (const lease of [...kept]) if (now_ms >= expiryOf(lease)) lose(state, lease, lateError(state, lease));
  const due = [...kept].filter((lease) => !lease.renewing && lease.due_ms - lease.ttl_ms * EARLY_SHARE <= now_ms);
  if (due.some((lease) => lease.due_ms <= now_ms)) {
    for (let at = 0; at < due.length; at += limits.keepalive_leases_max) {
      void renewBatch(state, due.slice(at, at + limits.keepalive_leases_max), now_ms);
    }
  }
  arm(state);
}

/* ---- renewals --------------------------------------------------------------------------------------------------- */

async function renewBatch(state: KeeperState, batch: readonly KeptLease[], sent_ms: number): Promise<void> {
  for (const lease of batch) lease.renewing = true;
  const left_ms = Math.min(...batch.map((lease) => expiryOf(lease) - sent_ms));
  const timeoutMs = Math.max(1, Math.min(left_ms, TIMEOUT_MAX_MS));
  const ids = batch.map(({ id }) => id);
  const outcome = await state.renew(ids, { timeoutMs }).then(
    (renewed) => ({ renewed }),
    (error: unknown) => ({ error }),
  );
  // One lease without permission fails its whole message. Halving finds it, and renews the others.
  if ('error' in outcome && isError(outcome.error, 'PermissionDenied') && batch.length > 1) {
    const half = Math.floor(batch.length / 2);
    void renewBatch(state, batch.slice(0, half), state.clock.now_ms());
    void renewBatch(state, batch.slice(half), state.clock.now_ms());
    return;
  }
  for (const lease of batch) lease.renewing = false;
  if ('error' in outcome) for (const lease of batch) noteFailure(state, lease, outcome.error);
  else batch.forEach((lease, n) => noteRenewed(state, lease, outcome.renewed.leases[n]?.ttlMs ?? 0, sent_ms));
  arm(state);
  if ('renewed' in outcome) for (const lease of batch) notifyListeners(lease, outcome.renewed.header);
}

function noteRenewed(state: KeeperState, lease: KeptLease, ttl_ms: number, sent_ms: number): void {
  if (lease.isEnded) return;
  if (ttl_ms === 0) return lose(state, lease, notFoundError(state, lease));
  lease.failure = undefined;
  lease.ttl_ms = ttl_ms;
  lease.since_ms = sent_ms;
  lease.due_ms = sent_ms + ttl_ms / RENEWALS_PER_TTL;
}

function notifyListeners(lease: KeptLease, header: ResponseHeader): void {
  if (lease.isEnded) return;
  for (const listener of [...lease.listeners]) {
    notify('a listener of onRenewed', () => listener(withJson({ header, id: lease.id, ttlMs: lease.ttl_ms })));
  }
}

/** Retries until the TTL has passed, unless the error is final, as for a closed client or a missing permission. */
function noteFailure(state: KeeperState, lease: KeptLease, error: unknown): void {
  if (lease.isEnded) return;
  if (error instanceof QuorateError && FINAL_CODES.has(error.code) && !isWithdrawn(error))
    return lose(state, lease, error);
  lease.failure = error;
  // A short lease is retried three times in each interval between renewals.
  const interval_ms = lease.ttl_ms / RENEWALS_PER_TTL;
  const pause_ms = lease.ttl_ms === 0 ? RETRY_MS : Math.max(1, interval_ms / 3);
  lease.due_ms = state.clock.now_ms() + Math.min(RETRY_MS, pause_ms);
}

/** Stops renewing a lease, and stops the timer after the last lease. */
function drop(state: KeeperState, lease: KeptLease): void {
  lease.isEnded = true;
  state.kept.delete(lease);
  if (state.kept.size > 0 || state.timer === null) return;
  state.clock.clearTimeout(state.timer);
  state.stalls.expect('renewal', Infinity);
  state.timer = null;
  state.armed_ms = Infinity;
}

function lose(state: KeeperState, lease: KeptLease, reason: Error): void {
  if (lease.isEnded) return;
  drop(state, lease);
  lease.loss = reason;
  lease.resolveLost(reason);
}

const expiryOf = (lease: KeptLease): number => (lease.ttl_ms === 0 ? Infinity : lease.since_ms + lease.ttl_ms);

const stallOf = ({ stalls }: KeeperState, lease: KeptLease): Error | undefined =>
  stalls.between(lease.since_ms + lease.ttl_ms / RENEWALS_PER_TTL, expiryOf(lease));

function lateError(state: KeeperState, lease: KeptLease): QuorateError {
  const id = BigInt.asUintN(64, lease.id).toString(16);
  const text = `quorate: lease ${id} may have expired: no renewal was answered for ${lease.ttl_ms} ms`;
  const cause = stallOf(state, lease) ?? lease.failure ?? state.explainWait();
  return causedBy(new QuorateError('DeadlineExceeded', withStall(text, cause)), cause);
}

/** A lease that is gone within its TTL was revoked, whatever this process did. */
function notFoundError(state: KeeperState, lease: KeptLease): QuorateError {
  const mayHaveExpired = state.clock.now_ms() - lease.since_ms >= (lease.ttl_ms || SHORT_TTL_MS);
  return causedBy(errorOf('LeaseNotFound'), mayHaveExpired ? stallOf(state, lease) : undefined);
}
