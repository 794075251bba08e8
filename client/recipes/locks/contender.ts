/** Runs the contender's chart with the steps of lock-queue.ts, for mutexes and elections. */
import { createActor, fromPromise, waitFor } from 'xstate';
import type { Claim, ContenderEvent, OwnKey, QueuePosition } from '../../../machines/client/contender-types.js';
import { contenderMachine } from '../../../machines/client/contender.machine.js';
import { errorOf, QuorateError } from '../../../machines/common/api/errors.js';
import { clockOf } from '../../clock.js';
import { onAbort } from '../../connection/abort-signals.js';
import { awaitTurn, confirmTurn, remove, type ClaimValue, takeBack } from './lock-queue.js';
import { actorOptions, type Inspect, type Session } from '../session.js';
import { retryUntilDone, type WaitOptions, onTimeoutOrAbort } from '../wait.js';

export interface ContenderParts {
  readonly session: Session;
  /** The name that the inspector shows. */
  readonly id: string;
  readonly inspect: Inspect | undefined;
  /** Puts or finds the contender's key, retrying until the outcome is certain or the signal aborts. */
  readonly claim: (signal: AbortSignal) => Promise<Claim>;
  /** The value of the contender's key. */
  readonly value: () => ClaimValue;
  /** The contender waits until no key under this prefix is older than its own. */
  readonly rivals: () => string;
  /** The start of the error text on a timeout. */
  readonly timeoutText: string;
  readonly expired: () => QuorateError;
}

export interface Contender {
  /** Its current or last position in the queue; undefined after it has left. */
  readonly position: QueuePosition | undefined;
  /** First in the queue, as far as this process knows. */
  readonly held: boolean;
  /** Resolves when it is first. */
  contend(patient: boolean, options: WaitOptions): Promise<QueuePosition>;
  /** Deletes its key; resolves to false if there was none. */
  leave(): Promise<boolean>;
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

const waiterOf = ({ key, revision, origin }: OwnKey) => ({ key, revision, found: origin === 'found' });

function startChart(parts: ContenderParts, pending: PendingCalls) {
  const { session } = parts;
  const { client } = session;
  const refuse = (error: Error): void => pending.contending?.reject(error);
  const provided = contenderMachine.provide({
    actors: {
      claim: fromPromise(() => parts.claim(session.signal)),
      awaitTurn: fromPromise(({ input, signal }) => awaitTurn(client, parts.rivals(), waiterOf(input), signal)),
      confirm: fromPromise(({ input, signal }) => confirmTurn(session, waiterOf(input), parts.value(), signal)),
      remove: fromPromise(({ input }) => remove(client, input)),
      withdraw: fromPromise(async ({ input }) => {
        if (input.origin === 'found') return;
        const takeAway = input.origin === 'won' ? remove : takeBack;
        await retryUntilDone(clockOf(client), session.signal, () => takeAway(client, input));
      }),
    },
    actions: {
      reportFirst: ({ context }) => {
        if (context.position !== null) pending.contending?.resolve(context.position);
      },
      reportRefused: (_, error) => refuse(error),
      reportOccupied: () => refuse(errorOf('LockHeld')),
      reportExpired: () => refuse(becauseOf(parts.expired(), session.signal.reason)),
      reportLeft: () => pending.leaving?.resolve(true),
      reportNothingHeld: () => pending.leaving?.resolve(false),
      reportStays: (_, error) => pending.leaving?.reject(error),
    },
  });
  return createActor(provided, actorOptions(parts.id, parts.inspect)).start();
}

export function createContender(parts: ContenderParts): Contender {
  const { session } = parts;
  const pending: PendingCalls = { contending: undefined, leaving: undefined };
  const actor = startChart(parts, pending);
  const send = (event: ContenderEvent): void => actor.send(event);
  if (session.signal.aborted) send({ type: 'sessionEnded' });
  else onAbort(session.signal, () => send({ type: 'sessionEnded' }));

  const settled = (signal: AbortSignal | undefined) =>
    waitFor(actor, (snapshot) => snapshot.hasTag('settled'), signal === undefined ? {} : { signal });

  return {
    get position() {
      return actor.getSnapshot().context.position ?? undefined;
    },
    get held() {
      const snapshot = actor.getSnapshot();
      const isHolding = snapshot.matches('held') || (snapshot.matches('claiming') && snapshot.context.holding);
      return isHolding && session.alive;
    },
    contend: async (patient, options) => {
      if (pending.contending !== undefined) throw busy(parts.id);
      const promise = new Promise<QueuePosition>((resolve, reject) => (pending.contending = { resolve, reject }));
      let isOver = false;
      const giveUp = (error: Error): void => {
        isOver = true;
        pending.contending?.reject(error);
        send({ type: 'giveUp', error });
      };
      const unhook = onTimeoutOrAbort(clockOf(session.client), parts.timeoutText, options, giveUp);
      try {
        // An earlier attempt's key is withdrawn first, so that its late deletion cannot hit a new key.
        await Promise.race([promise, settled(options.signal)]);
        if (!isOver) send({ type: 'contend', patient });
        return await promise;
      } finally {
        pending.contending = undefined;
        unhook();
      }
    },
    leave: async () => {
      if (pending.leaving !== undefined || pending.contending !== undefined) throw busy(parts.id);
      await settled(undefined);
      const promise = new Promise<boolean>((resolve, reject) => (pending.leaving = { resolve, reject }));
      send({ type: 'leave' });
      return promise.finally(() => (pending.leaving = undefined));
    },
    resume: (position) => send({ type: 'resume', position }),
    depose: () => send({ type: 'deposed' }),
  };
}

/** The text is etcd's; how the session ended is its cause. */
const becauseOf = ({ code, message }: QuorateError, cause: unknown): QuorateError =>
  new QuorateError(code, message, false, cause === undefined ? undefined : { cause });

const busy = (id: string): QuorateError =>
  new QuorateError('FailedPrecondition', `quorate: ${id}: another call is under way; await it first`);
