/**
 * A worker runs tasks until its session ends. Three loops share its backlog (backlog.ts). One keeps it current, also
 * while tasks run, and one frees the delayed tasks when they are due. The third claims the oldest tasks whenever the
 * worker has a free place (places.ts, claims.ts), and starts an attempt for each (attempt.ts).
 */
import { isTooLarge, QuorateError } from '../../../common/api/errors.js';
import { onAbort, POLL_MS } from '../../connection/wait.js';
import { mirror } from '../../values/mirror.js';
import { Alarm } from '../alarm.js';
import type { Session } from '../session.js';
import { Attempt } from './attempt.js';
import { Backlog, type OpenTask } from './backlog.js';
import { type Claimed, Claimer } from './claims.js';
import type { Job } from './job.js';
import { TOO_LARGE } from './refusals.js';
import { clockOf, shutdownOf } from '../../hidden.js';
import { Scope } from '../../scope/scope.js';

export class Worker {
  readonly #backlog: Backlog;
  readonly #claimer: Claimer;
  readonly #alarm: Alarm;
  readonly #attempts = new Set<Promise<void>>();
  /** Aborts with the first error. The worker throws that error when its other tasks have finished. */
  readonly #failed = new AbortController();
  /** Aborts when the worker is to claim no more tasks. */
  readonly #stop: AbortSignal;
  /** Aborts when the client closes. */
  readonly #closing: AbortSignal;
  /** Resumes the loop that claims. */
  #wake = (): void => undefined;

  constructor(
    private readonly job: Job,
    private readonly session: Session,
  ) {
    this.#stop = AbortSignal.any([session.signal, this.#failed.signal, job.stop]);
    this.#closing = shutdownOf(session.client).signal;
    this.#backlog = new Backlog(job.prefix, job.records, job.places);
    this.#alarm = new Alarm(Scope.until(session.client, this.#stop));
    this.#claimer = new Claimer(job, session, this.#backlog, (task, refusal) => this.#skip(task, refusal));
  }

  /** Resolves when the job was stopped or the session has ended. */
  async run(): Promise<void> {
    const { places } = this.job;
    const unhookStop = onAbort(this.#stop, () => this.#wake());
    const unhookSession = onAbort(this.session.signal, () => places.noteLostSession());
    places.onFreed(() => this.#wake());
    const done = new AbortController();
    // The last tasks can still be canceled, so the backlog is followed until they have ended.
    const following = this.#follow(done.signal).catch((error: unknown) => {
      const isExpected = this.session.signal.aborted || (this.#stop.aborted && this.#closing.aborted);
      if (!isExpected) this.#failed.abort(error);
    });
    this.#freeDueTasks().catch((error: unknown) => {
      if (!this.#stop.aborted && !this.#closing.aborted) this.#failed.abort(error);
    });
    await this.#claimTasks().catch((error: unknown) => this.#failed.abort(error));
    await Promise.all(this.#attempts);
    done.abort();
    await following;
    unhookStop();
    unhookSession();
    this.#failed.signal.throwIfAborted();
  }

  async #follow(signal: AbortSignal): Promise<void> {
    for await (const step of mirror(this.session.client, { ...this.#backlog.source, signal })) {
      this.#backlog.apply(step);
      this.#alarm.set(this.#backlog.nextDue_ms);
      this.#wake();
    }
  }

  async #freeDueTasks(): Promise<never> {
    for (;;) {
      this.#backlog.reach(await this.#alarm.ring());
      this.#alarm.set(this.#backlog.nextDue_ms);
      this.#wake();
    }
  }

  async #claimTasks(): Promise<void> {
    const { places, space } = this.job;
    while (!this.#stop.aborted) {
      if (places.free === 0 || !this.#claimer.isReady || this.#closing.aborted) {
        await this.#nextChange();
        continue;
      }
      try {
        for (const claimed of await this.#claimer.claim(places.free, this.#stop)) this.#start(claimed);
      } catch (error) {
        if (!this.session.signal.aborted) await space.waitAfter(error, this.#stop);
      }
    }
  }

  async #nextChange(): Promise<void> {
    const clock = clockOf(this.session.client);
    // Tasks that are kept apart may start after a time, without any change.
    const isHeldBack = this.job.places.free > 0 && this.#backlog.hasFree;
    const timer = isHeldBack ? clock.setTimeout(() => this.#wake(), POLL_MS) : null;
    await new Promise<void>((resolve) => (this.#wake = resolve));
    if (timer !== null) clock.clearTimeout(timer);
  }

  #start(claimed: Claimed): void {
    const attempt = new Attempt(this.job, this.session, this.#stop, claimed);
    const performed = attempt.perform().catch((error: unknown) => {
      if (isTooLarge(error)) this.#skip(claimed.source, error);
      else this.#failed.abort(error);
    });
    this.#attempts.add(performed);
    const stopped = performed.then(() => {
      this.#attempts.delete(performed);
      return attempt.stopped();
    });
    this.job.places.take(claimed.source, stopped, () => attempt.cancel());
  }

  /** For a task that cannot even be marked as failed, as after the limit on requests was lowered. */
  #skip(task: OpenTask, cause: unknown): void {
    this.#backlog.skip(task);
    const text = `quorate: ${TOO_LARGE}, so this worker skips it; delete it, or raise --max-request-bytes`;
    this.job.report(new QuorateError('InvalidArgument', text, false, { cause }), task.value);
  }
}
