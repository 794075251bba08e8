/**
 * Finds out why a response is late, so that a lost request is resent before its attempt times out. The client sends
 * *probes*, which are cheap reads, to the subject of the late attempt. What becomes of a probe decides:
 *
 * - "No responders": the member is gone, and may have taken the request with it. Resend.
 * - A response from a later term: the leader has changed. Resend.
 * - A response, while a much older probe has none: messages were lost. Resend.
 * - Any other response: the member is only slow. Keep waiting.
 * - No response: the NATS server may be frozen, so the link is told to check it (`link.suspect`).
 */
import { LinkError } from '../../../transport/ports/link.js';
import type { Attempt } from '../attempt.js';
import { fetchHeader } from '../members/fetch-header.js';
import { noteTerm } from '../receive.js';
import { checkRoutes, probeSubjectOf, resendAttempt, resendSentBefore } from '../resend.js';
import type { LocalMember } from '../server-options.js';
import type { ConnectionState } from '../state.js';

/** A response counts as late after this many usual round trips, between LATE_MIN_MS and LATE_MAX_MS. */
const LATE_ROUND_TRIPS = 1.5;
const LATE_MAX_MS = 500;
/** The lower bound, which is also the interval of the check. */
const LATE_MIN_MS = 10;
/** A busy member reports five times a second which calls are open. Probes would only add to its load. */
const REPORT_VALID_MS = 450;
/** A deposed leader with a hung disk reports its calls too. So a rare probe still looks for a new term. */
const REPORTED_PAUSE_MS = 1_000;
/** A node notices a dead leader itself. Its probes only have to find lost messages and a frozen NATS server. */
const LATE_AT_NODE_MS = 50;
/** The pause between two probes is this share of the wait so far, up to PAUSE_MAX_MS. */
const PAUSE_SHARE = 1 / 4;
const PAUSE_MAX_MS = 100;
/** A probe times out after this long, or after PROBE_ROUND_TRIPS if those take longer. */
export const PROBE_TIMEOUT_MS = 250;
const PROBE_ROUND_TRIPS = 2;
/** A member responds to probes in order. So a probe is lost if a probe sent this much later has a response. */
const OVERTAKEN_MS = 50;

/** The probes on one subject. */
interface Probes {
  /** When the probes without a response were sent, oldest first. */
  open: readonly number[];
  /** When the last one was sent. */
  last_ms: number;
}

/** All late calls on a subject share its probes. */
export class LateResponseCheck {
  readonly #state: ConnectionState;
  readonly #probesBySubject = new Map<string, Probes>();
  /** When `#suspectServer` last told the link to check its server. */
  #suspected_ms = -Infinity;

  constructor(state: ConnectionState) {
    this.#state = state;
  }

  run(now_ms: number): void {
    const state = this.#state;
    for (const attempt of state.attempts.values()) {
      // The time that a slow network is known to add does not count.
      const waited_ms = now_ms - attempt.sent_ms - (state.slack_ms?.() ?? 0);
      if (!isLate(attempt, waited_ms, state.localMember)) continue;
      const isReported = now_ms - attempt.reported_ms < REPORT_VALID_MS;
      const subject = probeSubjectOf(state, attempt);
      if (isReported && (subject === undefined || waited_ms < REPORTED_PAUSE_MS)) continue;
      if (subject === undefined) this.#suspectServer(attempt, waited_ms, now_ms);
      else if (this.#isOfEarlierTerm(attempt)) resendAttempt(state, attempt);
      else if (!isReported || this.#isRareProbeDue(subject, now_ms))
        this.#probeIfDue(attempt, subject, waited_ms, now_ms);
    }
  }

  #isRareProbeDue(subject: string, now_ms: number): boolean {
    return now_ms - (this.#probesBySubject.get(subject)?.last_ms ?? -Infinity) >= REPORTED_PAUSE_MS;
  }

  /** Whether the client has learned of a later term since it sent the attempt. */
  #isOfEarlierTerm(attempt: Attempt): boolean {
    return attempt.term < this.#state.log.term;
  }

  /** For an attempt that has no subject to probe, such as a wait for a lock. */
  #suspectServer({ calls }: Attempt, waited_ms: number, now_ms: number): void {
    if (waited_ms < PROBE_TIMEOUT_MS || now_ms - this.#suspected_ms < PROBE_TIMEOUT_MS) return;
    if (calls.every((call) => call.settled)) return;
    this.#suspected_ms = now_ms;
    this.#state.link.suspect?.();
  }

  #probeIfDue({ queue }: Attempt, subject: string, waited_ms: number, now_ms: number): void {
    const probes = this.#probesBySubject.getOrInsertComputed(subject, () => ({ open: [], last_ms: -Infinity }));
    // The probe leaves at the first check after the pause, which may be one interval later.
    const pause_ms = Math.min(PAUSE_MAX_MS - LATE_MIN_MS, PAUSE_SHARE * waited_ms);
    // If responses are slow anyway, as under load, the pause between probes is at least their usual delay.
    const usual_ms = Math.min(LATE_MAX_MS, queue.roundTrip.mean_ms - queue.roundTrip.least_ms);
    if (now_ms - probes.last_ms < Math.max(pause_ms, usual_ms)) return;
    const timeout_ms = Math.max(PROBE_TIMEOUT_MS, Math.ceil(PROBE_ROUND_TRIPS * queue.roundTrip.least_ms));
    void this.#probe(subject, probes, now_ms, timeout_ms);
  }

