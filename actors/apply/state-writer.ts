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
        barrier.isFlushScheduled = false;
        return timed(vitals, 'store', () => kv.flush());
      }),
    },
    actions: {
      flushed: ({ system }, { batches, outcome }) => {
        barrier.flushed(batches);
        post(system, 'raft', { type: 'state.flushed', index: outcome.index });
        post(system, 'requests', { type: 'flushed', flushed: outcome });
        post(system, 'coordination', { type: 'flushed', flushed: outcome });
        post(system, 'watchHub', { type: 'flushed', flushed: outcome });
        post(system, 'eventFeed', { type: 'flushed', flushed: outcome });
      },
    },
  });
