/** The actor that flushes applied entries to the store, in one synced batch each time. */
import { writeBehindMachine, writer } from '../../machines/write-behind.machine.js';
import type { KvStore, FlushResult } from '../../store/ports.js';
import type { FlushBarrier } from './apply.js';
import { post } from '../dispatch.js';
import type { RuntimeStats } from '../ports.js';
import { timed } from '../stats/metric-counters.js';

export const stateWriterActor = (kv: KvStore, barrier: FlushBarrier, vitals: RuntimeStats) =>
  writeBehindMachine<FlushResult>().provide({
    actors: {
      writer: writer(() => {
        barrier.isOrdered = false;
        return timed(vitals, 'store', () => kv.flush());
      }),
    },
    actions: {
      written: ({ system }, { batches, outcome }) => {
        barrier.written(batches);
        post(system, 'raft', { type: 'applied', index: outcome.applied });
        post(system, 'requests', { type: 'written', written: outcome });
        post(system, 'coordination', { type: 'written', written: outcome });
        post(system, 'watchHub', { type: 'written', written: outcome });
        post(system, 'eventFeed', { type: 'written', written: outcome });
      },
    },
  });
