/** Logs expired leases, each with what this leader knows of why no renewal came. */
import { fromName } from '../../common/api/ranges.js';
import { hex16 } from '../../common/base/bytes.js';
import { durationText } from '../../common/text/durations.js';
import { shownBytes } from '../../common/text/escaping.js';
import type { LeaseTimer } from '../../machines/lease-timers.js';
import { createLogThrottle, type LogThrottle, type LogThrottleBounds } from '../shared/logging/log-throttle.js';
import type { NodePorts } from '../shared/ports.js';
import type { NatsProblems } from '../shared/services/nats-problems.js';

/** Clients renew at each third of the TTL, so a shorter stall or outage costs no lease. */
const HARMFUL_SHARE = 1 / 3;

interface Expiry {
  readonly timer: Readonly<LeaseTimer>;
  /** The first of the lease's keys, in latin-1. */
  readonly key: string | undefined;
  readonly why: string;
}

export class ExpiryLog {
  /** A few of these get a line each, and the rest are counted. */
  readonly #lost: LogThrottle<Expiry>;
  /** A lease that is never renewed is usually meant to expire. Such leases must not hide the others. */
  readonly #unrenewed: LogThrottle<Expiry>;

  constructor(
    private readonly ports: Pick<NodePorts, 'clock' | 'logger' | 'vitals'>,
    private readonly nats: Pick<NatsProblems, 'lastSilence'>,
  ) {
    const { clock, logger } = ports;
    const throttled = (text: string, bounds: LogThrottleBounds) =>
      createLogThrottle<Expiry>(clock, (expiry, times) => logger.info(text, fieldsOf(expiry, times)), bounds);
    this.#lost = throttled('lease expired', { quiet_ms: 10_000, kinds_max: 8 });
    this.#unrenewed = throttled('lease expired after its first TTL', { quiet_ms: 10_000, kinds_max: 1 });
  }

  expired(timer: Readonly<LeaseTimer>, key: string | undefined): void {
    const why = this.#causeOf(timer);
    if (why === null) this.#unrenewed.note('', { timer, key, why: 'it was never renewed' });
    else this.#lost.note(String(timer.id), { timer, key, why });
  }

  tick(): void {
    this.#lost.tick();
    this.#unrenewed.tick();
  }

  /** Null if the lease was never renewed although it could have been. */
  #causeOf({ ttl_ms, deadline_ms, countsFrom }: Readonly<LeaseTimer>): string | null {
    const stalls = this.ports.vitals.delays.stallsSince(deadline_ms - ttl_ms, HARMFUL_SHARE * ttl_ms);
    const obstacles = [
      ...stalls.map((stall) => ({ what: 'was paused or its event loop was blocked', ...stall })),
      { what: 'had no connection to NATS', ...this.nats.lastSilence() },
    ];
    for (const { what, from_ms, to_ms } of obstacles) {
      const overlap_ms = Math.min(to_ms, deadline_ms) - Math.max(from_ms, deadline_ms - ttl_ms);
      if (overlap_ms < HARMFUL_SHARE * ttl_ms) continue;
      return `no renewal arrived, and this member ${what} for ${durationText(to_ms - from_ms)}`;
    }
    if (countsFrom === 'election') return 'no renewal has arrived since this member became the leader';
    return countsFrom === 'renewal' ? 'its holder stopped renewing it, or could not reach the cluster' : null;
  }
}

const fieldsOf = ({ timer, key, why }: Expiry, times: number) => ({
  code: 'lease-expired' as const,
  why,
  lease: hex16(timer.id),
  ttl_ms: timer.ttl_ms,
  ...(key !== undefined && { key: shownBytes(fromName(key)) }),
  ...(times > 1 && { times }),
});
