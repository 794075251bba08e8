/**
 * A *contender* is one caller's attempt to get and keep a lock or a leadership: it puts a key into the queue, waits
 * until that key is the oldest, and deletes it when it leaves. Its chart (contender.machine.ts) has the states, and
 * lock-queue.ts the requests. This file joins the two, and turns the chart's reports into the results of calls.
 *
 * A session has only one key for each lock, so its contenders first take turns among themselves (session-queues.ts).
 * Those of one holder object take turns there too (holder.ts).
 */
import { createActor, fromPromise, waitFor } from 'xstate';
import { type Claim, type QueuePosition, contenderMachine } from '../../../machines/client/contender.machine.js';
import { errorOf, errors, QuorateError } from '../../../common/api/errors.js';
import { rejectAtCaller } from '../../connection/caller-stack.js';
import { causedBy } from '../../connection/errors.js';
import { canceledError, onAbort, type WaitOptions, whenAborted } from '../../connection/wait.js';
import { LockHeldError } from './lock-errors.js';
import { currentClaim, remove, removeUnlessWon } from './lock-queue.js';
import { type Turns, turnsAt, type TurnTaker } from './session-queues.js';
import { actorOptions, type Inspect, type Session } from '../session.js';
import { shutdownOf } from '../../hidden.js';
import { Scope } from '../../scope/scope.js';

export interface ContenderParts {
  readonly session: Session;
  /** The name that the inspector shows. */
  readonly id: string;
  readonly inspect: Inspect | undefined;
  /** The key that the session's contenders for this name share in turn. Absent if each puts its own key. */
  readonly sharedKey?: string;
  /** Puts or finds the contender's key. If the caller may wait, `first` may be false when in doubt. */
  readonly claim: (scope: Scope, mayWait: boolean) => Promise<Claim>;
  /** Resolves to true when the contender has won, and to false if its key is gone. */
  readonly awaitTurn: (scope: Scope, waiter: QueuePosition & { readonly found: boolean }) => Promise<boolean>;
  /** The start of the error text on a timeout. */
  readonly timeoutText: string;
  /** The error of a call whose session has ended. */
  readonly expiredError: () => QuorateError;
}

export interface Contender {
  /** The contender's current or last position in the queue; undefined after it has left. */
  readonly position: QueuePosition | undefined;
  /** First in the queue, as far as this process knows. */
  readonly held: boolean;
  /**
   * Resolves when the contender is first. Rejects if another is ahead, and `mayWait` is false or `timeoutMs` is 0. It
   * takes its place in the turns at once, but goes on only after `prepared`. Call it once.
   */
  contend(mayWait: boolean, options: WaitOptions, prepared?: Promise<void>): Promise<QueuePosition>;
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
  leaving: Waiting<void> | undefined;
}

/** How long a call with a `timeoutMs` of 0 waits to learn whether the lock is free. */
const RESPONSE_MS = 5_000;

function startChart(parts: ContenderParts, pending: PendingCalls) {
  const { session } = parts;
  const { client } = session;
  const shutdown = shutdownOf(client);
  const scope = Scope.ofSession(session);
  // The key of a session that was orphaned is still worth one try.
  const cleanUp = scope.with({ afterAbort: 'timeout' });
  const rejectContending = (error: Error): void => pending.contending?.reject(error);
  const provided = contenderMachine.provide({
    actors: {
      claim: fromPromise(({ input }) => shutdown.waitFor(currentClaim(scope, () => parts.claim(scope, input.mayWait)))),
      awaitTurn: fromPromise(({ input, signal }) =>
        parts.awaitTurn(Scope.until(client, signal), { found: false, ...input }),
      ),
      remove: fromPromise(({ input }) => shutdown.waitFor(remove(cleanUp, input))),
      withdraw: fromPromise(async ({ input }) => {
        // A key that another call created is left to that call.
        if (!input.found) await shutdown.waitFor(removeUnlessWon(cleanUp, input));
      }),
    },
    actions: {
      reportFirst: ({ context: { position } }) => {
        if (position !== null) pending.contending?.resolve(position);
      },
      reportRefused: (_, error) => rejectContending(error),
      reportOccupied: () => rejectContending(heldError()),
      reportExpired: () => rejectContending(sessionEndedError(parts)),
      reportLeft: () => pending.leaving?.resolve(),
      reportStays: (_, error) => pending.leaving?.reject(error),
    },
  });
  return createActor(provided, actorOptions(parts.id, parts.inspect)).start();
}

const HOLDING = ['held', 'leaving', 'lost'] as const;

type Chart = ReturnType<typeof startChart>;

