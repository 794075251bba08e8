/**
 * The actor that flushes applied entries from memory to disk, in the background. Its chart,
 * machines/write-behind.machine.ts, decides when.
 */
import { writeBehindMachine, writer } from '../../machines/write-behind.machine.js';
import type { KvStore, StoreMark } from '../../store/ports.js';
import { index } from '../../common/raft-types.js';
import { post, postIfOpen } from '../shared/messages/dispatch.js';
import type { RuntimeStats } from '../shared/ports.js';
import { offerSummary } from '../shared/views/summaries.js';
import type { BriefSummary } from '../../common/api/actor-summaries.js';
import { sizeText } from '../../common/text/amounts.js';
import { roundTripText } from '../../common/text/durations.js';

export const stateWriterActor = (kv: KvStore, vitals: RuntimeStats) =>
  writeBehindMachine<StoreMark>().provide({
    actors: {
      writer: writer((system) => {
        postIfOpen(system, 'apply', { type: 'flushStarted' });
        const ended = vitals.begin('store');
        return kv.flush().finally(ended);
      }),
    },
    actions: {
      started: ({ system }) => offerSummary(system, 'state', () => summaryOf(kv, vitals)),
      flushed: ({ system }, { batches, outcome }) => {
        post(system, 'apply', { type: 'flushed', batches });
        post(system, 'raft', { type: 'state.flushed', index: index(outcome.index) });
      },
    },
  });

function summaryOf(kv: KvStore, vitals: RuntimeStats): BriefSummary {
  const { store_write_p50_ms, store_write_under_way_ms } = vitals.read();
  const flush_ms = Math.max(store_write_p50_ms, store_write_under_way_ms);
  return {
    queued: Math.max(0, kv.applied.index - kv.flushed.index),
    facts: {
      'flushed up to index': kv.flushed.index,
      unflushed: sizeText(kv.unflushed_bytes),
      'time per flush': flush_ms === 0 ? 'none yet' : roundTripText(flush_ms),
      'size on disk': sizeText(kv.status.db_size),
    },
  };
}
