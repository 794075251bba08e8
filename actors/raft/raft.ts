/** The Raft actor: the chart of machines/raft with its effects dispatched to the other actors. */
import { raftChart } from '../../machines/raft/raft.machine.js';
import { dispatch } from '../shared/messages/dispatch.js';

export const raftActor = raftChart.provide({
  actions: {
    ready: ({ system }, { effects }) => {
      for (const effect of effects) dispatch(system, effect);
    },
  },
});
