/** A session: a lease that is kept alive while its process runs, and that signals when it ends. */
import { createActor, fromCallback, fromPromise, type InspectionEvent, toObserver, waitFor } from 'xstate';
import { isAnyError } from '../../common/base/realms.js';
import { type SessionEvent, type SessionLease, sessionMachine } from '../../machines/client/session.machine.js';
import { errorOf, errors, QuorateError } from '../../common/api/errors.js';
import { deepCopy, notify } from '../arguments/callbacks.js';
import { checkClient } from '../arguments/kinds.js';
import { type OptionKinds, optionsOf } from '../arguments/options.js';
import { rejectAtCaller } from '../connection/caller-stack.js';
import { closedClient } from '../connection/errors.js';
import { canceledError, onAbort } from '../connection/wait.js';
import { withJson } from '../convert/to-json.js';
import { type Closing, disposable } from '../convert/disposable.js';
import type { TimedKeepAlive } from '../lease-keepalive.js';
import type { KeepAlive } from '../lease-types.js';
import type { Client } from '../types.js';
import { withTurns } from './locks/session-queues.js';
import { checkOnRead } from './signals.js';
import { clockOf, shutdownOf, withHidden } from '../hidden.js';
import { Scope } from '../scope/scope.js';

const DEFAULT_TTL_MS = 60_000;

/** Receives the inspection events of a recipe's chart, as XState's inspector does. */
export type Inspect = (event: InspectionEvent) => void;

/** Options of `openSession`. */
export interface SessionOptions {
  /** How long the lease outlives its last renewal; default 60,000. */
  readonly ttlMs?: number | undefined;
  /**
   * An existing lease to use in place of a new lease, as after a restart. Two sessions of one lease are one owner: each
   * gets the locks that the other holds.
   */
  readonly lease?: bigint | undefined;
  /** Closes the session when it aborts. */
  readonly signal?: AbortSignal | undefined;
  readonly inspect?: Inspect | undefined;
}

const OPTIONS: OptionKinds<SessionOptions> = {
  ttlMs: 'number',
  lease: 'bigint',
  signal: 'signal',
  inspect: 'inspector',
};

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

/** The options of `createActor` for a recipe's chart. */
export function actorOptions(id: string, given: Inspect | undefined) {
  if (!given) return { id };
  // XState's inspectors are observers. An event holds the chart's own data, such as a task's result.
  const observer = toObserver(given);
  const inspect: Inspect = (event) => notify(`the inspect of ${id}`, () => observer.next?.(deepCopy(event)));
  return { id, inspect };
}

/** Grants a lease and keeps it alive. Rejects when it cannot be granted. */
export async function openSession(client: Client, options: SessionOptions = {}): Promise<Session> {
  checkClient('openSession', client);
  return startSession(client, optionsOf('openSession', options, OPTIONS), () => undefined).catch(rejectAtCaller);
}

/** A session that also tells how much of its TTL is left. */
export interface TimedSession {
  readonly session: Session;
  /** The least time for which the cluster keeps the lease without a further renewal. */
  readonly remaining_ms: () => number;
  readonly findStall: TimedKeepAlive['findStall'];
}

/** Like `openSession`, on a new lease. Until a renewal is answered, the TTL counts from when the grant was sent. */
export async function openTimedSession(client: Client, options: Omit<SessionOptions, 'lease'>): Promise<TimedSession> {
  const clock = clockOf(client);
  const sent_ms = clock.now_ms();
  let started: Partial<TimedKeepAlive> | undefined;
  let renewed: Partial<TimedKeepAlive> | undefined;
  const session = await startSession(client, options, (renewals) => {
    started = renewals;
    renewals.onRenewed(() => {
      renewed = renewals;
    });
  });
  return {
    session,
    remaining_ms: () => renewed?.remaining_ms ?? sent_ms + session.ttlMs - clock.now_ms(),
    findStall: () => started?.findStall?.(),
  };
}

/** The renewals of a session's lease. A test double of the client may lack the timing. */
type Renewals = KeepAlive & Partial<TimedKeepAlive>;

/** Creates the session's chart, which opens the lease, renews it and revokes it. `onRenewing` gets the renewals. */
function createChart(client: Client, options: SessionOptions, onRenewing: (renewals: Renewals) => void) {
  let since_ms = 0;
  const machine = sessionMachine.provide({
    actors: {
      open: fromPromise(async () => {
        const opened = await shutdownOf(client).waitFor(open(client, options));
        since_ms = opened.since_ms;
        return { id: opened.id, ttl_ms: opened.ttl_ms };
      }),
      keepAlive: fromCallback<SessionEvent, SessionLease>(({ input, sendBack }) => {
        const timed = withHidden({ ttlMs: input.ttl_ms }, { since_ms });
        const renewals = client.lease.keepAlive(input.id, timed);
        onRenewing(renewals);
        void renewals.lost.then((error) => sendBack({ type: 'lost', error }));
        return () => renewals.stop();
      }),
      revoke: fromPromise(({ input }) => revoke(client, input.id)),
    },
  });
  return createActor(machine, actorOptions('session', options.inspect));
}

