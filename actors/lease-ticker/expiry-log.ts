/** Logs expired leases, each with the likely reason why no renewal arrived. */
import { hex16 } from '../../common/base/bytes.js';
import type { Subcode } from '../../common/log-codes.js';
import { durationText } from '../../common/text/durations.js';
import { shownBytes } from '../../common/text/escaping.js';
import type { LeaseTimer } from '../../machines/lease-timers.js';
import type { AppliedEntry } from '../../store/ports.js';
import {
  createLogThrottle,
  type LogThrottle,
  type LogThrottleBounds,
  repeatFields,
} from '../shared/logging/log-throttle.js';
import type { NodePorts } from '../shared/ports.js';
import type { NatsProblems } from '../shared/services/nats-problems.js';
import { endedLocks, programAt } from './lock-log.js';

/** Clients renew at each third of the TTL, so a shorter stall or outage costs no lease. */
const HARMFUL_SHARE = 1 / 3;
/** Renewals are not logged, so a leader cannot know whether its predecessor got any. */
const INHERITED = 'no renewal has arrived since this member became the leader';

interface Expiry {
  readonly timer: Readonly<LeaseTimer>;
  /** The lock's key if the lease held a lock, or else the lease's first key. */
  readonly key?: string | undefined;
  readonly lock?: string;
  readonly why: string;
}

export class ExpiryLog {
  /** Leases that held a lock. They have their own throttle, so that other expiries do not hide them. */
  readonly #locks: LogThrottle<Expiry>;
  /** Leases whose renewals stopped or failed. A few get a line each, and the rest are counted. */
  readonly #lost: LogThrottle<Expiry>;
  /** A lease that this leader never renewed is usually meant to expire. Such leases must not hide the others. */
  readonly #unrenewed: LogThrottle<Expiry>;

  constructor(
    private readonly ports: Pick<NodePorts, 'kv' | 'clock' | 'logger' | 'vitals'>,
    private readonly nats: Pick<NatsProblems, 'lastSilence'>,
  ) {
    const { clock, logger } = ports;
    const throttled = (text: string, bounds: LogThrottleBounds, more?: { subcode: Subcode }) =>
      createLogThrottle<Expiry>(
        clock,
        (expiry, times, _, ago_ms) =>
          logger.info(text, { ...fieldsOf(expiry), ...repeatFields(times, ago_ms), ...more }),
        bounds,
      );
    this.#locks = throttled(
      'lease expired, and a lock was lost',
      { quiet_ms: 10_000, kinds_max: 32 },
      { subcode: 'lock-expired' },
    );
    this.#lost = throttled('lease expired', { quiet_ms: 10_000, kinds_max: 8 });
    this.#unrenewed = throttled(
      'lease expired after its first TTL',
      { quiet_ms: 10_000, kinds_max: 1 },
      { subcode: 'lease-unrenewed' },
    );
  }

  /** `entry` is the applied revocation of the lease. */
  expired(timer: Readonly<LeaseTimer>, entry: AppliedEntry, proposed_ms: number): void {
    const cause = this.#causeOf(timer);
    const why = cause ?? (timer.countsFrom === 'election' ? INHERITED : 'it was never renewed');
    const [held] = endedLocks(this.ports.kv, entry, proposed_ms);
    if (held !== undefined) return this.#locks.note(held.lock, { timer, why, key: held.key, lock: held.lock });
    const key = entry.events[0] && shownBytes(entry.events[0].kv.key);
    if (cause === null) this.#unrenewed.note('', { timer, key, why });
    else this.#lost.note(String(timer.id), { timer, key, why });
  }

  tick(): void {
    this.#locks.tick();
    this.#lost.tick();
    this.#unrenewed.tick();
  }

  /** Null if this leader never got a renewal, although it could have. */
  #causeOf({ ttl_ms, deadline_ms, countsFrom, denial }: Readonly<LeaseTimer>): string | null {
    if (denial !== undefined) return denial.why;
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
    return countsFrom === 'renewal' ? 'its holder stopped renewing it, or could not reach the cluster' : null;
  }
}

function holderOf({ renewer, grantee }: Readonly<LeaseTimer>): { holder: string } | undefined {
  const origin = renewer ?? grantee;
  return origin === undefined ? undefined : { holder: programAt(origin) };
}

const fieldsOf = ({ timer, key, lock, why }: Expiry) => ({
  code: 'lease-expired' as const,
  why,
  lease: hex16(timer.id),
  ttl_ms: timer.ttl_ms,
  ...(key !== undefined && { key }),
  ...(lock !== undefined && { lock }),
  ...holderOf(timer),
  ...(timer.denial?.user !== undefined && { user: timer.denial.user }),
});
