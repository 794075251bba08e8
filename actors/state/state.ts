/**
 * The actor that flushes applied entries from memory to disk, in the background. Its chart,
 * machines/write-behind.machine.ts, decides when.
 */
import { writeBehindMachine, writer } from '../../machines/write-behind.machine.js';
import type { KvStore, StoreMark } from '../../store/ports.js';
import { index } from '../../common/raft-types.js';
import { post, postIfOpen } from '../shared/messages/dispatch.js';
import type { RuntimeStats } from '../shared/ports.js';

export const stateActor = (kv: KvStore, vitals: RuntimeStats) =>
  writeBehindMachine<StoreMark>().provide({
    actors: {
      writer: writer((system) => {
        postIfOpen(system, 'apply', { type: 'flushStarted' });
        const ended = vitals.begin('store');
        return kv.flush().finally(ended);
      }),
    },
    actions: {
      flushed: ({ system }, { batches, outcome }) => {
        post(system, 'apply', { type: 'flushed', batches });
        post(system, 'raft', { type: 'state.flushed', index: index(outcome.index) });
      },
    },
  });
