/** Logs a slow disk, a full quota and full memory, each once when it begins and once when it ends. */
import { diskTrouble, fillsMemory, fillsQuota, MEMORY_WARNING_SHARE } from '../../common/operations/status.js';
import { createLogThrottle, repeatFields } from '../shared/logging/log-throttle.js';
import { ongoingWarning } from '../shared/logging/ongoing-warning.js';
import type { NodePorts, NodeSettings } from '../shared/ports.js';
import { quotaUsed } from '../shared/limits/quota.js';

const CHECK_EVERY_MS = 1_000;
/** A follower has no slow request to log, so only a line about such a sync shows that its disk held up a write. */
const SLOW_SYNC_MS = 300;

/** Returns the function to call at each tick. */
export function logStorageProblems(
  ports: Pick<NodePorts, 'kv' | 'requestQueue' | 'clock' | 'limits' | 'logger' | 'vitals'>,
  { quota_bytes, election_ticks, tick_ms }: NodeSettings,
): (now_ms: number) => void {
  const { logger } = ports;
  const disk = ongoingWarning(logger, 'disk-slow', 'the disk is slow', 'the disk is fast again');
  const quota = ongoingWarning(
    logger,
    'quota-full',
    'the quota is full: puts are rejected',
    'the quota is no longer full',
  );
  const scarceMemory = ongoingWarning(
    logger,
    'memory-low',
    'memory is nearly full: compact, delete keys or leases, or give the members more memory',
    'memory is no longer nearly full',
  );
  const fullMemory = ongoingWarning(
    logger,
    'memory-full',
    'memory is full: this member rejects puts whenever it leads. Compact, delete data or add memory; ' +
      'during an upgrade, do so before you restart the next member',
    'memory is no longer full',
  );
  const slowSyncs = createLogThrottle<number>(ports.clock, (took_ms, times, _, ago_ms) =>
    logger.warn('a sync of the Raft log was slow', { code: 'slow-sync', took_ms, ...repeatFields(times, ago_ms) }),
  );
  let checked_ms = -Infinity;
  return (now_ms) => {
    if (now_ms - checked_ms < CHECK_EVERY_MS) return;
    const sync_ms = ports.vitals.delays.longestSyncSince(checked_ms);
    checked_ms = now_ms;
    const vitals = ports.vitals.read();
    const { log_sync_p50_ms, log_sync_under_way_ms, store_write_p50_ms, store_write_under_way_ms } = vitals;
    const { wasBusy } = ports.requestQueue.status;
    const isSlow = diskTrouble(vitals, election_ticks * tick_ms, wasBusy) !== null;
    disk(now_ms, isSlow, { log_sync_p50_ms, log_sync_under_way_ms, store_write_p50_ms, store_write_under_way_ms });
    if (sync_ms > SLOW_SYNC_MS && !isSlow) slowSyncs.note('sync', Math.round(sync_ms));
    slowSyncs.tick();
    const db_size_in_use = quotaUsed(ports);
    quota(now_ms, fillsQuota(db_size_in_use, quota_bytes), { db_size_in_use, quota_bytes });
    const { memory } = ports.kv;
    scarceMemory(now_ms, memory.memory_in_use >= MEMORY_WARNING_SHARE * memory.memory_limit, memory);
    fullMemory(now_ms, fillsMemory(memory), memory);
  };
}
