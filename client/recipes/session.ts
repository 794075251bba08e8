/** A session: a lease that is kept alive while its process runs, and that signals when it ends. */
import { createActor, fromCallback, fromPromise, type InspectionEvent, waitFor } from 'xstate';
import { isAnyError } from '../../common/base/realms.js';
import { type SessionEvent, type SessionLease, sessionMachine } from '../../machines/client/session.machine.js';
import { errorOf, errors, QuorateError } from '../../common/api/errors.js';
import { checkClient } from '../arguments/kinds.js';
import { type OptionNames, optionsOf } from '../arguments/options.js';
import { rejectAtCaller } from '../connection/caller-stack.js';
import { clockOf } from '../clock.js';
import { closedClient } from '../connection/retry-policy.js';
import { canceledError, onAbort, withinLimits } from '../connection/wait.js';
import { withJson } from '../convert/to-json.js';
import { type Closing, disposable } from '../disposable.js';
import { SINCE, type TimedKeepAlive, type TimedOptions } from '../lease-keepalive.js';
import type { KeepAlive } from '../lease-types.js';
import type { Client } from '../types.js';
import { withTurns } from './locks/turns.js';
import { shutdownOf } from './shutdown.js';
import { checkOnRead } from './signals.js';

const DEFAULT_TTL_MS = 60_000;

/** Receives the inspection events of a recipe's chart, as XState's inspector does. */
export type Inspect = (event: InspectionEvent) => void;

/** Options of `openSession`. */
export interface SessionOptions {
  /** How long the lease outlives its last renewal; default 60,000. */
  readonly ttlMs?: number | undefined;
  /**
   * A lease that exists already, in place of a new one, as after a restart. Two sessions of one lease are one owner:
   * each gets the locks that the other holds.
   */
  readonly lease?: bigint | undefined;
  /** Closes the session when it aborts. */
  readonly signal?: AbortSignal | undefined;
  readonly inspect?: Inspect | undefined;
}

const OPTIONS: OptionNames<SessionOptions> = { ttlMs: true, lease: true, signal: true, inspect: true };

/** `await using` closes it. If the cluster cannot be reached then, the lease is left to expire. */
export interface Session extends Closing {
  readonly client: Client;
  readonly lease: bigint;
  /** As granted. */
  readonly ttlMs: number;
  /**
   * False once the session has ended, or its TTL has passed since the last answered renewal. It consults the clock, so
   * it is right after a pause of the process too.
   */
  readonly alive: boolean;
  /** Resolves when the lease is lost, with the reason; never after `orphan` or `close`. Never rejects. */
  readonly lost: Promise<Error>;
  /** Aborts when the session ends for any reason. Like `alive`, it consults the clock when it is read. */
  readonly signal: AbortSignal;
  /** Stops the renewals: the lease and its keys remain until the TTL has passed. */
  orphan(): void;
  /** Revokes the lease, which deletes its keys. */
  close(): Promise<void>;
}

/** How the client runs its charts. */
export const actorOptions = (id: string, inspect: Inspect | undefined) =>
  inspect === undefined ? { id } : { id, inspect };

/** Grants a lease and keeps it alive. Rejects when it cannot be granted. */
export async function openSession(client: Client, options: SessionOptions = {}): Promise<Session> {
  checkClient('openSession', client);
  return startSession(client, optionsOf('openSession', options, OPTIONS), () => undefined).catch(rejectAtCaller);
}

export interface TimedSession {
  readonly session: Session;
  /** The least time for which the cluster keeps the lease without a further renewal. */
  readonly remaining_ms: () => number;
}

/** Like `openSession`, on a new lease. Until a renewal is answered, the TTL counts from when the grant was sent. */
export async function openTimedSession(client: Client, options: Omit<SessionOptions, 'lease'>): Promise<TimedSession> {
  const clock = clockOf(client);
  const sent_ms = clock.now_ms();
  let renewed: Partial<TimedKeepAlive> | undefined;
  const session = await startSession(client, options, (renewals) => {
    renewals.onRenewed(() => {
      renewed = renewals;
    });
  });
  return { session, remaining_ms: () => renewed?.remaining_ms ?? sent_ms + session.ttlMs - clock.now_ms() };
}

