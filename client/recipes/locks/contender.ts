/**
 * A *contender* is one caller's attempt to get and keep a lock or a leadership: it puts a key into the queue, waits
 * until that key is the oldest, and deletes it when it leaves. Its chart (contender.machine.ts) has the states, and
 * lock-queue.ts the requests. This file joins the two, and turns the chart's reports into the results of calls.
 *
 * A session has only one key for each lock, so its contenders first take turns among themselves (session-queues.ts).
 */
import { createActor, fromPromise, waitFor } from 'xstate';
import {
  type Claim,
  type OwnKey,
  type QueuePosition,
  contenderMachine,
} from '../../../machines/client/contender.machine.js';
import { errorOf, errors, QuorateError } from '../../../common/api/errors.js';
import { printable } from '../../../common/text/escaping.js';
import { optionsOf, warnOnce } from '../../arguments/options.js';
import { rejectAtCaller } from '../../connection/caller-stack.js';
import { causedBy } from '../../connection/errors.js';
import { clockOf } from '../../clock.js';
import {
  canceledError,
  onAbort,
  onTimeoutOrAbort,
  retryUntilDone,
  WAIT_OPTIONS,
  type WaitOptions,
} from '../../connection/wait.js';
import { LockHeldError } from './lock-errors.js';
import { awaitTurn, type IsContender, currentClaim, remove, type ClaimValue, removeUnlessWon } from './lock-queue.js';
import { turnsAt, type TurnTaker } from './session-queues.js';
import { actorOptions, type Inspect, type Session } from '../session.js';
import { shutdownOf } from '../shutdown.js';

export interface ContenderParts {
  readonly session: Session;
  /** The name that the inspector shows. */
  readonly id: string;
  readonly inspect: Inspect | undefined;
  /** The key that the session's contenders for this name share in turn. Absent if each puts its own key. */
  readonly sharedKey?: string;
  readonly isContender?: IsContender;
  /** Puts or finds the contender's key, retrying until the outcome is certain or the signal aborts. */
  readonly claim: (signal: AbortSignal) => Promise<Claim>;
  /** The value of the contender's key. */
  readonly value: () => ClaimValue;
  /** The contender waits until no key under this prefix is older than its own. */
  readonly queuePrefix: () => string;
  /** Replaces that wait. Resolves to true when the contender has won, and to false if its key is gone. */
  readonly awaitTurn?: (position: QueuePosition, signal: AbortSignal) => Promise<boolean>;
  /** The start of the error text on a timeout. */
  readonly timeoutText: string;
  /** The error of a call whose session has ended. */
  readonly expiredError: () => QuorateError;
  /** What callers should do instead of sharing this contender. The default suits a `Lock`. */
  readonly sharingAdvice?: string;
}

export interface Contender {
  /** The contender's current or last position in the queue; undefined after it has left. */
  readonly position: QueuePosition | undefined;
  /** First in the queue, as far as this process knows. */
  readonly held: boolean;
  /** A call of `contend` is under way. */
  readonly isContending: boolean;
  /** Resolves when the contender is first. Rejects if another is ahead, and `mayWait` is false or `timeoutMs` is 0. */
  contend(mayWait: boolean, options: WaitOptions): Promise<QueuePosition>;
  /** Deletes the contender's key. Resolves to false if there was none. */
  leave(): Promise<boolean>;
  /** Gives up a call under way, and deletes its key. Retries while the session lasts. */
  release(): Promise<void>;
  /** Resumes a position that an earlier run of the process won. */
  resume(position: QueuePosition): void;
  /** Reports that its key no longer exists. */
  depose(): void;
}

interface Waiting<T> {
  readonly resolve: (value: T) => void;
  readonly reject: (error: Error) => void;
}

/** The calls that wait for the chart. */
interface PendingCalls {
  contending: Waiting<QueuePosition> | undefined;
  leaving: Waiting<boolean> | undefined;
}

/** How long a call with a `timeoutMs` of 0 waits to learn whether the lock is free. */
const RESPONSE_MS = 5_000;

const waiterOf = ({ key, revision, origin }: OwnKey) => ({ key, revision, found: origin === 'found' });

