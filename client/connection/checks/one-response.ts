/**
 * Copes with a NATS set-up that passes on only one response for each request: a service export without `response_type:
 * stream`, or `allow_responses` for the nodes. NATS drops the other responses silently, so the client tests for that
 * when no second response follows the first. Each call then gets its own message, and operations that need several
 * responses fail.
 */
import { oneResponseError } from '../../../common/api/one-response.js';
import { isLimitedToOneResponse } from '../../../transport/wire/probe.js';
import type { Attempt } from '../attempt.js';
import { resendAttempt } from '../resend.js';
import type { ConnectionState } from '../state.js';

/** An attempt this old with a single response causes a test. */
const SUSPECT_AFTER_MS = 250;
/** The pause after a test that has found nothing. */
const PAUSE_MS = 10_000;

export class OneResponseCheck {
  readonly #state: ConnectionState;
  /** Infinity while a test is under way. */
  #next_ms = -Infinity;

  constructor(state: ConnectionState) {
    this.#state = state;
  }

  run(now_ms: number): void {
    if (now_ms < this.#next_ms) return;
    for (const attempt of this.#state.attempts.values()) {
      if (now_ms - attempt.sent_ms < SUSPECT_AFTER_MS || !attempt.awaitsSecondResponse) continue;
      void this.#test(attempt.subject);
      return;
    }
  }

  async #test(subject: string): Promise<void> {
    const { link, clock, attempts, callResponseLimit } = this.#state;
    this.#next_ms = Infinity;
    const isLimited = await isLimitedToOneResponse(link, subject);
    this.#next_ms = clock.now_ms() + (isLimited ? 0 : PAUSE_MS);
    if (!isLimited) return;
    callResponseLimit.noteFound(clock.now_ms());
    for (const attempt of attempts.values()) {
      if (attempt.subject === subject && attempt.awaitsSecondResponse) this.#resendOrFail(attempt);
    }
  }

  /** Handles an attempt whose second response will never arrive. */
  #resendOrFail(attempt: Attempt): void {
    attempt.noteLaterResponsesLost();
    // If it was sent before the limit was known, resend it. Each call then goes alone, and asks for a single response.
    if (!attempt.requestsOneResponse) return resendAttempt(this.#state, attempt);
    const [call] = attempt.calls;
    // Only a response in chunks can never get through. Any other open call is resent when it is overdue.
    if (call === undefined || !attempt.hasChunkedResponse) return;
    const error = oneResponseError('a response above the maximum message size');
    call.noteError(error);
    // [safety] This write was applied, so it must not fail. A resend gets the short response that the cluster has kept.
    if (call.write) resendAttempt(this.#state, attempt);
    else call.fail(error);
  }
}
