/** Serves `election.observe`: waits for an election's next leader, or for the current leader's next value. */
import { endOf } from '../../common/api/deadline.js';
import { holder } from '../../common/operations/lock-transactions.js';
import type { KeyValue } from '../../common/api/store-types.js';
import type { ObserveRequest } from '../../common/operations/lock-types.js';
import { hasLeaderChanged } from '../../common/api/election-leader.js';
import { errorOf, isError } from '../../common/api/errors.js';
import { limits } from '../../common/limits.js';
import type { Answer, PendingRequest } from '../../transport/ports/client-api.js';
import type { LockContext } from './context.js';
import { type KeyRead, type LocalClient, finalResponse, resultOf, revisionOf } from './local-client.js';

/**
 * Responds once the leader differs from the one at `after_revision`; throws a QuorateError at the deadline. A
 * successor's key may be older than that revision, so the leaders then and now are compared.
 */
export async function observe(
  { client, waits, ports }: LockContext,
  caller: PendingRequest,
  { name, after_revision }: ObserveRequest,
): Promise<Answer> {
  if (waits.observers >= limits.observers_max) throw errorOf('RequestTooManyRequests');
  const deadline_ms = endOf(caller, ports.clock.now_ms());
  const before = after_revision === 0 ? undefined : await leaderAt(client, caller, name, after_revision);
  for (;;) {
    // Subscribe before reading, so that no change is missed in between.
    const change = waits.observe(name, deadline_ms);
    try {
      const { response, kv } = await leaderOf(client, caller, name);
      if (kv !== undefined && hasLeaderChanged(kv, before)) {
        return finalResponse(response, { op: 'election.observe', body: { revision: revisionOf(response), kv } });
      }
      const end = await change.ended;
      if (end === 'late') throw errorOf('DeadlineExceeded');
      if (end === 'deposed') throw errorOf('LeaderChanged');
    } finally {
      change.cancel();
    }
  }
}

/** The election's leader, now or at a revision. */
export async function leaderOf(
  client: LocalClient,
  caller: PendingRequest,
  name: Uint8Array,
  revision = 0,
): Promise<KeyRead> {
  const response = await client.perform(caller, { op: 'kv.range', body: holder(name, revision) });
  return { response, kv: resultOf(response, 'kv.range').kvs[0] };
}

async function leaderAt(
  client: LocalClient,
  caller: PendingRequest,
  name: Uint8Array,
  revision: number,
): Promise<KeyValue | undefined> {
  try {
    return (await leaderOf(client, caller, name, revision)).kv;
  } catch (error) {
    // The earlier leader is compacted away, so the current one counts as a change.
    if (isError(error, 'Compacted')) return undefined;
    throw error;
  }
}
