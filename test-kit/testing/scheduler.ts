/**
 * Drives a simulated world. Work that is due runs at once. Virtual time advances only when no work is due, and only
 * while a goal or a caller waits for it.
 */
import { MessageChannel } from 'node:worker_threads';
import { createWorld, type World } from './simulated/world.js';

/** Counts rather than durations, so that a given seed always yields to the real event loop at the same points. */
const STEPS_PER_ROUND = 1_000;
const ROUNDS_PER_TURN = 500;
/** Timers outside the world advance in steps of at most this, so that a timer set after an `await` is barely late. */
const FOLLOW_STEP_MS = 10;

/** A request to advance time until `until_ms`, or until a condition holds. */
interface Goal {
  readonly until_ms: number;
  readonly isReached: (() => boolean) | undefined;
  readonly resolve: (reached: boolean) => void;
  readonly reject: (error: unknown) => void;
}

export class Scheduler {
  readonly world: World;
  readonly goals = new Set<Goal>();
  /** Whether time must move although there is no goal. */
  needsTime = (): boolean => false;
  /** Advances timers outside the world, such as a test's mock timers, by whole milliseconds. */
  follower: ((elapsed_ms: number) => unknown) | undefined;
  /** Batches of steps so far; microtasks run between them. */
  rounds = 0;
  /** Null while there is nothing to do. */
  running: Promise<void> | null = null;
  readonly #loop = new EventLoop();
  readonly #whenIdle = new Set<() => void>();
  #isWoken = false;
  #owesTurn = false;

  /** `onFailure` receives the errors that occur while there is no goal to reject. */
  constructor(
    seed: number,
    private readonly onFailure: (error: unknown) => void,
  ) {
    this.world = createWorld(seed, () => this.wake());
  }

  wake(): void {
    this.#isWoken = true;
    this.running ??= this.#run();
  }

  /** True as soon as the condition holds; false when the time has passed and all that is due has run. */
  runFor(span_ms: number, isReached?: () => boolean): Promise<boolean> {
    return new Promise((resolve, reject) => {
      this.goals.add({ until_ms: this.world.now_ms() + span_ms, isReached, resolve, reject });
      this.turnBeforeMoving();
      this.wake();
    });
  }

  /** Runs `work` when nothing else is due, before time moves. Returns a function that cancels it. */
  whenIdle(work: () => void): () => void {
    this.#whenIdle.add(work);
    this.wake();
    return () => void this.#whenIdle.delete(work);
  }

  /** Gives the real event loop a turn before time advances: outside code may continue in a `setImmediate`. */
  turnBeforeMoving(): void {
    this.#owesTurn = true;
  }

  fail(error: unknown): void {
    if (this.goals.size === 0) this.onFailure(error);
    for (const goal of this.goals) goal.reject(error);
    this.goals.clear();
  }

  async #run(): Promise<void> {
    do {
      let isBusy = true;
      for (let left = ROUNDS_PER_TURN; isBusy && left > 0; left--) {
        await this.#loop.microtasks();
        this.rounds++;
        try {
          // Endless work must not starve the `whenIdle` callbacks.
          if (left === 1) this.#releaseIdleWork();
          const worked = this.#endReachedGoals() || this.#runDue() || this.#releaseIdleWork();
          if (!worked && this.#owesTurn) break;
          isBusy = worked || this.#endElapsedGoals() || (await this.#moveTime());
        } catch (error) {
          this.fail(error);
        }
      }
      this.#isWoken = isBusy;
      this.#owesTurn = false;
      await this.#loop.turn();
    } while (this.#isWoken);
    this.running = null;
  }

  #runDue(): boolean {
    const now_ms = this.world.now_ms();
    let steps = 0;
    while (steps < STEPS_PER_ROUND) {
      const hasRun = this.world.step(now_ms);
      if (!hasRun) break;
      steps++;
    }
    return steps > 0;
  }

  #releaseIdleWork(): boolean {
    if (this.#whenIdle.size === 0) return false;
    for (const work of this.#whenIdle) this.world.after(0, work);
    this.#whenIdle.clear();
    return true;
  }

  #endReachedGoals(): boolean {
    return this.#endGoal(true, ({ isReached }) => isReached?.() === true);
  }

  #endElapsedGoals(): boolean {
    return this.#endGoal(false, ({ until_ms }) => until_ms <= this.world.now_ms());
  }

  #endGoal(reached: boolean, isOver: (goal: Goal) => boolean): boolean {
    for (const goal of this.goals) {
      if (!isOver(goal)) continue;
      goal.resolve(reached);
      return this.goals.delete(goal);
    }
    return false;
  }

  async #moveTime(): Promise<boolean> {
    const { world, follower } = this;
    if (this.goals.size === 0 && !this.needsTime()) return false;
    const from_ms = world.now_ms();
    let to_ms = Math.min(world.next_ms(), follower === undefined ? Infinity : from_ms + FOLLOW_STEP_MS);
    for (const { until_ms } of this.goals) to_ms = Math.min(to_ms, until_ms);
    if (to_ms === Infinity) return false;
    world.moveTo(to_ms);
    const elapsed_ms = Math.floor(to_ms) - Math.floor(from_ms);
    if (follower !== undefined && elapsed_ms > 0) await follower(elapsed_ms);
    this.#runDue();
    return true;
  }
}

/**
 * Waits for the real event loop through a message channel. Mock timers replace `setImmediate`, `process.nextTick` and
 * `queueMicrotask`, possibly before this file is loaded, but they leave channels alone.
 */
class EventLoop {
  #channel: MessageChannel | null = null;
  #resume = (): void => undefined;

  /** Resolves when all microtasks have run. Sockets and timers may not have had their turn. */
  microtasks(): Promise<void> {
    this.#open().port1.postMessage(null);
    return new Promise((resolve) => (this.#resume = resolve));
  }

  /** Resolves at the end of a turn of the loop, with no handle left open. */
  turn(): Promise<void> {
    const { port1, port2 } = this.#open();
    this.#channel = null;
    const closed = [port1, port2].map((port) => new Promise((resolve) => port.once('close', resolve).close()));
    return Promise.all(closed).then(() => undefined);
  }

  #open(): MessageChannel {
    if (this.#channel === null) {
      this.#channel = new MessageChannel();
      this.#channel.port2.on('message', () => this.#resume());
    }
    return this.#channel;
  }
}
