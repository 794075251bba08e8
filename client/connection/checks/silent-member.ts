/**
 * Resends a request that NATS may have given to a silent member. NATS draws a member for each request that names none,
 * and a frozen member keeps its share for minutes. The client cannot name another: its NATS login may lack the members'
 * subjects, and it learns their names only after its own login.
 *
 * So the client sends several probes to the subject of a late request. If only some get a response, the request is
 * resent for another draw. If all or none do, the members are slow or stalled, and a copy would only add to their work.
 */
import { declarationOf } from '../../../common/operations/registry.js';
import { probeService } from '../../../transport/wire/probe.js';
import type { Attempt } from '../attempt.js';
import { resendAttempt } from '../resend.js';
import type { ConnectionState } from '../state.js';

/** Most logins take less, including the comparison of the password. */
const LATE_MS = 100;
/**
 * In 98 % of cases, one of them goes to a given member of three. With the request they are a prime number, so that a
 * test cluster, which takes its members in turn, does not draw the same member again.
 */
const PROBES = 10;
/** A member counts as silent if it responds this much later than another. */
const LAG_MS = 250;

export class SilentMemberCheck {
  readonly #state: ConnectionState;
  /** The subjects that are being probed. */
  readonly #subjects = new Set<string>();

  constructor(state: ConnectionState) {
    this.#state = state;
  }

  run(now_ms: number): void {
    const { attempts, queues } = this.#state;
    for (const attempt of attempts.values()) {
      const isLate =
        now_ms - attempt.sent_ms >= Math.max(LATE_MS, queues.round_trip_timeout_ms) && mayDrawAgain(attempt);
      if (isLate && !this.#subjects.has(attempt.subject)) void this.#probe(attempt.subject, now_ms);
    }
  }

  async #probe(subject: string, sent_ms: number): Promise<void> {
    const state = this.#state;
    this.#subjects.add(subject);
    let responses = 0;
    const probes = Array.from({ length: PROBES }, async () => {
      if ((await probeService(state.link, subject)) === 'served') responses++;
    });
    await Promise.race(probes);
    await new Promise<void>((resolve) => state.lifecycle.setTimer(resolve, LAG_MS));
    this.#subjects.delete(subject);
    if (responses === 0 || responses === PROBES) return;
    for (const attempt of state.attempts.values()) {
      const isSuspect = attempt.subject === subject && attempt.sent_ms < sent_ms;
      if (isSuspect && mayDrawAgain(attempt)) resendAttempt(state, attempt);
    }
  }
}

/** Serializable reads in batches are left to late-responses.ts, which probes their subject anyway. */
function mayDrawAgain(attempt: Attempt): boolean {
  const { destination } = attempt.queue;
  if (destination.type !== 'single' || destination.member !== undefined) return false;
  if (attempt.hasResponse || !attempt.hasOpenCalls) return false;
  // A long poll is late on purpose, and copies of a defragmentation would occupy all members at once.
  if (destination.op === 'watch.follow' || destination.op === 'maintenance.defragment') return false;
  return declarationOf(destination.op).servedBy === 'member';
}
