/**
 * A queue of jobs that process the events of writes, for the watch hub and the event feed. Jobs run in order. Each turn
 * of the event loop does only a *slice* of the work, a bounded number of events, so that a large write does not block
 * it.
 */
import { limits } from '../../../common/limits.js';

/** Each step yields the number of events that it has handled. */
export type Job = Generator<number, void>;

/** A slice grows by one event for every this many waiting events, which keeps the backlog bounded. */
const WAITING_PER_EVENT = 100;
/** A job counts as at most this many events. A larger one is a mass delete, not a sign of sustained load. */
const JOB_EVENTS_MAX = 20_000;

export class Backlog {
  readonly #jobs: { readonly job: Job; readonly events: number }[] = [];
  /** The events of all queued jobs. */
  #events = 0;

  /** `later` must call `work` in a later turn of the event loop. */
  constructor(private readonly later: () => void) {}

  get isEmpty(): boolean {
    return this.#jobs.length === 0;
  }

  /** Starts the job immediately, unless others are queued. */
  add(job: Job, writes: readonly { readonly events: readonly unknown[] }[]): void {
    const count = writes.reduce((sum, { events }) => sum + events.length, 0);
    const events = Math.min(count, JOB_EVENTS_MAX);
    this.#events += events;
    this.#jobs.push({ job, events });
    if (this.#jobs.length === 1) this.work();
  }

  /** Runs one slice, and asks for another turn if jobs remain. */
  work(): void {
    let budget = limits.watch_slice_events + this.#events / WAITING_PER_EVENT;
    for (let first = this.#jobs[0]; first !== undefined; first = this.#jobs[0]) {
      if (budget <= 0) return this.later();
      const step = first.job.next();
      if (step.done === true) {
        this.#jobs.shift();
        this.#events -= first.events;
      } else {
        budget -= step.value;
      }
    }
  }
}
