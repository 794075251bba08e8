/** Holds a lock or an election's leadership on its own session, for `lock` and `elect`. */
import { createElection, createMutex, openSession } from '../../../client/index.js';
import type { Session } from '../../../client/index.js';
import { Scope } from '../../../client/scope/scope.js';
import { awaitGone } from '../../../client/recipes/locks/lock-queue.js';
import type { Client } from '../../../client/types.js';

/** A held lock or election leadership, with its own session. */
export interface Held {
  readonly key: string;
  /** The revision at which the lock was acquired; greater for each later holder. */
  readonly revision: number;
  /** Resolves when the lock is lost; never after `release`. */
  readonly lost: Promise<Error>;
  /** Renews the session's lease, and resolves with the TTL in milliseconds, which counts from this call. */
  renew(): Promise<number>;
  /** Releases the lock by revoking the session's lease. */
  release(): Promise<void>;
}

export interface HoldOptions {
  readonly ttlMs: number;
  /** Aborts the wait. */
  readonly signal: AbortSignal;
}

/** A contender's entry in the lock queue. */
interface QueueEntry {
  readonly key: string | undefined;
  readonly fencingToken: number | undefined;
}

export const lock = (client: Client, name: string, options: HoldOptions): Promise<Held> =>
  hold(client, options, async (session) => {
    const mutex = createMutex(session, name);
    await mutex.lock({ signal: options.signal });
    return mutex;
  });

export const campaign = (client: Client, name: string, proposal: string, options: HoldOptions): Promise<Held> =>
  hold(client, options, async (session) => {
    const election = createElection(session, name);
    await election.campaign(proposal, { signal: options.signal });
    return election;
  });

/** Ending the session deletes the key in one step, whether it held the lock or still waited. */
async function hold(
  client: Client,
  { ttlMs }: HoldOptions,
  take: (session: Session) => Promise<QueueEntry>,
): Promise<Held> {
  const session = await openSession(client, { ttlMs });
  try {
    const { key = '', fencingToken = 0 } = await take(session);
    return {
      key,
      revision: fencingToken,
      lost: Promise.race([session.lost, deletionOf(key, fencingToken, session)]),
      renew: async () => (await client.lease.keepAliveOnce(session.lease, { signal: session.signal })).ttlMs,
      release: () => session.close(),
    };
  } catch (error) {
    await session.close();
    throw error;
  }
}

/** Watches the key: its deletion admits the next holder, but the session notices a revocation only when it renews. */
function deletionOf(key: string, revision: number, session: Session): Promise<Error> {
  return awaitGone(Scope.ofSession(session), { key, revision }).then(
    (cause) => new Error(`${key} was deleted${cause === undefined || cause === 'user' ? '' : ` (${cause})`}`),
    // If the watch fails, `session.lost` still reports the loss.
    () => new Promise(() => undefined),
  );
}