  async #probe(subject: string, probes: Probes, sent_ms: number, timeout_ms: number): Promise<void> {
    const state = this.#state;
    probes.last_ms = sent_ms;
    probes.open = [...probes.open, sent_ms];
    try {
      const header = await fetchHeader(state, subject, timeout_ms);
      if (header === undefined) return;
      noteTerm(state, header.raft_term);
      this.#resendEarlierTerms();
      const [oldest_ms = sent_ms] = probes.open;
      if (sent_ms - oldest_ms < OVERTAKEN_MS) return;
      // An earlier probe was lost. The calls may be lost too, as when the member has just left a frozen NATS server.
      probes.open = probes.open.filter((each) => each > sent_ms);
      resendSentBefore(state, subject, sent_ms);
    } catch (error) {
      // A rejection, or a response that cannot be decoded, says nothing about the late calls.
      if (!(error instanceof LinkError)) return;
      if (error.reason === 'noResponders') resendSentBefore(state, subject, sent_ms);
      if (error.reason === 'timeout') this.#handleSilence(subject);
    } finally {
      probes.open = probes.open.filter((each) => each !== sent_ms);
    }
  }

  /** Resends the attempts of earlier terms, because their leader may be gone. */
  #resendEarlierTerms(): void {
    const state = this.#state;
    for (const attempt of state.attempts.values()) {
      if (this.#isOfEarlierTerm(attempt) && probeSubjectOf(state, attempt) !== undefined) resendAttempt(state, attempt);
    }
  }

  /** A probe has timed out. Large requests are not resent for now: a copy would only queue up behind the first. */
  #handleSilence(subject: string): void {
    const { link, attempts, clock } = this.#state;
    link.suspect?.();
    for (const attempt of attempts.values()) {
      const isBulkToLeader = attempt.upload !== undefined && attempt.queue.destination.type === 'leader';
      const isUnderWay = attempt.subject === subject && !attempt.hasFailed;
      if (isBulkToLeader && isUnderWay) attempt.progressed(clock.now_ms());
      // A deposed leader at a cut-off server goes on reporting its open writes, so they are never overdue.
      const isReported = (): boolean => attempt.hasOpenCalls && clock.now_ms() - attempt.reported_ms < REPORT_VALID_MS;
      if (isUnderWay && isReported())
        checkRoutes(this.#state, attempt, { since_ms: clock.now_ms(), lasts: isReported });
    }
  }
}

function isLate(attempt: Attempt, waited_ms: number, localMember: LocalMember | undefined): boolean {
  const { roundTrip, destination } = attempt.queue;
  const late_ms = Math.max(LATE_MIN_MS, Math.min(LATE_MAX_MS, LATE_ROUND_TRIPS * roundTrip.mean_ms));
  if (waited_ms < late_ms || attempt.isHeld) return false;
  const hasSameLeader = destination.type === 'leader' && localMember?.leaderTerm() === attempt.term;
  return !hasSameLeader || waited_ms >= LATE_AT_NODE_MS;
}