function startChart(parts: ContenderParts, pending: PendingCalls) {
  const { session } = parts;
  const { client, lease } = session;
  const claimant = { client, lease, isContender: parts.isContender };
  const shutdown = shutdownOf(client);
  const rejectContending = (error: Error): void => pending.contending?.reject(error);
  /** The revision of the hold that the last call has won. */
  let wonRevision: number | undefined;
  const provided = contenderMachine.provide({
    actors: {
      claim: fromPromise(() => shutdown.waitFor(currentClaim(session, parts.claim))),
      awaitTurn: fromPromise(
        ({ input, signal }) =>
          parts.awaitTurn?.(input, signal) ??
          awaitTurn(claimant, parts.queuePrefix(), waiterOf(input), parts.value(), signal),
      ),
      remove: fromPromise(({ input }) => shutdown.waitFor(remove(client, input))),
      withdraw: fromPromise(async ({ input }) => {
        // A key that another call created is left to that call.
        if (input.origin === 'found') return;
        const deleteKey = input.origin === 'won' ? remove : removeUnlessWon;
        await shutdown.waitFor(retryUntilDone(clockOf(client), session.signal, () => deleteKey(client, input)));
      }),
    },
    actions: {
      reportFirst: ({ context: { position } }) => {
        if (position === null) return;
        if (position.revision === wonRevision) warnOfSharing(parts);
        wonRevision = position.revision;
        pending.contending?.resolve(position);
      },
      reportRefused: (_, error) => rejectContending(error),
      reportOccupied: () => rejectContending(heldError()),
      reportExpired: () => rejectContending(sessionEndedError(parts)),
      reportLeft: () => pending.leaving?.resolve(true),
      reportNothingHeld: () => pending.leaving?.resolve(false),
      reportStays: (_, error) => pending.leaving?.reject(error),
    },
  });
  return createActor(provided, actorOptions(parts.id, parts.inspect)).start();
}

type Chart = ReturnType<typeof startChart>;

/**
 * Ties a contender to its session while it has a key or a call under way. An idle contender is not referenced by the
 * session, so a program may make a mutex for each request.
 */
function createSessionTie(parts: ContenderParts, actor: Chart, pending: PendingCalls) {
  const { session, sharedKey } = parts;
  const turns = sharedKey === undefined ? undefined : turnsAt(session, sharedKey);
  /** Resolves the promise of `awaitOwnTurn`. */
  let resolveTurn: (() => void) | undefined;
  /** Stops listening for the end of the session. */
  let unhook: (() => void) | undefined;
  const taker: TurnTaker = {
    isWanted: () => pending.contending !== undefined || isHolding(actor) || actor.getSnapshot().matches('leaving'),
    begin: () => resolveTurn?.(),
    handOver: ({ revision }) => {
      if (actor.getSnapshot().context.position?.revision === revision) actor.send({ type: 'deposed' });
    },
  };
  const ended = (): void => {
    actor.send({ type: 'sessionEnded' });
    pending.contending?.reject(sessionEndedError(parts));
  };
  const followSession = (): void => {
    if (session.signal.aborted) ended();
    else unhook ??= onAbort(session.signal, ended);
  };
  const leaveIfIdle = (): void => {
    const snapshot = actor.getSnapshot();
    if (!snapshot.matches('out') && !snapshot.matches('lost')) return;
    if (pending.contending !== undefined) return;
    unhook?.();
    unhook = undefined;
    turns?.leave(taker);
  };
  actor.subscribe(leaveIfIdle);
  return {
    leaveIfIdle,
    /** Resolves when this contender's turn has come. Undefined if no other contender of its session is ahead of it. */
    awaitOwnTurn(mayWait: boolean): Promise<void> | undefined {
      followSession();
      if (turns === undefined || session.signal.aborted) return undefined;
      const isFirst = turns.join(taker);
      if (isFirst) return undefined;
      if (!mayWait && turns.isContested(taker)) pending.contending?.reject(heldError());
      return new Promise((resolve) => (resolveTurn = resolve));
    },
    resume(position: QueuePosition): void {
      actor.send({ type: 'resume', position });
      turns?.takeOver(taker, position);
      followSession();
    },
  };
}

/** A holder that requests the lock again keeps it while that claim is under way. */
function isHolding(actor: Chart): boolean {
  const snapshot = actor.getSnapshot();
  return snapshot.matches('held') || (snapshot.matches('claiming') && snapshot.context.holding);
}

