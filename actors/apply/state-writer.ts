/** The actor that flushes applied entries to the store, in one synced batch each time. */
import { writeBehindMachine, writer } from '../../machines/write-behind.machine.js';
import type { KvStore, StoreMark } from '../../store/ports.js';
import { index } from '../../common/raft-types.js';
import { post, postIfOpen, type System } from '../dispatch.js';
import type { RuntimeStats } from '../ports.js';
import { timed } from '../stats/metric-counters.js';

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

/** Flushes all that is applied, for work on the engine itself: a backup, a hash, a sample, or freeing disk space. */
export async function flushNow(system: System, kv: KvStore): Promise<void> {
  if (kv.flushed.index < kv.applied.index) postIfOpen(system, 'state', { type: 'flushRequested' });
  await kv.whenFlushed();
}
