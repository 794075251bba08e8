/**
 * A worker's places, one for each task that it runs at a time, and the choice of tasks for the free places.
 *
 * A task whose worker has died is a *suspect*: it may have crashed that worker, or only have run beside the task that
 * did. Suspects that were retried together would die together, until all had failed for good. So they start one by one,
 * while other tasks go on, and a suspect's last attempt runs by itself. Each of these waits has a limit, because a task
 * may hang.
 */
import type { Clock } from '../../../common/base/clock.js';
import type { OpenTask } from './backlog.js';
import { isSuspect } from './task-records.js';

type Kind = 'ordinary' | 'suspect' | 'lastChance';

const BRIEF_MS = 5_000;
const LONG_MS = 300_000;

/** For how long a running task of one kind keeps a task of another kind from starting. */
const APART_MS: Readonly<Record<Kind, Readonly<Record<Kind, number>>>> = {
  ordinary: { ordinary: 0, suspect: 0, lastChance: BRIEF_MS },
  suspect: { ordinary: 0, suspect: BRIEF_MS, lastChance: LONG_MS },
  lastChance: { ordinary: BRIEF_MS, suspect: LONG_MS, lastChance: LONG_MS },
};

interface Place {
  readonly name: string;
  readonly kind: Kind;
  readonly taken_ms: number;
  readonly cancel: () => void;
  readonly freed: Promise<void>;
}

/** A task that is deleted and scheduled again under its name is another task. */
const idOf = ({ createRevision, key }: OpenTask): string => `${createRevision} ${key}`;

/** It outlasts a session, because the tasks of a lost session may still be running. */
export class Places {
  /** By the id of their task. */
  readonly #taken = new Map<string, Place>();
  /** The places whose task is not ordinary. */
  readonly #ofSuspects = new Set<Place>();
  /** The ids of the tasks that were running when the last session was lost. They have not crashed this worker. */
  #survived = new Set<string>();
  #onFreed = (): void => undefined;

  constructor(
    private readonly clock: Clock,
    private readonly concurrency: number,
  ) {}

  get free(): number {
    return this.concurrency - this.#taken.size;
  }

  /** Replaces the earlier callback. */
  onFreed(callback: () => void): void {
    this.#onFreed = callback;
  }

  /** Up to `count` of the tasks, of which any may start now. A suspect comes first, and alone. */
  choose(oldestFirst: Iterable<OpenTask>, count: number): OpenTask[] {
    const found: Record<Kind, OpenTask[]> = { ordinary: [], suspect: [], lastChance: [] };
    for (const task of oldestFirst) {
      if (!this.#taken.has(idOf(task))) found[this.#kindOf(task)].push(task);
      if (found.ordinary.length === count) break;
    }
    if (found.suspect.length > 0 && this.#mayJoin('suspect', this.#ofSuspects)) return found.suspect.slice(0, 1);
    if (found.lastChance.length > 0 && this.#mayJoin('lastChance', this.#ofSuspects)) {
      // Nothing else starts meanwhile, or its turn would never come.
      return this.#mayJoin('lastChance', this.#taken.values()) ? found.lastChance.slice(0, 1) : [];
    }
    return this.#mayJoin('ordinary', this.#ofSuspects) ? found.ordinary : [];
  }

  /** The task has the place until `stopped` resolves. */
  take(task: OpenTask, stopped: Promise<void>, cancel: () => void): void {
    const id = idOf(task);
    const freed = stopped.then(() => {
      this.#taken.delete(id);
      this.#ofSuspects.delete(place);
      this.#onFreed();
    });
    const place = { name: task.value.name, kind: this.#kindOf(task), taken_ms: this.clock.now_ms(), cancel, freed };
    this.#taken.set(id, place);
    if (place.kind !== 'ordinary') this.#ofSuspects.add(place);
  }

  runs(name: string): boolean {
    return [...this.#taken.values()].some((place) => place.name === name);
  }

  cancel(task: OpenTask): void {
    this.#taken.get(idOf(task))?.cancel();
  }

  noteLostSession(): void {
    this.#survived = new Set(this.#taken.keys());
  }

  async allFreed(): Promise<void> {
    await Promise.all([...this.#taken.values()].map(({ freed }) => freed));
  }

  #kindOf(task: OpenTask): Kind {
    if (!isSuspect(task.value)) return 'ordinary';
    // A task that blocks the event loop loses the session without a crash.
    if (task.value.attempt + 1 === task.value.attemptsMax) return 'lastChance';
    return this.#survived.has(idOf(task)) ? 'ordinary' : 'suspect';
  }

  #mayJoin(kind: Kind, places: Iterable<Place>): boolean {
    return [...places].every((place) => this.clock.now_ms() - place.taken_ms >= APART_MS[place.kind][kind]);
  }
}
