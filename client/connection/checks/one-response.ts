/**
 * Copes with a NATS set-up that passes on only one response for each request: a service export without `response_type:
 * stream`, or `allow_responses` for the nodes. NATS drops the others silently, so the client tests for that when no
 * second response follows the first. Calls then travel one to a message, and what needs several responses fails.
 */
import { oneResponseError } from '../../../common/api/one-response.js';
import { passesOneResponse } from '../../../transport/wire/probe.js';
import type { Attempt } from '../call.js';
import { repeatAttempt } from '../resend.js';
import type { ConnectionState } from '../state.js';

/** An attempt this old with a single response causes a test. */
const SUSPECT_AFTER_MS = 250;
/** The pause after a test that has found nothing. */
const PAUSE_MS = 10_000;
/** How long a finding is kept. A wrong one costs only speed, and each new test delays some calls. */
const FINDING_KEPT_MS = 600_000;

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
      if (now_ms - attempt.sent_ms < SUSPECT_AFTER_MS || !awaitsSecondResponse(attempt)) continue;
      void this.#test(attempt.subject);
      return;
    }
  }

  async #test(subject: string): Promise<void> {
    const { link, clock, attempts, oneResponseUntil } = this.#state;
    this.#next_ms = Infinity;
    const isLimited = await passesOneResponse(link, subject);
    this.#next_ms = clock.now_ms() + (isLimited ? 0 : PAUSE_MS);
    if (!isLimited) return;
    oneResponseUntil.calls_ms = clock.now_ms() + FINDING_KEPT_MS;
    for (const attempt of attempts.values()) {
      if (attempt.subject === subject && awaitsSecondResponse(attempt)) this.#giveUp(attempt);
    }
  }

  #giveUp(attempt: Attempt): void {
    attempt.isTested = true;
    if (!attempt.requestsOneResponse) return repeatAttempt(this.#state, attempt);
    const [call] = attempt.calls;
    if (call === undefined || !attempt.hasChunkedResponse) return;
    const error = oneResponseError('a response above the maximum message size');
    call.lastError = error;
    // [safety] A write has been applied. Its next attempt gets the short response that the cluster has kept.
    if (call.write) repeatAttempt(this.#state, attempt);
    else this.#state.calls.fail(call, error);
  }
}

const awaitsSecondResponse = (attempt: Attempt): boolean =>
  attempt.responses === 1 && !attempt.isTested && attempt.calls.some((call) => call.attempt === attempt);
