/**
 * One client's calls that want the same keys take turns. They then stay in the order in which they came, and never race
 * with each other.
 */
import { QuorateError } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { setAwaitedTimeout } from '../clock.js';
import { unlessAborted } from '../connection/wait.js';
import type { Client } from '../types.js';
import { clockOf } from '../hidden.js';

interface TurnOptions {
  /** Ends the wait for the turn. */
  readonly signal?: AbortSignal | undefined;
  /** If an earlier call's turn takes longer, all calls stop waiting. */
  readonly limit_ms?: number | undefined;
  /** At this time of the client's clock, the call begins out of turn. */
  readonly latest_ms?: number | undefined;
}

const turnsOfClients = new WeakMap<Client, Map<string, Turns>>();

const isOutage = (error: unknown): boolean =>
  error instanceof QuorateError && (error.code === 'Unavailable' || error.code === 'DeadlineExceeded');

/** Runs `work` when the client's earlier calls with this name have ended. */
export async function inTurn<T>(
  client: Client,
  name: string,
  options: TurnOptions,
  work: (hasWaited: boolean) => Promise<T>,
): Promise<T> {
  const byName = turnsOfClients.getOrInsertComputed(client, () => new Map());
  const turns = byName.getOrInsertComputed(name, () => new Turns(clockOf(client)));
  try {
    return await turns.run(options, work);
  } finally {
    if (turns.isEmpty && byName.get(name) === turns) byName.delete(name);
  }
}

class Turns {
  /** The calls in order, each as the function that lets it begin. */
  readonly #calls = new Set<() => void>();
  /** When the first call's turn began. */
  #moved_ms = 0;

  constructor(private readonly clock: Clock) {}

  get isEmpty(): boolean {
    return this.#calls.size === 0;
  }

  async run<T>(options: TurnOptions, work: (hasWaited: boolean) => Promise<T>): Promise<T> {
    const mustWait = !this.isEmpty;
    const { promise: turn, resolve: begin } = Promise.withResolvers<void>();
    this.#calls.add(begin);
    try {
      if (mustWait) await this.#wait(turn, begin, options);
      else this.#moved_ms = this.clock.now_ms();
      return await work(mustWait);
    } catch (error) {
      // The others would otherwise wait for their timeouts one after another.
      if (isOutage(error)) this.#beginAll();
      throw error;
    } finally {
      this.#leave(begin);
    }
  }

  async #wait(turn: Promise<void>, begin: () => void, { signal, limit_ms, latest_ms }: TurnOptions): Promise<void> {
    const { clock } = this;
    let timer: unknown;
    const check = (): void => {
      const now_ms = clock.now_ms();
      const untilLimit_ms = (limit_ms ?? Infinity) - (now_ms - this.#moved_ms);
      const left_ms = Math.min(untilLimit_ms, (latest_ms ?? Infinity) - now_ms);
      if (untilLimit_ms <= 0) this.#beginAll();
      else if (left_ms <= 0) begin();
      else if (left_ms < Infinity) timer = setAwaitedTimeout(clock, check, Math.ceil(left_ms));
    };
    check();
    try {
      await (signal ? unlessAborted(turn, signal) : turn);
    } finally {
      if (timer !== undefined) clock.clearTimeout(timer);
    }
  }

  #beginAll(): void {
    for (const begin of this.#calls) begin();
  }

  #leave(begin: () => void): void {
    const [first] = this.#calls;
    this.#calls.delete(begin);
    if (begin !== first) return;
    this.#moved_ms = this.clock.now_ms();
    const [beginNext] = this.#calls;
    beginNext?.();
  }
}
