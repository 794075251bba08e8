/** The lease ticker's summary for the inspection feed: the leases that expire next. */
import type { LeaseTickerSummary } from '../../common/api/actor-summaries.js';
import { fromName } from '../../common/api/ranges.js';
import { hex16 } from '../../common/base/bytes.js';
import type { Expiring } from '../../machines/lease-timers.js';
import { keySummary } from '../shared/entry-summary.js';
import type { NodePorts } from '../shared/ports.js';

/** More than a summary shows of a key. */
const KEY_BYTES_MAX = 512;

/** `queued`: the leases for which a renewal or a revocation is under way. */
export function tickerSummary(
  { kv, clock, vitals }: Pick<NodePorts, 'kv' | 'clock' | 'vitals'>,
  { timers, isSample }: Expiring,
  queued: number,
): LeaseTickerSummary {
  const next = timers.map(({ id, ttl_ms, deadline_ms }) => ({
    id: hex16(id),
    ttl_ms,
    remaining_ms: Math.max(0, Math.floor(deadline_ms - clock.now_ms())),
    key: keySummary(fromName(kv.leases.keyFrom(id, '')?.slice(0, KEY_BYTES_MAX) ?? '')),
  }));
  const { leases_renewed, leases_expired } = vitals.counts;
  return { queued, leases: kv.leases.size, next, sampled: isSample, renewed: leases_renewed, expired: leases_expired };
}
