/**
 * A worker's places, one for each task that it runs at a time, and the choice of tasks for the free places.
 *
 * A task whose worker has died is a *suspect*: it may have crashed that worker, or only have run beside the task that
 * did. Suspects that were retried together would die together, until all had failed for good. Most workers die for
 * other reasons, so suspects with attempts to spare keep their turn, and only start in quick succession. A suspect's
 * last attempt runs by itself. Each of these waits has a limit, because a task may hang. After a task's first death,
 * which is rarely its fault, the limit is lower.
 */
import type { Clock } from '../../../common/base/clock.js';
import type { OpenTask } from './backlog.js';
import { hasLostWorkerBefore, isSuspect } from './task-records.js';

type Kind = 'ordinary' | 'suspect' | 'lastChance';

const BRIEF_MS = 5_000;
const LONG_MS = 300_000;

/** For how long a running task of one kind keeps a task of another kind from starting. */
const APART_MS: Readonly<Record<Kind, Readonly<Record<Kind, number>>>> = {
  ordinary: { ordinary: 0, suspect: 0, lastChance: BRIEF_MS },
  suspect: { ordinary: 0, suspect: 0, lastChance: LONG_MS },
  lastChance: { ordinary: BRIEF_MS, suspect: LONG_MS, lastChance: LONG_MS },
};

interface Place {
  readonly name: string;
  readonly kind: Kind;
  readonly taken_ms: number;
  /** After this long, the task keeps no other from starting. */
  readonly apart_ms_max: number;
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
  /** The suspect that has just started. Nothing else starts during its head start. */
  #ahead: { readonly place: Place; readonly timer: unknown } | undefined;
  #onFreed = (): void => undefined;

  constructor(
    private readonly clock: Clock,
    private readonly concurrency: number,
  ) {}

  get free(): number {
    return this.concurrency - this.#taken.size;
  }

  /** Also called when a head start ends. Replaces the earlier callback. */
  onFreed(callback: () => void): void {
    this.#onFreed = callback;
  }

  /** Up to `count` of the tasks, of which any may start now. A suspect comes alone. */
  choose(oldestFirst: Iterable<OpenTask>, count: number): OpenTask[] {
    if (this.#ahead !== undefined) return [];
    const found: Record<Kind, OpenTask[]> = { ordinary: [], suspect: [], lastChance: [] };
    for (const task of oldestFirst) {
      if (this.#taken.has(idOf(task))) continue;
      const kind = this.#kindOf(task);
      // A suspect overtakes no older task that is ordinary.
      if (kind !== 'ordinary' && found.ordinary.length > 0) break;
      found[kind].push(task);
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
      if (this.#ahead?.place === place) this.#endHeadStart();
      this.#onFreed();
    });
    const kind = this.#kindOf(task);
    // After a single death, the waits of all places add up to `LONG_MS`.
    const isFirstDeath = kind === 'lastChance' && !hasLostWorkerBefore(task.value);
    const apart_ms_max = isFirstDeath ? LONG_MS / this.concurrency : LONG_MS;
    const place = { name: task.value.name, kind, taken_ms: this.clock.now_ms(), apart_ms_max, cancel, freed };
    this.#taken.set(id, place);
    if (place.kind !== 'ordinary') this.#ofSuspects.add(place);
    if (place.kind === 'suspect') this.#giveHeadStart(place);
  }

  runs(name: string): boolean {
    return this.#taken.values().some((place) => place.name === name);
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
    const isLast = task.value.attempt + 1 === task.value.attemptsMax;
    if (!this.#survived.has(idOf(task))) return isLast ? 'lastChance' : 'suspect';
    // One lost session is taken for an outage. If it happens again, a task may be blocking the event loop.
    return isLast && hasLostWorkerBefore(task.value) ? 'lastChance' : 'ordinary';
  }

  /** The head starts of all places add up to `BRIEF_MS`. */
  #giveHeadStart(place: Place): void {
    const timer = this.clock.setTimeout(() => this.#endHeadStart(), BRIEF_MS / this.concurrency);
    this.#ahead = { place, timer };
  }

  #endHeadStart(): void {
    this.clock.clearTimeout(this.#ahead?.timer);
    this.#ahead = undefined;
    this.#onFreed();
  }

  #mayJoin(kind: Kind, places: Iterable<Place>): boolean {
    const apart_ms = (place: Place): number => Math.min(APART_MS[place.kind][kind], place.apart_ms_max);
    return [...places].every((place) => this.clock.now_ms() - place.taken_ms >= apart_ms(place));
  }
}
