/** The actor that flushes applied entries to the store. */
import { writeBehindMachine, writer } from '../../machines/write-behind.machine.js';
import type { KvStore, StoreMark } from '../../store/ports.js';
import { index } from '../../common/raft-types.js';
import { post, postIfOpen } from '../shared/messages/dispatch.js';
import type { RuntimeStats } from '../shared/ports.js';
import { timed } from '../shared/services/metric-counters.js';

export const stateWriterActor = (kv: KvStore, vitals: RuntimeStats) =>
  writeBehindMachine<StoreMark>().provide({
    actors: {
      writer: writer((system) => {
        postIfOpen(system, 'apply', { type: 'flushStarted' });
        return timed(vitals, 'store', () => kv.flush());
      }),
    },
    actions: {
      flushed: ({ system }, { batches, outcome }) => {
        post(system, 'apply', { type: 'flushed', batches });
        post(system, 'raft', { type: 'state.flushed', index: index(outcome.index) });
      },
    },
  });