/**
 * Ties a contender to its session while it has a key or a call under way. An idle contender is not referenced by the
 * session, so a program may make a mutex for each request.
 */
function createSessionTie(parts: ContenderParts, actor: Chart, pending: PendingCalls, holderTurns: Turns | undefined) {
  const { session, sharedKey } = parts;
  const sessionTurns = sharedKey === undefined ? undefined : turnsAt(session, sharedKey);
  const lines = [sessionTurns, holderTurns].filter((turns) => turns !== undefined);
  const ownTurn = Promise.withResolvers<void>();
  /** Stops listening for the end of the session. */
  let unhook: (() => void) | undefined;
  const isHolding = (): boolean => HOLDING.some((state) => actor.getSnapshot().matches(state));
  const taker: TurnTaker = {
    isWanted: () => pending.contending !== undefined || isHolding(),
    begin: () => {
      if (pending.contending !== undefined) join();
    },
    handOver: ({ revision }) => {
      if (actor.getSnapshot().context.position?.revision === revision) actor.send({ type: 'deposed' });
    },
  };
  const join = (): void => {
    const areFirst = lines.map((turns) => turns.join(taker));
    if (!areFirst.includes(false)) ownTurn.resolve();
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
    sessionTurns?.leave(taker);
    // [safety] A caller that has lost its key is still inside its holder object.
    if (snapshot.matches('out')) holderTurns?.leave(taker);
  };
  actor.subscribe(leaveIfIdle);
  return {
    leaveIfIdle,
    /** Resolves when the earlier contenders have left, so that the late deletion of their key cannot hit a new key. */
    async awaitOwnTurn(mayWait: boolean, prepared: Promise<void> | undefined): Promise<void> {
      followSession();
      join();
      await prepared;
      if (!mayWait && lines.some((turns) => turns.isContested(taker))) throw heldError();
      await ownTurn.promise;
    },
    resume(position: QueuePosition): void {
      actor.send({ type: 'resume', position });
      for (const turns of lines) turns.takeOver(taker, position);
      followSession();
    },
  };
}

/** `holderTurns` is the order of the callers that share its holder object, if it has one. */
export function createContender(parts: ContenderParts, holderTurns?: Turns): Contender {
  const { session } = parts;
  const pending: PendingCalls = { contending: undefined, leaving: undefined };
  const actor = startChart(parts, pending);
  const sessionTie = createSessionTie(parts, actor, pending, holderTurns);
  /** Fails the `contend` call that is under way, if there is one. */
  let giveUp: ((error: Error) => void) | undefined;
  const leave = async (): Promise<void> => {
    const isSettled = (): boolean => actor.getSnapshot().hasTag('settled') && pending.leaving === undefined;
    while (!isSettled()) await waitFor(actor, (snapshot) => snapshot.hasTag('settled'));
    const promise = new Promise<void>((resolve, reject) => (pending.leaving = { resolve, reject }));
    actor.send({ type: 'leave' });
    return promise.finally(() => (pending.leaving = undefined));
  };
  const contend: Contender['contend'] = (mayWait, options, prepared) =>
    Scope.ofWait(session.client, parts.timeoutText, options, ({ signal }) => contendUntil(signal, mayWait, prepared));
  const contendUntil = async (signal: AbortSignal, mayWait: boolean, prepared: Promise<void> | undefined) => {
    const promise = new Promise<QueuePosition>((resolve, reject) => (pending.contending = { resolve, reject }));
    let hasGivenUp = false;
    giveUp = (error) => {
      hasGivenUp = true;
      pending.contending?.reject(error);
      actor.send({ type: 'giveUp', error });
    };
    const unhook = whenAborted(signal, () => giveUp?.(signal.reason as Error));
    const unhookShutdown = shutdownOf(session.client).onBegin(() => giveUp?.(sessionEndedError(parts)));
    try {
      await Promise.race([promise, sessionTie.awaitOwnTurn(mayWait, prepared)]);
      if (!hasGivenUp && !session.signal.aborted) actor.send({ type: mayWait ? 'contend' : 'try' });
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
      return actor.getSnapshot().matches('held') && session.alive;
    },
    contend: (mayWait, options, prepared) => {
      if (options.timeoutMs !== 0) return contend(mayWait, options, prepared);
      return contend(false, { signal: options.signal, timeoutMs: RESPONSE_MS }, prepared).catch((error: unknown) => {
        throw withoutWaitError(parts, error);
      });
    },
    release: async () => {
      giveUp?.(canceledError(undefined));
      await leave().catch((error: unknown) => {
        if (!session.signal.aborted) throw error;
      });
    },
    resume: (position) => sessionTie.resume(position),
    depose: () => actor.send({ type: 'deposed' }),
  };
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
