/** The jobs of one lane. Its clients take turns, so one that floods delays the others by only one job each time. */
import { type Origin, originOf } from '../api/origin.js';
import { Fifo } from '../base/fifo.js';
import { limits } from '../limits.js';
import { ClientQueue, type Shed, type Situation } from './client-queue.js';
import type { QueuedJob } from './job.js';

/** The client of a message without a reply subject. It may be any, so no later job passes such a job. */
const UNKNOWN = originOf('');

export class LaneQueue {
  readonly #byClient = new Map<Origin, ClientQueue>();
  readonly #turns = new Fifo<ClientQueue>();
  /** The clients whose first job `goesFirst`. */
  readonly #firstTurns = new Fifo<ClientQueue>();
  #moved_ms: number;

  constructor(
    private readonly shed: Shed,
    now_ms: number,
  ) {
    this.#moved_ms = now_ms;
  }

  get isEmpty(): boolean {
    return this.#byClient.size === 0;
  }

  mayHaveJobsOf(client: Origin): boolean {
    return this.#byClient.has(client) || this.#byClient.has(UNKNOWN);
  }

  of(client: Origin): ClientQueue | undefined {
    return this.#byClient.get(client);
  }

  clients(): Iterable<ClientQueue> {
    return this.#byClient.values();
  }

  add(queued: QueuedJob): void {
    const { client, goesFirst = false } = queued.job;
    let queue = this.#byClient.get(client);
    if (queue === undefined) {
      queue = new ClientQueue(client, queued.queued_ms);
      this.#byClient.set(client, queue);
      (goesFirst ? this.#firstTurns : this.#turns).push(queue);
    }
    queue.add(queued);
  }

  /** The next job of the client whose turn it is. Undefined if all of that client's jobs are shed. */
  take(situation: Situation): QueuedJob | undefined {
    this.#moved_ms = situation.now_ms;
    const turns = this.#firstTurns.size > 0 ? this.#firstTurns : this.#turns;
    const queue = turns.first;
    if (queue === undefined) return undefined;
    queue.shedOldest(situation, this.shed);
    const unknown = this.#byClient.get(UNKNOWN);
    if (unknown !== undefined && unknown !== queue && unknown.hasJobBefore(queue)) {
      unknown.shedOldest(situation, this.shed);
      return unknown.take();
    }
    turns.shift();
    const queued = queue.take();
    this.#keepUnlessEmpty(queue, this.#turns);
    return queued;
  }

  /** Sheds without waiting for the clients' turns, which do not come while the lane has no capacity. */
  shedOldest(situation: Situation): void {
    const inLane = { ...situation, isStuck: situation.now_ms - this.#moved_ms >= limits.request_timeout_ms };
    for (const turns of [this.#firstTurns, this.#turns]) {
      for (let left = turns.size; left > 0; left--) {
        const queue = turns.shift() as ClientQueue;
        queue.shedOldest(inLane, this.shed);
        this.#keepUnlessEmpty(queue, turns);
      }
    }
  }

  #keepUnlessEmpty(queue: ClientQueue, turns: Fifo<ClientQueue>): void {
    if (queue.size > 0) turns.push(queue);
    else this.#byClient.delete(queue.client);
  }
}

/** What waits in all lanes together. */
export interface Backlog {
  readonly waiting: number;
  /** The wait of the oldest job. */
  readonly delay_ms: number;
  /** The same, among the jobs whose callers have named no timeout. A burst that is being worked off does not count. */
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
    for (const queue of lane.clients()) {
      const { client, size, oldest } = queue;
      const sum = (jobsByClient.get(client) ?? 0) + size;
      jobsByClient.set(client, sum);
      if (sum > (busiest?.jobs ?? 0)) busiest = { client, jobs: sum };
      waiting += size;
      const waited_ms = now_ms - (oldest?.queued_ms ?? now_ms);
      delay_ms = Math.max(delay_ms, waited_ms);
      const isUntimed = oldest?.job.timeout_ms === undefined && !queue.isEndOfBurst(now_ms);
      if (isUntimed) untimed_delay_ms = Math.max(untimed_delay_ms, waited_ms);
    }
  }
  return { waiting, delay_ms, untimed_delay_ms, clients: jobsByClient.size, busiest };
}
