/** Serves `election.observe`: waits for an election's next leader, or for the current leader's next value. */
import { holder, isBelow } from '../../common/operations/lock-queue.js';
import type { KeyValue } from '../../common/api/store-types.js';
import type { ObserveRequest } from '../../common/operations/lock-types.js';
import { hasLeaderChanged } from '../../common/api/election-leader.js';
import { errorOf, isError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { AppliedChanges } from '../../store/ports.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import {
  type LockContext,
  type Freed,
  answerWith,
  type Observer,
  perform,
  resultOf,
  revisionOf,
  type Succeeded,
} from './context.js';

/**
 * Answers once the leader differs from the one at `after_revision`; throws a QuorateError at the deadline. A
 * successor's key may be older than that revision, so the leaders then and now are compared.
 */
export async function observe(
  context: LockContext,
  caller: PendingRequest,
  { name, after_revision }: ObserveRequest,
): Promise<Answer> {
  if (context.observers.size >= limits.observers_max) throw errorOf('RequestTooManyRequests');
  const deadline_ms = context.ports.clock.now_ms() + caller.timeout_ms;
  const before = after_revision === 0 ? undefined : await leaderAt(context, caller, name, after_revision);
  for (;;) {
    // Subscribe before reading, so that no change is missed in between.
    const change = changeBelow(context, name, deadline_ms);
    try {
      const { done, kv } = await leaderOf(context, caller, name);
      if (kv !== undefined && hasLeaderChanged(kv, before)) {
        return answerWith(done, { op: 'election.observe', body: { revision: revisionOf(done), kv } });
      }
      const freed = await change.comes;
      if (freed === 'late') throw errorOf('DeadlineExceeded');
      if (freed === 'closed') throw errorOf('LeaderChanged');
    } finally {
      change.forget();
    }
  }
}

/** The election's leader, now or at a revision. */
export async function leaderOf(
  context: LockContext,
  caller: PendingRequest,
  name: Uint8Array,
  revision = 0,
): Promise<{ readonly done: Succeeded; readonly kv: KeyValue | undefined }> {
  const done = await perform(context, caller, { op: 'kv.range', body: holder(name, revision) });
  return { done, kv: resultOf(done, 'kv.range').kvs[0] };
}

async function leaderAt(
  context: LockContext,
  caller: PendingRequest,
  name: Uint8Array,
  revision: number,
): Promise<KeyValue | undefined> {
  try {
    return (await leaderOf(context, caller, name, revision)).kv;
  } catch (error) {
    // The earlier leader is compacted away, so the current one counts as a change.
    if (isError(error, 'Compacted')) return undefined;
    throw error;
  }
}

function changeBelow(context: LockContext, name: Uint8Array, deadline_ms: number) {
  let resume = (_freed: Freed): void => undefined;
  const comes = new Promise<Freed>((resolve) => (resume = resolve));
  const observer: Observer = { name, deadline_ms, resume };
  context.observers.add(observer);
  if (context.term === null) resume('closed');
  return { comes, forget: () => void context.observers.delete(observer) };
}

export function noteChanges({ observers }: LockContext, { events }: AppliedChanges): void {
  if (observers.size === 0) return;
  for (const event of events.flatMap((each) => each.events)) {
    for (const { name, resume } of observers) if (isBelow(name, event.kv.key)) resume('freed');
  }
}
