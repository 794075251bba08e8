/** Jobs that go through the events of writes: in order, and a slice in each turn of the event loop. */
import { limits } from '../../common/limits.js';

/** Each step yields the number of events that it has handled. */
export type Job = Generator<number, void>;

/** Slices grow by one event for so many that wait, so that the backlog cannot grow without end. */
const WAITING_PER_EVENT = 100;
/** A job of more events counts as so many: it is a mass delete, not a sign of lasting load. */
const JOB_EVENTS_MAX = 20_000;

export class Backlog {
  private readonly jobs: { readonly job: Job; readonly events: number }[] = [];
  private events = 0;

  /** `later` must call `work` in a later turn of the event loop. */
  constructor(private readonly later: () => void) {}

  get isEmpty(): boolean {
    return this.jobs.length === 0;
  }

  /** The job begins at once, unless others wait. */
  add(job: Job, writes: readonly { readonly events: readonly unknown[] }[]): void {
    const count = writes.reduce((sum, { events }) => sum + events.length, 0);
    const events = Math.min(count, JOB_EVENTS_MAX);
    this.events += events;
    this.jobs.push({ job, events });
    if (this.jobs.length === 1) this.work();
  }

  work(): void {
    let left = limits.watch_slice_events + this.events / WAITING_PER_EVENT;
    for (let [first] = this.jobs; first !== undefined; [first] = this.jobs) {
      if (left <= 0) return this.later();
      const step = first.job.next();
      if (step.done === true) {
        this.jobs.shift();
        this.events -= first.events;
      } else left -= step.value;
    }
  }
}