function startSession(
  client: Client,
  options: SessionOptions,
  onKept: (renewals: KeepAlive) => void,
): Promise<Session> {
  const { signal } = options;
  if (signal?.aborted === true) return Promise.reject(canceledError(signal.reason));
  const shutdown = shutdownOf(client);
  if (shutdown.signal.aborted) return Promise.reject(closedClient());
  const over = new AbortController();
  let renewals: (KeepAlive & Partial<TimedKeepAlive>) | undefined;
  let since_ms = 0;
  const actor = createActor(
    sessionMachine.provide({
      actors: {
        open: fromPromise(async () => {
          const opened = await shutdown.waitFor(open(client, options));
          since_ms = opened.since_ms;
          return { id: opened.id, ttl_ms: opened.ttl_ms };
        }),
        keepAlive: fromCallback<SessionEvent, SessionLease>(({ input, sendBack }) => {
          const timed: TimedOptions = { ttlMs: input.ttl_ms, [SINCE]: since_ms };
          renewals = client.lease.keepAlive(input.id, timed);
          onKept(renewals);
          void renewals.lost.then((error) => sendBack({ type: 'lost', error }));
          return () => renewals?.stop();
        }),
        revoke: fromPromise(({ input }) => revoke(client, input.id)),
      },
    }),
    actorOptions('session', options.inspect),
  );
  const send = (event: SessionEvent): void => {
    if (actor.getSnapshot().status === 'active') actor.send(event);
  };
  checkOnRead(over.signal, () => {
    const error = renewals?.loss;
    if (error !== undefined) send({ type: 'lost', error });
  });
  return new Promise((resolve, reject: (error: Error) => void) => {
    const unhook = signal === undefined ? undefined : onAbort(signal, () => send({ type: 'close' }));
    const unhookShutdown = shutdown.onBegin(() => {
      // The session's owner gets a turn of the event loop, in case it is about to close the session.
      void shutdown.waitFor(Promise.resolve());
      if (options.lease !== undefined || !actor.getSnapshot().matches('opening')) return;
      reject(closedClient());
      send({ type: 'close' });
    });
    let resolveLost: (error: Error) => void;
    const lost = new Promise<Error>((settle) => (resolveLost = settle));
    actor.subscribe((snapshot) => {
      const { lease, failure } = snapshot.context;
      if (snapshot.matches('alive') && lease !== null) {
        resolve(sessionOver(client, lease, lost, over.signal, () => renewals?.alive === true, send, closing));
      } else if (snapshot.matches({ opening: 'unwanted' })) reject(canceledError(signal?.reason));
      else if (snapshot.matches('failed')) reject(failure ?? errorOf('LeaseNotFound'));
      else if (!snapshot.matches('opening')) {
        over.abort(failure ?? new QuorateError('Canceled', 'quorate: the session is closed'));
        if (snapshot.matches('lost') && failure !== null) resolveLost(failure);
      }
      if (snapshot.matches('opening') || snapshot.matches('alive')) return;
      unhook?.();
      unhookShutdown();
    });
    const closing = async (): Promise<void> => {
      send({ type: 'close' });
      const end = await waitFor(actor, (snapshot) => !snapshot.matches('closing'));
      if (end.matches('orphaned') && end.context.failure !== null) await rejectAtCaller(end.context.failure);
    };
    actor.start();
  });
}

interface OpenedLease extends SessionLease {
  /** [safety] The TTL counts from here. The response may be of any age, if the process was frozen meanwhile. */
  readonly since_ms: number;
}

/** A lease with less than a third of its TTL left is renewed first, or the session would be lost as it begins. */
async function open(client: Client, options: SessionOptions): Promise<OpenedLease> {
  const lease = await grantOrFind(client, options);
  const sent_ms = clockOf(client).now_ms();
  if (lease.since_ms + lease.ttl_ms - sent_ms > lease.ttl_ms / 3) return lease;
  return client.lease.keepAliveOnce(lease.id, { signal: options.signal }).then(
    () => ({ ...lease, since_ms: sent_ms }),
    () => lease,
  );
}

async function grantOrFind(client: Client, options: SessionOptions): Promise<OpenedLease> {
  const { ttlMs = DEFAULT_TTL_MS, lease, signal } = options;
  const sent_ms = clockOf(client).now_ms();
  if (lease === undefined) {
    const granted = await withinLimits(client, () => client.lease.grant(ttlMs), { signal });
    return { id: granted.id, ttl_ms: granted.ttlMs, since_ms: sent_ms };
  }
  const found = await withinLimits(client, () => client.lease.timeToLive(lease, { signal }), { signal });
  if (found.ttlMs < 0) throw errorOf('LeaseNotFound');
  return { id: lease, ttl_ms: found.grantedTtlMs, since_ms: sent_ms - (found.grantedTtlMs - found.ttlMs) };
}

async function revoke(client: Client, lease: bigint): Promise<void> {
  try {
    await client.lease.revoke(lease);
  } catch (error) {
    if (!isAnyError(error) || error.message !== errors.LeaseNotFound.message) throw error;
  }
}

function sessionOver(
  client: Client,
  lease: SessionLease,
  lost: Promise<Error>,
  signal: AbortSignal,
  isRenewed: () => boolean,
  send: (event: SessionEvent) => void,
  close: () => Promise<void>,
): Session {
  const session = {
    client,
    lease: lease.id,
    ttlMs: lease.ttl_ms,
    get alive() {
      return !signal.aborted && isRenewed();
    },
    lost,
    signal,
    orphan: () => send({ type: 'orphan' }),
    close,
  };
  return disposable(withTurns(withJson(session)), () => close().catch(() => undefined));
}
