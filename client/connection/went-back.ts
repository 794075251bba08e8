/** Checks that the cluster's history has not gone back, and ends the watchers and leases of one that has. */
import { findDivergence, type KnownState, type ReadRange } from '../../common/history-check.js';
import type { RangeResult } from '../../common/api/store-types.js';
import type { Result } from '../../transport/ports/client-api.js';
import type { RequestOptions } from './call.js';
import { forgetHistory } from './cluster-replacement.js';
import { type Destination, unbatchedDestination } from './destination.js';
import type { ConnectionState } from './state.js';
import { submit } from './submit.js';

const LEADER: Destination = { type: 'leader' };

/** A replica makes the check for its clients, and a client inside a member ends with that member. */
export const checksHistory = (state: ConnectionState): boolean =>
  state.replica === undefined && state.own === undefined;

/** Rejects if the cluster does not answer, or refuses a read. */
export async function checkHistory(state: ConnectionState, known: KnownState, options?: RequestOptions): Promise<void> {
  const { replacements } = state;
  const read: ReadRange = (body) =>
    new Promise((resolve, fail) => {
      submit(state, {
        request: { op: 'kv.range', body },
        write: false,
        isInternal: true,
        destination: state.unbatchedReads ? unbatchedDestination('kv.range', LEADER) : LEADER,
        options,
        // Only the result of a write can be truncated.
        succeed: (answer) => resolve((answer as { result: Result }).result.body as RangeResult),
        fail,
      });
    });
  const divergence = await findDivergence(read, known);
  // Another check may have found it first, and work on the new history may have begun.
  if (divergence !== null && state.replacements === replacements) forgetHistory(state, divergence);
}

/** Called when a member seems to be behind what this client has seen. */
export function doubtHistory(state: ConnectionState): void {
  if (state.isCheckingHistory || state.highestRevision === 0 || !checksHistory(state)) return;
  state.isCheckingHistory = true;
  void checkHistory(state, { revision: state.highestRevision })
    .catch(() => undefined)
    .finally(() => (state.isCheckingHistory = false));
}
