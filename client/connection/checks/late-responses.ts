/**
 * Finds out why a response is late. A request that reached a member just before its process ended gets no "no
 * responders", but a probe that is sent a little later does, or reaches the next leader.
 */
import { LinkError } from '../../../transport/ports/link.js';
import type { Attempt } from '../call.js';
import { fetchHeader } from '../members/fetch-header.js';
import { noteTerm } from '../receive.js';
import { postponeResend, probeSubjectOf, repeatAttempt, repeatSentBefore } from '../resend.js';
import type { LocalMember } from '../server-options.js';
import type { ConnectionState } from '../state.js';

/** A response counts as late after so many of the shortest round trips, within these bounds. */
const LATE_ROUND_TRIPS = 1.5;
const LATE_MAX_MS = 500;
/** This is also the interval of the check. */
const LATE_MS = 10;
/** A node notices a dead leader itself. Its probes only have to find lost messages and a frozen NATS server. */
const LATE_AT_NODE_MS = 50;
/** The pause between two probes grows with the wait, up to this time. */
const PAUSE_MAX_MS = 100;
/** A probe without a response for this long, and for this many round trips, has the NATS server checked. */
export const PROBE_TIMEOUT_MS = 250;
const ROUND_TRIPS = 2;
/** A member responds to probes in order. One that is overtaken by a probe sent this much later was lost. */
const OVERTAKEN_MS = 50;

/** The probes on one subject. */
interface Probes {
  /** When those without a response were sent, oldest first. */
  open: readonly number[];
  /** When the last one was sent. */
  last_ms: number;
}

/** All late calls on a subject share its probes. */
export class LateResponseCheck {
  readonly #state: ConnectionState;
  readonly #probesBySubject = new Map<string, Probes>();
  /** When this last had the NATS server checked in place of a probe. */
  #suspected_ms = -Infinity;

  constructor(state: ConnectionState) {
    this.#state = state;
  }

  run(now_ms: number): void {
    const state = this.#state;
    for (const attempt of state.attempts.values()) {
      const waited_ms = now_ms - attempt.sent_ms - (state.slack_ms?.() ?? 0);
      if (!isLate(attempt, waited_ms, state.localMember)) continue;
      const subject = probeSubjectOf(state, attempt);
      if (subject === undefined) this.#suspectServer(attempt, waited_ms, now_ms);
      else if (attempt.term < state.log.term) repeatAttempt(state, attempt);
      else this.#probeIfDue(attempt, subject, waited_ms, now_ms);
    }
  }

  /** No probe can find out more about this attempt, so the NATS server is checked instead. */
  #suspectServer({ calls }: Attempt, waited_ms: number, now_ms: number): void {
    if (waited_ms < PROBE_TIMEOUT_MS || now_ms - this.#suspected_ms < PROBE_TIMEOUT_MS) return;
    if (calls.every((call) => call.settled)) return;
    this.#suspected_ms = now_ms;
    this.#state.link.suspect?.();
  }

  #probeIfDue({ queue }: Attempt, subject: string, waited_ms: number, now_ms: number): void {
    const probes = this.#probesBySubject.get(subject) ?? { open: [], last_ms: -Infinity };
    this.#probesBySubject.set(subject, probes);
    // A pause ends only at the next check, so the longest one is counted short by one interval.
    const pause_ms = Math.min(PAUSE_MAX_MS - LATE_MS, waited_ms / 4);
    if (now_ms - probes.last_ms < pause_ms) return;
    const timeout_ms = Math.max(PROBE_TIMEOUT_MS, Math.ceil(ROUND_TRIPS * queue.roundTrip.least_ms));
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
      this.#repeatEarlierTerms();
      const [oldest_ms = sent_ms] = probes.open;
      if (sent_ms - oldest_ms < OVERTAKEN_MS) return;
      // An earlier probe was lost. The calls may be lost too, as when the member has just left a frozen NATS server.
      probes.open = probes.open.filter((each) => each > sent_ms);
      repeatSentBefore(state, subject, sent_ms);
    } catch (error) {
      // A rejection, or a response that cannot be decoded, says nothing about the late calls.
      if (!(error instanceof LinkError)) return;
      if (error.reason === 'noResponders') repeatSentBefore(state, subject, sent_ms);
      if (error.reason === 'timeout') this.#handleSilence(subject);
    } finally {
      probes.open = probes.open.filter((each) => each !== sent_ms);
    }
  }

  /** The leader that got the attempts of earlier terms may be gone. */
  #repeatEarlierTerms(): void {
    const state = this.#state;
    for (const attempt of state.attempts.values()) {
      if (attempt.term < state.log.term && probeSubjectOf(state, attempt) !== undefined) repeatAttempt(state, attempt);
    }
  }

  /** While not even a probe reaches the leader, a copy of a large request would only queue up behind the first. */
  #handleSilence(subject: string): void {
    const { link, attempts, clock } = this.#state;
    link.suspect?.();
    for (const attempt of attempts.values()) {
      const isBulkToLeader = attempt.upload !== undefined && attempt.queue.destination.type === 'leader';
      if (isBulkToLeader && attempt.subject === subject && !attempt.failureNoted)
        postponeResend(attempt, clock.now_ms());
    }
  }
}

function isLate(attempt: Attempt, waited_ms: number, localMember: LocalMember | undefined): boolean {
  const { roundTrip, destination } = attempt.queue;
  const late_ms = Math.max(LATE_MS, Math.min(LATE_MAX_MS, LATE_ROUND_TRIPS * roundTrip.least_ms));
  if (waited_ms < late_ms || isHeld(attempt)) return false;
  const hasSameLeader = destination.type === 'leader' && localMember?.leaderTerm() === attempt.term;
  return !hasSameLeader || waited_ms >= LATE_AT_NODE_MS;
}

/** The member has said that it holds all open calls of the attempt back for a rate limit. */
const isHeld = (attempt: Attempt): boolean =>
  attempt.responses > 0 && attempt.calls.every((call) => call.settled || (call.attempt === attempt && call.isHeld));
