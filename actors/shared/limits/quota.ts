/** What counts against `--quota-backend-bytes`. */
import { rulesOf } from '../../../common/api/limit-rules.js';
import type { NodePorts } from '../ports.js';

/**
 * Applied data counts, also before it is flushed. Free space does not, and neither do the recorded results of writes,
 * which have a separate bound.
 *
 * If `--limits-file` limits `bytes`, the quota counts what those limits count: only the puts. Limits whose sum is below
 * the quota then keep it from filling up. The rest is bounded too: the key index and the records of deletions grow in
 * proportion to the puts, and lease-limit.ts bounds the leases.
 */
export function quotaUsed(ports: Pick<NodePorts, 'kv' | 'limits'>): number {
  const { kv } = ports;
  const rules = rulesOf(ports);
  const stored_bytes = kv.stored_bytes + kv.unflushed_bytes;
  return rules.limitsBytes ? Math.min(stored_bytes, kv.prefixSizes(rules).put_bytes ?? Infinity) : stored_bytes;
}
