/**
 * etcd's Lock and Campaign calls, made of the recipes' lock queue steps. They do not use the contender's chart, which
 * follows a session until it unlocks: here the remote caller keeps the lease, and no state outlives the call.
 * actors/coordination/README.md compares the paths to a lock.
 */
import { concatBytes, fromText } from '../../common/base/bytes.js';
import { errorOf } from '../../common/api/errors.js';
import type { QueuedKey } from '../../transport/etcd-api/cluster-port.js';
import {
  awaitTurn,
  canceledError,
  claim,
  type Client,
  type ResponseHeader,
  Scope,
  stillHolds,
  removeUnlessWon,
} from '../../client/internal.js';

/**
 * Puts `name/LEASE` unless it exists, and waits until it is the oldest key below `name`. `value` is a candidate's
 * value, written even if the key exists; null for a lock. A call that gives up deletes the key if it created it.
 */
export async function contend(
  client: Client,
  name: Uint8Array,
  lease: bigint,
  value: Uint8Array | null,
  signal: AbortSignal,
): Promise<QueuedKey> {
  const queue = concatBytes([name, fromText('/')]);
  const key = concatBytes([queue, fromText(lease.toString(16))]);
  const scope = Scope.until(client, signal);
  for (;;) {
    const sent_ms = scope.clock.now_ms();
    // The outcome must be known, so that no key is left behind. The callers have no common order, and so no line.
    const { position, header } = await claim(scope, { lease }, queue, key, value, { afterAbort: 'outcome' });
    try {
      if (signal.aborted) throw canceledError(signal.reason);
      const won = position.first
        ? await stillHolds(scope, position, sent_ms)
        : await awaitTurn(scope, { lease }, queue, position, value);
      if (won) return { header: toWire(header), key, revision: position.revision };
      // The key is gone. It is put again if the win came too late, or if another call created it and has withdrawn it.
      if (!position.first && !position.found) throw errorOf('SessionExpired');
    } catch (error) {
      if (!position.found) await removeUnlessWon(Scope.until(client, new AbortController().signal), position);
      throw error;
    }
  }
}

const toWire = (header: ResponseHeader): QueuedKey['header'] => ({
  cluster_id: header.clusterId as QueuedKey['header']['cluster_id'],
  member_id: header.memberId as QueuedKey['header']['member_id'],
  revision: header.revision,
  raft_term: header.raftTerm,
  raft_index: header.raftIndex,
});
