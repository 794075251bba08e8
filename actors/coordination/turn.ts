/** Waits until a contender's key is the first in its queue. */
import { errorOf } from '../../common/api/errors.js';
import { look, looked, type LockPlace } from '../../common/operations/lock-transactions.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import type { LockContext } from './context.js';
import type { Succeeded } from './local-client.js';

interface Queued extends Pick<LockPlace, 'name' | 'key'> {
  /** The key's create revision. */
  readonly rev: number;
  readonly deadline_ms: number;
  /** The lease that the leader renews during the wait. Null if the caller renews it. */
  readonly waiting_lease: bigint | null;
}

interface TurnOutcome {
  /** `gone`: the contender's key was deleted. `late`: the deadline passed first. */
  readonly outcome: 'first' | 'gone' | 'late';
  /** The last read of the queue. */
  readonly response: Succeeded;
}

export async function awaitTurn(
  { client, waits }: LockContext,
  caller: PendingRequest,
  queued: Queued,
): Promise<TurnOutcome> {
  const { rev, deadline_ms, waiting_lease } = queued;
  const key = queued.key.toHex();
  for (;;) {
    const read = waits.beginQueueRead();
    let ahead: string;
    let response: Succeeded;
    try {
      const done = await client.transact(caller, look(queued, rev));
      response = done.response;
      const seen = looked(done.result, rev);
      if (seen.type !== 'behind') return { outcome: seen.type, response };
      ahead = seen.key.toHex();
      // A deletion during the read would not end the wait below, so the queue is read again.
      if (read.mayBeDeleted(ahead) || read.mayBeDeleted(key)) continue;
    } finally {
      read.end();
    }
    const end = await waits.untilDeleted({ key, ahead, deadline_ms, lease: waiting_lease });
    if (end === 'late') return { outcome: 'late', response };
    if (end === 'deposed') throw errorOf('LeaderChanged');
  }
}
