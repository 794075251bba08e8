/**
 * Copes with a NATS set-up that passes on only one response for each request: a service export without
 * `response_type: stream`, or `allow_responses` for the nodes. NATS drops the others silently, so the client tests for
 * that when a first response has no sequel. Calls then travel one to a message, and what needs several responses fails.
 */
import { oneResponseError } from '../../common/api/one-response.js';
import { passesOneResponse } from '../../transport/wire/probe.js';
import type { Attempt } from './call.js';
import { repeatAttempt } from './receive.js';
import { type ConnectionState, fail } from './state.js';

const SEQUEL_MS = 250;
/** The pause after a test that has found nothing. */
const PAUSE_MS = 10_000;
/** A wrong belief costs only speed, and each new test delays some calls. */
const BELIEVED_MS = 600_000;

/** Returns a check to run periodically while calls are open. */
export function oneResponseCheck(state: ConnectionState): (now_ms: number) => void {
  let next_ms = -Infinity;
  const test = async (subject: string): Promise<void> => {
    next_ms = Infinity;
    const isLimited = await passesOneResponse(state.link, subject);
    next_ms = state.clock.now_ms() + (isLimited ? 0 : PAUSE_MS);
    if (!isLimited) return;
    state.oneResponseUntil.calls_ms = state.clock.now_ms() + BELIEVED_MS;
    for (const attempt of state.attempts.values())
      if (attempt.subject === subject && lacksSequel(attempt)) giveUp(state, attempt);
  };
  return (now_ms) => {
    if (now_ms < next_ms) return;
    for (const attempt of state.attempts.values()) {
      if (now_ms - attempt.sent_ms < SEQUEL_MS || !lacksSequel(attempt)) continue;
      void test(attempt.subject);
      return;
    }
  };
}

const lacksSequel = (attempt: Attempt): boolean =>
  attempt.responses === 1 && !attempt.isTested && attempt.calls.some((call) => call.attempt === attempt);

function giveUp(state: ConnectionState, attempt: Attempt): void {
  attempt.isTested = true;
  if (!attempt.requestsOneResponse) return repeatAttempt(state, attempt);
  const [call] = attempt.calls;
  if (call === undefined || !attempt.isAnsweredInPieces) return;
  const error = oneResponseError('a response above the maximum message size');
  call.lastError = error;
  // [safety] A write has been applied. Its next attempt gets the short response that the cluster has kept.
  if (call.write) repeatAttempt(state, attempt);
  else fail(state, call, error);
}
