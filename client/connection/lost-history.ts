/**
 * Ends the work that rests on a history that is lost. Either another cluster of the same name has replaced the
 * client's, or the client's own cluster went back to older data, which timelines.ts notices.
 */
import { errors, QuorateError } from '../../common/api/errors.js';
import { forgetMembers } from './members/known.js';
import { replacedError } from './retry-policy.js';
import { type ConnectionState, fail, newSeenHistory } from './state.js';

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
export function forgetHistory(state: ConnectionState, divergence?: string): void {
  state.replacements++;
  state.highestIndex = 0;
  state.history = newSeenHistory();
  state.term = 0;
  state.index_seen_ms = -Infinity;
  const { code, message } = errors.ClusterIDMismatch;
  const options = divergence === undefined ? undefined : { cause: new QuorateError(code, `quorate: ${divergence}`) };
  for (const listener of state.onCutOff) listener(new QuorateError(code, message, false, options));
}
