/** The loop of a worker that outlasts its lease: it opens a session, works until that is lost, and opens the next. */
import { onAbort, pause } from '../connection/wait.js';
import type { Client } from '../types.js';
import { openTimedSession, type TimedSession } from './session.js';
import type { SpaceWaiter } from './space.js';
import { hiddenOf } from '../hidden.js';
import { Scope } from '../scope/scope.js';

export interface LastingWork {
  readonly ttlMs: number;
  /** Ends the loop. It does not end the current session, which must last until `workDuring` has stopped its work. */
  readonly stop: AbortSignal;
  /** Waits while a full store refuses the lease. */
  readonly space: SpaceWaiter;
  /**
   * Resolves when the session is lost, or the work has stopped and closed it. `client.close()` waits for it. It may
   * call `revokeLost` once nothing relies on the lease of the session before, which is otherwise left to expire.
   */
  readonly workDuring: (timed: TimedSession, revokeLost: () => void) => Promise<void>;
  /** The pause between two sessions; by default there is none. */
  readonly pause_ms?: number;
}

/** Resolves only when `stop` has aborted. Rejects if the work does, or if the client closes first. */
export async function workAcrossSessions(client: Client, work: LastingWork): Promise<void> {
  const { ttlMs, stop, space, workDuring, pause_ms } = work;
  const { history, shutdown, clock } = hiddenOf(client);
  let last: { readonly lease: bigint; readonly history: number } | undefined;
  while (!stop.aborted) {
    const timed = await openUnlessStopped(client, ttlMs, stop).catch((error) => space.waitAfter(error, stop));
    if (timed === undefined) continue;
    const lost = last;
    last = { lease: timed.session.lease, history: history() };
    const revokeLost = (): void => {
      // [safety] In a restored cluster, its keys may stand for work that another worker still does.
      if (lost?.history !== history()) return;
      const revoking = Scope.ofCall(client).send(({ lease }, call) => lease.revoke(lost.lease, call));
      revoking.catch(() => undefined);
    };
    await shutdown.waitFor(workDuring(timed, revokeLost));
    if (pause_ms !== undefined) await pause(clock, pause_ms, stop, 'background').catch(() => undefined);
  }
}

async function openUnlessStopped(client: Client, ttlMs: number, stop: AbortSignal): Promise<TimedSession | undefined> {
  const opening = new AbortController();
  const unhook = onAbort(stop, () => opening.abort());
  const { signal } = opening;
  try {
    return await Scope.until(client, signal).startOver(() => openTimedSession(client, { ttlMs, signal }));
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  } finally {
    unhook();
  }
}
