/** Runtime measurements for nodes in virtual time, where no work takes any time. */
import { newCounts } from '../../../actors/shared/services/metric-counters.js';
import type { RuntimeStats } from '../../../actors/shared/ports.js';
import type { Clock } from '../../../common/base/clock.js';
import { DelayHistory } from '../../../common/base/delay-history.js';
import type { VitalSigns } from '../../../common/operations/status.js';

export const stillSigns: VitalSigns = {
  event_loop_delay_p50_ms: 0,
  event_loop_delay_p99_ms: 0,
  event_loop_delay_max_ms: 0,
  log_sync_p50_ms: 0,
  log_sync_p99_ms: 0,
  log_sync_max_ms: 0,
  log_sync_under_way_ms: 0,
  store_write_p50_ms: 0,
  store_write_p99_ms: 0,
  store_write_max_ms: 0,
  store_write_under_way_ms: 0,
  resident_memory_bytes: 0,
};

export const stillVitals = (clock: Clock): RuntimeStats => ({
  begin: () => () => undefined,
  noteDelay: () => undefined,
  read: () => stillSigns,
  counts: newCounts(),
  delays: new DelayHistory({ now_ms: () => clock.now_ms(), soon: (run) => run() }),
});
