/** What counts against `--quota-backend-bytes`. */
import { rulesOf } from '../../common/api/limit-rules.js';
import type { NodePorts } from './ports.js';

/**
 * Applied data counts before it is flushed. Free space does not count, and neither do the remembered answers of writes,
 * which have a bound of their own. With limits of `bytes`, only the puts count, as they do for these limits. So limits
 * whose sum is below the quota protect it. The key index and the records of deletions stay in proportion to the puts,
 * and lease-limit.ts bounds the leases.
 */
export function quotaUsed(ports: Pick<NodePorts, 'kv' | 'limits'>): number {
  const { kv } = ports;
  const rules = rulesOf(ports);
  const stored_bytes = kv.stored_bytes + kv.unflushed_bytes;
  return rules.limitsBytes ? Math.min(stored_bytes, kv.prefixSizes(rules).put_bytes ?? Infinity) : stored_bytes;
}
