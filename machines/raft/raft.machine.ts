/**
 * Raft as a statechart. The roles are its states, and all effects leave through the `ready` action.
 *
 * "Raft §n" in this folder cites "In Search of an Understandable Consensus Algorithm" (Ongaro and Ousterhout, 2014);
 * "thesis §n" cites "Consensus: Bridging Theory and Practice" (Ongaro, 2014).
 */
import type { StateValue } from 'xstate';
import type { Role } from '../../common/raft-types.js';
import { candidate, preCandidate } from './candidate.js';
import { initialContext } from './context.js';
import { follower } from './follower.js';
import { leader } from './leader.js';
import { learner } from './learner.js';
import { raft } from './setup.js';

export const raftChart = raft.createMachine({
  id: 'raft',
  description: 'Agrees with the other members on one log of entries (Ongaro and Ousterhout, 2014).',
  // An endless loop of transitions stops the node with an error instead of hanging it.
  options: { maxIterations: 1000 },
  context: ({ input }) => initialContext(input),
  entry: 'applyCommitted',
  initial: 'follower',
  states: {
    follower,
    learner,
    preCandidate,
    candidate,
    leader,
    removed: {
      description: 'Its removal from the cluster is committed: ignores all other members.',
      entry: ['markStatusChanged', 'leaveCluster'],
      always: { guard: 'statusChanged', actions: 'reportRemoved' },
      on: {
        'state.flushed': { actions: 'advanceFlushedIndex' },
        propose: { actions: 'rejectNotLeader' },
        proposeConfChange: { actions: 'rejectNotLeader' },
        clientRead: { actions: 'cancelRead' },
        'snapshot.prepared': { actions: 'discardSnapshot' },
        'log.persisted': [{ guard: 'isWriteCurrent', actions: 'advancePersistedIndex' }, { actions: 'ignored' }],
        '*': { actions: 'ignored' },
      },
    },
  },
});

/** The role is the name of the top-level state. */
export function roleOf({ value }: { readonly value: StateValue }): Role {
  return (typeof value === 'string' ? value : Object.keys(value)[0]) as Role;
}
