/**
 * Finds out why an answer is late. A request that reached a member just before its process ended gets no "no
 * responders", but a probe that is sent a little later does, or is answered by the next leader.
 */
import { LinkError } from '../../transport/ports/link.js';
import type { Attempt } from './call.js';
import { fetchHeader } from './members/fetch-header.js';
import { postponeResend, probeSubjectOf, repeatAttempt, repeatSentTo } from './receive.js';
import { type ConnectionState, noteTerm } from './state.js';

/** An answer counts as late after so many of the shortest round trips, within these bounds. */
const LATE_ROUND_TRIPS = 1.5;
const LATE_MAX_MS = 500;
/** This is also the interval of the check. */
const LATE_MS = 10;
/** A node notices a dead leader itself. Its probes only have to find lost messages and a frozen NATS server. */
const LATE_AT_NODE_MS = 50;
/** The pause between two probes grows with the wait, up to this time. */
const PAUSE_MAX_MS = 100;
/** A probe without an answer for this long, and for this many round trips, casts doubt on the NATS server. */
export const PROBE_TIMEOUT_MS = 250;
const ROUND_TRIPS = 2;
/** A member answers probes in order. One that is overtaken by a probe sent this much later was lost. */
const OVERTAKEN_MS = 50;

/** The probes on one subject. */
interface Probes {
  /** When those without an answer were sent, oldest first. */
  open: readonly number[];
  /** When the last one was sent. */
  last_ms: number;
}

/** Returns a check to run periodically while calls are open. All late calls on a subject share its probes. */
export function lateAnswerCheck(state: ConnectionState): (now_ms: number) => void {
  const bySubject = new Map<string, Probes>();
  let suspected_ms = -Infinity;
  return (now_ms) => {
    for (const attempt of state.attempts.values()) {
      const waited_ms = now_ms - attempt.sent_ms - (state.slack_ms?.() ?? 0);
      const { roundTrip } = attempt.queue;
      const late_ms = Math.max(LATE_MS, Math.min(LATE_MAX_MS, LATE_ROUND_TRIPS * roundTrip.least_ms));
      if (waited_ms < late_ms || isHeld(attempt)) continue;
      const leaderTerm = attempt.queue.destination.type === 'leader' ? state.own?.leaderTerm() : undefined;
      if (leaderTerm === attempt.term && waited_ms < LATE_AT_NODE_MS) continue;
      const subject = probeSubjectOf(state, attempt);
      if (subject === undefined) {
        // No probe can find out more, so the NATS server is doubted in its place.
        if (Math.min(waited_ms, now_ms - suspected_ms) < PROBE_TIMEOUT_MS || !isOpen(attempt)) continue;
        suspected_ms = now_ms;
        state.link.suspect?.();
      } else if (attempt.term < state.term) {
        repeatAttempt(state, attempt);
      } else {
        const probes = bySubject.get(subject) ?? { open: [], last_ms: -Infinity };
        bySubject.set(subject, probes);
        if (now_ms - probes.last_ms < pauseAfter(waited_ms)) continue;
        void probe(
          state,
          subject,
          probes,
          now_ms,
          Math.max(PROBE_TIMEOUT_MS, Math.ceil(ROUND_TRIPS * roundTrip.least_ms)),
        );
      }
    }
  };
}

/** The member has said that it holds all open calls of the attempt back for a rate limit. */
const isHeld = (attempt: Attempt): boolean =>
  attempt.answered && attempt.calls.every((call) => call.settled || (call.attempt === attempt && call.isHeld));

const isOpen = ({ calls }: Attempt): boolean => calls.some((call) => !call.settled);

/** The leader that got these attempts may be gone. */
function repeatOfEarlierTerms(state: ConnectionState): void {
  for (const attempt of state.attempts.values())
    if (attempt.term < state.term && probeSubjectOf(state, attempt) !== undefined) repeatAttempt(state, attempt);
}

/** A pause ends only at the next check, so the longest one is counted short by one interval. */
const pauseAfter = (waited_ms: number): number => Math.min(PAUSE_MAX_MS - LATE_MS, waited_ms / 4);

async function probe(
  state: ConnectionState,
  subject: string,
  probes: Probes,
  sent_ms: number,
  timeout_ms: number,
): Promise<void> {
  probes.last_ms = sent_ms;
  probes.open = [...probes.open, sent_ms];
  try {
    const header = await fetchHeader(state, subject, timeout_ms);
    if (header === undefined) return;
    noteTerm(state, header);
    repeatOfEarlierTerms(state);
    const [oldest_ms = sent_ms] = probes.open;
    if (sent_ms - oldest_ms < OVERTAKEN_MS) return;
    // An earlier probe was lost. The calls may be lost too, as when the member has just left a frozen NATS server.
    probes.open = probes.open.filter((each) => each > sent_ms);
    repeatSentTo(state, subject, sent_ms);
  } catch (error) {
    // A refusal, or an answer that cannot be decoded, says nothing about the late calls.
    if (!(error instanceof LinkError)) return;
    if (error.reason === 'noResponders') repeatSentTo(state, subject, sent_ms);
    if (error.reason === 'timeout') handleSilence(state, subject);
  } finally {
    probes.open = probes.open.filter((each) => each !== sent_ms);
  }
}

/** While not even a probe reaches the leader, a copy of a large request would only queue up behind the first. */
function handleSilence(state: ConnectionState, subject: string): void {
  state.link.suspect?.();
  for (const attempt of state.attempts.values()) {
    const isBulkToLeader = attempt.upload !== undefined && attempt.queue.destination.type === 'leader';
    if (isBulkToLeader && attempt.subject === subject && !attempt.failureNoted) postponeResend(state, attempt);
  }
}
