/** One call of the program's `run`: its signal, its time limit, and its outcome. */
import { QuorateError } from '../../../common/api/errors.js';
import type { Clock } from '../../../common/base/clock.js';
import { parse, stringify } from '../../values/json.js';
import { isAbortOf } from '../locks/guard.js';
import type { Session } from '../session.js';
import { checkOnRead } from '../signals.js';
import type { Claimed } from './claims.js';
import { outcomeOfThrown } from './failures.js';
import type { Job } from './job.js';
import { unstoredResult } from './refusals.js';
import { copyOf, isDelay, type Outcome } from './task-records.js';
import { clockOf } from '../../hidden.js';
import { whenAborted } from '../../connection/wait.js';

/** How long `run` gets to return after its time limit or a cancellation. The worker then goes on without it. */
const RETURN_MS = 1_000;

export class Call {
  readonly #clock: Clock;
  readonly #aborter = new AbortController();
  /** The outcome after the time limit or a cancellation, whatever `run` does then. */
  #interruption: Outcome | undefined;
  /** Runs until the time limit, and then until the worker gives up. */
  #timer: unknown;
  /** Ends the call. It is set only while the call is under way. */
  #end: ((outcome: Outcome) => void) | undefined;

  constructor(
    private readonly job: Job,
    private readonly session: Session,
    private readonly claimed: Claimed,
  ) {
    this.#clock = clockOf(session.client);
  }

  /** Resolves when `run` has returned, or the worker has given up on it. Never rejects. */
  async run(): Promise<Outcome> {
    if (this.#interruption !== undefined) return this.#interruption;
    const { task } = this.claimed;
    const unhook = whenAborted(this.session.signal, () => this.#aborter.abort());
    const limit_ms = (isDelay(task.attemptTimeoutMs) && task.attemptTimeoutMs) || this.job.attemptTimeoutMs;
    if (limit_ms !== undefined) this.#setTimer(limit_ms, () => this.#timeOut(limit_ms));
    const outcome = await new Promise<Outcome>((resolve) => {
      this.#end = resolve;
      void this.#callProgram().then(resolve);
    });
    this.#end = undefined;
    this.#clearTimer();
    unhook();
    return this.#interruption ?? outcome;
  }

  cancel(): void {
    this.#interrupt(new QuorateError('Canceled', `quorate: the task "${this.claimed.task.name}" was canceled`));
  }

  async #callProgram(): Promise<Outcome> {
    const { task, fencingToken, isOwner } = this.claimed;
    // Reading the session's signal makes it check the clock, and abort if its lease may have expired.
    const signal = checkOnRead(this.#aborter.signal, () => this.session.signal.aborted);
    try {
      const result: unknown = await this.job.run(copyOf(task), { signal, fencingToken, isOwner });
      return this.#interruption ?? this.#outcomeOf(result);
    } catch (error) {
      // The outcome comes first, because `onError` may change the error.
      const outcome = outcomeOfThrown(error);
      if (!isAbortOf(signal, error)) this.job.report(error, task);
      return outcome;
    }
  }

  /** Copies the result, which the program may go on changing. */
  #outcomeOf(result: unknown): Outcome {
    try {
      // `Promise.all` gives a list of undefined for calls that return nothing.
      return { result: parse(stringify(result, { allowsGaps: true }) ?? 'null') };
    } catch (error) {
      // Another attempt would repeat the task's effects, and return the same kind of result.
      const outcome = { ...unstoredResult(error), isFinal: true };
      this.job.report(error, this.claimed.task);
      return outcome;
    }
  }

  #timeOut(limit_ms: number): void {
    const error = new QuorateError('DeadlineExceeded', `quorate: the attempt did not end within ${limit_ms} ms`);
    this.#interrupt(error);
    this.job.report(error, this.claimed.task);
  }

  #interrupt(reason: Error): void {
    if (this.#interruption !== undefined) return;
    const outcome = { failure: { error: reason.message } };
    this.#interruption = outcome;
    if (this.#end !== undefined) this.#setTimer(RETURN_MS, () => this.#giveUp(outcome));
    this.#aborter.abort(reason);
  }

  #giveUp(outcome: Outcome): void {
    const text = `quorate: run did not return within ${RETURN_MS} ms of the abort; the worker goes on without it`;
    this.job.report(new QuorateError('DeadlineExceeded', text), this.claimed.task);
    this.#end?.(outcome);
  }

  #setTimer(delay_ms: number, expired: () => void): void {
    this.#clearTimer();
    this.#timer = this.#clock.setTimeout(expired, delay_ms);
  }

  #clearTimer(): void {
    if (this.#timer !== undefined) this.#clock.clearTimeout(this.#timer);
  }
}
