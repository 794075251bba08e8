/** The jobs of one lane. Its clients take turns, so one that floods delays the others by only one job each time. */
import type { Origin } from '../api/origin.js';
import { Fifo } from '../base/fifo.js';
import { ClientQueue, type Shed, type Situation } from './client-queue.js';
import type { QueuedJob } from './job.js';

export class LaneQueue {
  readonly #byClient = new Map<Origin, ClientQueue>();
  readonly #turns = new Fifo<ClientQueue>();

  constructor(private readonly shed: Shed) {}

  get isEmpty(): boolean {
    return this.#turns.size === 0;
  }

  of(client: Origin): ClientQueue | undefined {
    return this.#byClient.get(client);
  }

  clients(): Iterable<ClientQueue> {
    return this.#byClient.values();
  }

  add(queued: QueuedJob): void {
    const { client } = queued.job;
    let queue = this.#byClient.get(client);
    if (queue === undefined) {
      queue = new ClientQueue(client, queued.queued_ms);
      this.#byClient.set(client, queue);
      this.#turns.push(queue);
    }
    queue.add(queued);
  }

  /** The next job of the client whose turn it is. Undefined if all of that client's jobs are shed. */
  take(situation: Situation): QueuedJob | undefined {
    const queue = this.#turns.shift();
    if (queue === undefined) return undefined;
    queue.shedOldest(situation, this.shed);
    const queued = queue.take();
    this.#keepUnlessEmpty(queue);
    return queued;
  }

  /** Sheds without waiting for the clients' turns, which do not come while the lane has no capacity. */
  shedOldest(situation: Situation): void {
    for (let left = this.#turns.size; left > 0; left--) {
      const queue = this.#turns.shift() as ClientQueue;
      queue.shedOldest(situation, this.shed);
      this.#keepUnlessEmpty(queue);
    }
  }

  #keepUnlessEmpty(queue: ClientQueue): void {
    if (queue.size > 0) this.#turns.push(queue);
    else this.#byClient.delete(queue.client);
  }
}

/** What waits in all lanes together. */
export interface Backlog {
  readonly waiting: number;
  /** The wait of the oldest job. */
  readonly delay_ms: number;
  /** The same, among the jobs whose callers have named no timeout. */
  readonly untimed_delay_ms: number;
  /** The clients that have jobs waiting, and the one that has the most. */
  readonly clients: number;
  readonly busiest: { readonly client: Origin; readonly jobs: number } | null;
}

export const NO_BACKLOG: Backlog = { waiting: 0, delay_ms: 0, untimed_delay_ms: 0, clients: 0, busiest: null };

export function backlogOf(lanes: Iterable<LaneQueue>, now_ms: number): Backlog {
  const jobsByClient = new Map<Origin, number>();
  let { waiting, delay_ms, untimed_delay_ms, busiest } = NO_BACKLOG;
  for (const lane of lanes) {
    for (const { client, size, oldest } of lane.clients()) {
      const sum = (jobsByClient.get(client) ?? 0) + size;
      jobsByClient.set(client, sum);
      if (sum > (busiest?.jobs ?? 0)) busiest = { client, jobs: sum };
      waiting += size;
      const waited_ms = now_ms - (oldest?.queued_ms ?? now_ms);
      delay_ms = Math.max(delay_ms, waited_ms);
      if (oldest?.job.timeout_ms === undefined) untimed_delay_ms = Math.max(untimed_delay_ms, waited_ms);
    }
  }
  return { waiting, delay_ms, untimed_delay_ms, clients: jobsByClient.size, busiest };
}
