/** Fetches the names of the cluster's voters in the background. */
import type { ConnectionState } from './state.js';
import { submit } from './submit.js';

const REQUEST_TIMEOUT_MS = 2_000;
const RETRY_MS = 1_000;
const STALE_AFTER_MS = 30_000;

/**
 * Refreshes the names periodically, and after a member fell silent. Until they are known, NATS chooses the member.
 * Only users may list the members, so it asks as the `principal` who needs them.
 */
export function refreshMembers(state: ConnectionState, now_ms: number, principal = state.principal): void {
  const { members } = state;
  if (state.closed || state.replica !== undefined || members.refreshing || members.stale_from_ms > now_ms) return;
  members.refreshing = true;
  const refreshAfter = (next_ms: number): void => {
    members.refreshing = false;
    members.stale_from_ms = state.clock.now_ms() + next_ms;
  };
  submit(state, {
    request: { op: 'cluster.list', body: { linearizable: false } },
    write: false,
    isInternal: true,
    destination: { type: 'single', op: 'cluster.list', member: undefined },
    options: { timeoutMs: REQUEST_TIMEOUT_MS, principal },
    succeed: (answer) => {
      refreshAfter(STALE_AFTER_MS);
      if ('truncated' in answer || answer.result.op !== 'cluster.list') return;
      members.names = answer.result.body.members
        .filter(({ name, is_learner }) => name !== '' && !is_learner)
        .map(({ name }) => name);
    },
    // No call waits for the names: without them NATS chooses.
    fail: () => refreshAfter(RETRY_MS),
  });
}