export function createContender(parts: ContenderParts): Contender {
  const { session } = parts;
  const clock = clockOf(session.client);
  const pending: PendingCalls = { contending: undefined, leaving: undefined };
  const actor = startChart(parts, pending);
  const sessionTie = createSessionTie(parts, actor, pending);
  /** Resolves when the chart has no request under way. */
  const settled = (signal?: AbortSignal) =>
    waitFor(actor, (snapshot) => snapshot.hasTag('settled'), signal === undefined ? {} : { signal });
  /** Fails the `contend` call that is under way, if there is one. */
  let giveUp: ((error: Error) => void) | undefined;
  const leave = async (): Promise<boolean> => {
    await settled();
    if (pending.leaving !== undefined) return false;
    const promise = new Promise<boolean>((resolve, reject) => (pending.leaving = { resolve, reject }));
    actor.send({ type: 'leave' });
    return promise.finally(() => (pending.leaving = undefined));
  };
  const contend: Contender['contend'] = async (mayWait, options) => {
    if (pending.contending !== undefined) {
      warnOfSharing(parts);
      throw busyError(parts.id);
    }
    const promise = new Promise<QueuePosition>((resolve, reject) => (pending.contending = { resolve, reject }));
    let hasGivenUp = false;
    giveUp = (error) => {
      hasGivenUp = true;
      pending.contending?.reject(error);
      actor.send({ type: 'giveUp', error });
    };
    const unhook = onTimeoutOrAbort(clock, parts.timeoutText, options, giveUp);
    const unhookShutdown = shutdownOf(session.client).onBegin(() => giveUp?.(sessionEndedError(parts)));
    try {
      // An earlier attempt's key is withdrawn first, so that its late deletion cannot hit a new key.
      const ready = sessionTie.awaitOwnTurn(mayWait)?.then(() => settled()) ?? settled(options.signal);
      await Promise.race([promise, ready]);
      if (!hasGivenUp) actor.send({ type: 'contend', patient: mayWait });
      return await promise;
    } catch (error) {
      return rejectAtCaller(error);
    } finally {
      pending.contending = undefined;
      giveUp = undefined;
      unhook();
      unhookShutdown();
      sessionTie.leaveIfIdle();
    }
  };
  return {
    get position() {
      return actor.getSnapshot().context.position ?? undefined;
    },
    get held() {
      return isHolding(actor) && session.alive;
    },
    get isContending() {
      return pending.contending !== undefined;
    },
    contend: async (mayWait, options) => {
      options = optionsOf('a wait for a lock or an election', options, WAIT_OPTIONS);
      if (options.timeoutMs !== 0) return contend(mayWait, options);
      return contend(false, { ...options, timeoutMs: RESPONSE_MS }).catch((error: unknown) => {
        throw withoutWaitError(parts, error);
      });
    },
    leave: () => {
      const isBusy = pending.leaving !== undefined || pending.contending !== undefined;
      return isBusy ? Promise.reject(busyError(parts.id)) : leave().catch(rejectAtCaller);
    },
    release: async () => {
      giveUp?.(canceledError(undefined));
      await retryUntilDone(clock, session.signal, leave).catch((error: unknown) => {
        if (!session.signal.aborted) throw error;
      });
    },
    resume: (position) => sessionTie.resume(position),
    depose: () => actor.send({ type: 'deposed' }),
  };
}

const LOCK_ADVICE = 'call acquire() instead of lock(), and acquire({ timeoutMs: 0 }) instead of tryLock()';

/** A holder that only asks again looks the same as a second caller, so this is no error. */
function warnOfSharing({ id, sharingAdvice = LOCK_ADVICE }: ContenderParts): void {
  warnOnce(
    sharingAdvice,
    `${printable(id)}: this object was asked again while it was holding or waiting. It is a single holder, ` +
      `so callers that share it do not exclude each other; ${sharingAdvice}`,
  );
}

const heldError = (): LockHeldError => new LockHeldError(errors.LockHeld.code, errors.LockHeld.message);

/** The error for a `timeoutMs` of 0. There `DeadlineExceeded` means a taken lock, and never a silent cluster. */
function withoutWaitError({ timeoutText }: ContenderParts, error: unknown): unknown {
  if (error instanceof LockHeldError)
    return new LockHeldError('DeadlineExceeded', `quorate: ${timeoutText} within 0 ms`);
  return error instanceof QuorateError && error.code === 'DeadlineExceeded'
    ? causedBy(errorOf('Timeout'), error.cause)
    : error;
}

/** The text is etcd's; how the session ended is its cause. */
function sessionEndedError({ expiredError, session }: ContenderParts): QuorateError {
  const cause: unknown = session.signal.reason ?? shutdownOf(session.client).signal.reason;
  return causedBy(expiredError(), cause);
}

const busyError = (id: string): QuorateError =>
  new QuorateError('FailedPrecondition', `quorate: ${id}: another call is in progress; await it first`);