/** Runs the chart, and turns its states into the promises and the signal of a `Session`. */
function startSession(
  client: Client,
  options: SessionOptions,
  onRenewing: (renewals: KeepAlive) => void,
): Promise<Session> {
  const { signal } = options;
  if (signal?.aborted === true) return Promise.reject(canceledError(signal.reason));
  const shutdown = shutdownOf(client);
  if (shutdown.signal.aborted) return Promise.reject(closedClient());

  let renewals: Renewals | undefined;
  const chart = createChart(client, options, (started) => {
    renewals = started;
    onRenewing(started);
  });
  const send = (event: SessionEvent): void => {
    if (chart.getSnapshot().status === 'active') chart.send(event);
  };
  const close = async (): Promise<void> => {
    send({ type: 'close' });
    const end = await waitFor(chart, (snapshot) => !snapshot.matches('closing'));
    // The revocation has failed, so the lease is left to expire.
    if (end.matches('orphaned') && end.context.failure !== null) await rejectAtCaller(end.context.failure);
  };
  const ended = new AbortController();
  // Reading `loss` consults the clock, so the signal is right even before the keepalive's timer has run.
  checkOnRead(ended.signal, () => {
    const error = renewals?.loss;
    if (error !== undefined) send({ type: 'lost', error });
  });
  const { promise: lost, resolve: resolveLost } = Promise.withResolvers<Error>();
  const controls: SessionControls = {
    lost,
    signal: ended.signal,
    isRenewed: () => renewals?.alive === true,
    orphan: () => send({ type: 'orphan' }),
    close,
  };

  return new Promise((resolve, reject: (error: Error) => void) => {
    const unhookSignal = signal === undefined ? undefined : onAbort(signal, () => send({ type: 'close' }));
    const unhookShutdown = shutdown.onBegin(() => {
      // This makes `client.close()` wait a turn of the event loop, in case the owner is about to close the session.
      void shutdown.waitFor(Promise.resolve());
      const isGranting = options.lease === undefined && chart.getSnapshot().matches('opening');
      if (!isGranting) return;
      reject(closedClient());
      send({ type: 'close' });
    });
    chart.subscribe((snapshot) => {
      const { lease, failure } = snapshot.context;
      if (snapshot.matches('alive') && lease !== null) return resolve(createSession(client, lease, controls));
      if (snapshot.matches({ opening: 'unwanted' })) return reject(canceledError(signal?.reason));
      if (snapshot.matches('opening')) return;
      // In all other states the session is over.
      if (snapshot.matches('failed')) reject(failure ?? errorOf('LeaseNotFound'));
      else ended.abort(failure ?? new QuorateError('Canceled', 'quorate: the session is closed'));
      if (snapshot.matches('lost') && failure !== null) resolveLost(failure);
      unhookSignal?.();
      unhookShutdown();
    });
    chart.start();
  });
}

interface OpenedLease extends SessionLease {
  /** [safety] The TTL counts from here. The response may be of any age, if the process was frozen meanwhile. */
  readonly since_ms: number;
}

/** A lease with less than a third of its TTL left is renewed first, or the session would be lost as it begins. */
async function open(client: Client, options: SessionOptions): Promise<OpenedLease> {
  const scope = Scope.ofCall(client, { signal: options.signal });
  const lease = await grantOrFind(scope, options);
  const sent_ms = scope.clock.now_ms();
  const remaining_ms = lease.since_ms + lease.ttl_ms - sent_ms;
  if (remaining_ms > lease.ttl_ms / 3) return lease;
  return scope
    .send((client, call) => client.lease.keepAliveOnce(lease.id, call))
    .then(
      () => ({ ...lease, since_ms: sent_ms }),
      () => lease,
    );
}

async function grantOrFind(scope: Scope, { ttlMs = DEFAULT_TTL_MS, lease }: SessionOptions): Promise<OpenedLease> {
  const sent_ms = scope.clock.now_ms();
  if (lease === undefined) {
    // A lease that is no longer wanted is revoked, which needs its id.
    const granted = await scope.with({ afterAbort: 'timeout' }).send((client, call) => client.lease.grant(ttlMs, call));
    return { id: granted.id, ttl_ms: granted.ttlMs, since_ms: sent_ms };
  }
  const found = await scope.send((client, call) => client.lease.timeToLive(lease, call));
  if (found.ttlMs < 0) throw errorOf('LeaseNotFound');
  const elapsed_ms = found.grantedTtlMs - found.ttlMs;
  return { id: lease, ttl_ms: found.grantedTtlMs, since_ms: sent_ms - elapsed_ms };
}

async function revoke(client: Client, lease: bigint): Promise<void> {
  try {
    await Scope.ofCall(client).send((_, call) => client.lease.revoke(lease, call));
  } catch (error) {
    if (!isAnyError(error) || error.message !== errors.LeaseNotFound.message) throw error;
  }
}

interface SessionControls extends Pick<Session, 'lost' | 'signal'> {
  /** Whether the last renewal is more recent than the TTL. */
  readonly isRenewed: () => boolean;
  readonly orphan: () => void;
  readonly close: () => Promise<void>;
}

function createSession(client: Client, lease: SessionLease, controls: SessionControls): Session {
  const { lost, signal, isRenewed, orphan, close } = controls;
  const session = {
    client,
    lease: lease.id,
    ttlMs: lease.ttl_ms,
    get alive() {
      return !signal.aborted && isRenewed();
    },
    lost,
    signal,
    orphan,
    close,
  };
  return disposable(withTurns(withJson(session)), () => close().catch(() => undefined));
}
