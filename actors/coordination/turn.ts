/** Waits until a contender's key is the first in its queue. */
import { errorOf } from '../../common/api/errors.js';
import { toHex } from '../../common/base/bytes.js';
import { look, looked, type Place } from '../../common/operations/lock-queue.js';
import type { PendingRequest } from '../../transport/ports/client-api.js';
import { type Freed, type LockContext, type Succeeded, transact, type Waiting } from './context.js';

interface Queued extends Pick<Place, 'name' | 'key'> {
  /** The key's create revision. */
  readonly rev: number;
  readonly deadline_ms: number;
  /** The lease that the leader renews during the wait. Null if the caller renews it. */
  readonly waiting_lease: bigint | null;
}

interface Turn {
  readonly outcome: 'first' | 'gone' | 'late';
  /** The last read of the queue. */
  readonly answer: Succeeded;
}

export async function awaitTurn(context: LockContext, caller: PendingRequest, queued: Queued): Promise<Turn> {
  const { rev, deadline_ms, waiting_lease } = queued;
  const own = toHex(queued.key);
  for (;;) {
    context.looking++;
    const { largeRevisions } = context;
    let behind: string;
    let answer: Succeeded;
    try {
      const done = await transact(context, caller, look(queued, rev));
      answer = done.answer;
      const seen = looked(done.result, rev);
      if (seen.type !== 'behind') return { outcome: seen.type, answer };
      behind = toHex(seen.key);
      // One of the two keys may have been deleted since the read.
      if (context.ended.has(behind) || context.ended.has(own) || context.largeRevisions > largeRevisions) continue;
    } finally {
      context.looking--;
      if (context.looking === 0) context.ended.clear();
    }
    const freed = await waitFor(context, { own, behind, deadline_ms, lease: waiting_lease });
    if (freed === 'late') return { outcome: 'late', answer };
    if (freed === 'closed') throw errorOf('LeaderChanged');
  }
}

const waitFor = (context: LockContext, wanted: Omit<Waiting, 'resume'>): Promise<Freed> =>
  new Promise((resolve) => {
    if (context.term === null) return resolve('closed');
    if (wanted.deadline_ms <= context.ports.clock.now_ms()) return resolve('late');
    const resume = (freed: Freed): void => {
      context.waiting.delete(waiting);
      resolve(freed);
    };
    const waiting: Waiting = { ...wanted, resume };
    context.waiting.add(waiting);
  });
