/**
 * Notices that the history which the client has seen is lost, and ends the work that rests on it. Either another
 * cluster of the same name has replaced the client's, or the client's own cluster went back to older data.
 */
import { errors, QuorateError } from '../../common/api/errors.js';
import { forgetMembers } from './members.js';
import { replacedError } from './retry-policy.js';
import { type ConnectionState, fail } from './state.js';
import { findDivergence, type Insist, type KnownState, type ReadRange } from '../../common/history-check.js';
import type { RangeResult } from '../../common/api/store-types.js';
import type { Result } from '../../transport/ports/client-api.js';
import type { RequestOptions } from './call.js';
import { TO_LEADER, unbatchedDestination } from './destination.js';
import { submit } from './submit.js';

/* ---- a cluster that was replaced --------------------------------------------------------------------------------- */

/** Longer than an election takes: a cluster that is only without a leader is waited for. */
const REPLACED_AFTER_MS = 3_000;

/**
 * Records that another cluster refused a request meant for ours. Returns true if ours has been silent long enough to
 * count as replaced: then all open work has failed, and new requests go to the other cluster.
 */
export function followReplacement(state: ConnectionState): boolean {
  if (state.own !== undefined) return false;
  const now = state.clock.now_ms();
  state.refused = { since_ms: state.refused?.since_ms ?? now, last_ms: now };
  return resetIfReplaced(state, now);
}

/**
 * Resets the connection if another cluster has refused it for long enough, and returns whether it did. This also runs
 * between refusals, so that open calls need not wait for the next one.
 */
export function resetIfReplaced(state: ConnectionState, now_ms: number): boolean {
  const { refused } = state;
  if (refused === null || now_ms - refused.since_ms < REPLACED_AFTER_MS) return false;
  if (now_ms - refused.last_ms >= REPLACED_AFTER_MS) return false;
  resetConnection(state);
  return true;
}

/** For a server that has learned by itself which cluster serves under the name. */
export function adoptCluster(state: ConnectionState, cluster: bigint): void {
  if ((state.clusterId ?? cluster) !== cluster) resetConnection(state);
}

/** [safety] No request, revision, log index, lease or token of the old cluster reaches the new one. */
function resetConnection(state: ConnectionState): void {
  state.refused = null;
  state.clusterId = null;
  state.clusterHeader = '';
  if (state.login !== null) state.login.principal.token = '';
  for (const call of state.calls.values()) fail(state, call, replacedError(call));
  forgetMembers(state.members);
  forgetHistory(state);
}

/** Ends all watchers and leases. `divergence` says how the history went back, if the cluster itself is the same. */
function forgetHistory(state: ConnectionState, divergence?: string): void {
  state.replacements++;
  state.highestIndex = 0;
  state.highestRevision = 0;
  state.term = 0;
  state.index_seen_ms = -Infinity;
  const { code, message } = errors.ClusterIDMismatch;
  const options = divergence === undefined ? undefined : { cause: new QuorateError(code, `quorate: ${divergence}`) };
  for (const listener of state.onCutOff) listener(new QuorateError(code, message, false, options));
}

/* ---- a cluster that went back ------------------------------------------------------------------------------------ */

/** A client inside a member ends with that member. A client of a replica outlives a reset of that replica. */
export const checksHistory = (state: ConnectionState): boolean => state.own === undefined;

/** Ends all watchers and leases if the cluster contradicts `known`. Rejects if a read is refused or not answered. */
export async function checkHistory(
  state: ConnectionState,
  known: KnownState,
  options?: RequestOptions,
  insist?: Insist,
): Promise<void> {
  const { replacements } = state;
  const read: ReadRange = (body) =>
    new Promise((resolve, fail) => {
      submit(state, {
        request: { op: 'kv.range', body },
        write: false,
        isInternal: true,
        destination: state.unbatchedReads ? unbatchedDestination('kv.range', TO_LEADER) : TO_LEADER,
        options,
        // Only the result of a write can be truncated.
        succeed: (answer) => resolve((answer as { result: Result }).result.body as RangeResult),
        fail,
      });
    });
  const divergence = await findDivergence(read, known, insist);
  // Another check may have found it first, and work on the new history may have begun.
  if (divergence !== null && state.replacements === replacements) forgetHistory(state, divergence);
}

/** Called when a member seems to be behind what this client has seen. */
export function doubtHistory(state: ConnectionState): void {
  if (state.isCheckingHistory || state.highestRevision === 0 || !checksHistory(state)) return;
  // A replica often has an older log index, and halts by itself if the cluster went back.
  if (state.replica !== undefined) return;
  state.isCheckingHistory = true;
  void checkHistory(state, { revision: state.highestRevision })
    .catch(() => undefined)
    .finally(() => (state.isCheckingHistory = false));
}
