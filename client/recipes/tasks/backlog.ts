/** A worker's copy of the open tasks. It finds the oldest free task, and the next that is due, without a search. */
import { countLeading } from '../../../common/base/binary-search.js';
import { type Decode, isInvalid } from '../../values/codec.js';
import type { MirrorOptions, Step } from '../../values/mirror.js';
import type { Entry } from '../../values/types.js';
import { batchSizes } from '../../scope/batch-sizes.js';
import { type RecordOptions, validOnly } from '../records.js';
import {
  claimKey,
  isCanceled,
  isDelayClaim,
  isOpen,
  recordKey,
  startOf,
  type Task,
  taskDecoder,
} from './task-records.js';

export type OpenTask = Entry<Task>;

/** Tasks that one transaction has created are in the order of their keys. */
function newestFirst(a: OpenTask, b: OpenTask): number {
  if (a.key === b.key) return 0;
  return b.createRevision - a.createRevision || (a.key < b.key ? 1 : -1);
}

const latestFirst = (a: OpenTask, b: OpenTask): number => startOf(b.value) - startOf(a.value) || newestFirst(a, b);

/** Tasks in an order. The next is last, where it is cheapest to remove. */
class SortedTasks {
  #tasks: OpenTask[] = [];

  constructor(private readonly order: (a: OpenTask, b: OpenTask) => number) {}

  get next(): OpenTask | undefined {
    return this.#tasks.at(-1);
  }

  *nextFirst(): Generator<OpenTask> {
    for (let at = this.#tasks.length - 1; at >= 0; at--) yield this.#tasks[at] as OpenTask;
  }

  has(task: OpenTask): boolean {
    return this.#tasks[this.#placeOf(task)] === task;
  }

  add(tasks: readonly OpenTask[]): void {
    if (tasks.length > batchSizes.backlog_insertions) this.#tasks = this.#tasks.concat(tasks).sort(this.order);
    else for (const task of tasks) this.#tasks.splice(this.#placeOf(task), 0, task);
  }

  delete(task: OpenTask): void {
    if (this.has(task)) this.#tasks.splice(this.#placeOf(task), 1);
  }

  /** Removes the next tasks that match, and returns them. */
  takeWhile(matches: (task: OpenTask) => boolean): OpenTask[] {
    return this.#tasks.splice(countLeading(this.#tasks, (task) => !matches(task)));
  }

  /** The index that the task has, or would have. */
  #placeOf(task: OpenTask): number {
    return countLeading(this.#tasks, (other) => this.order(other, task) < 0);
  }
}

/** The tasks that the worker is running. */
interface Running {
  runs(name: string): boolean;
  cancel(task: OpenTask): void;
}

export class Backlog {
  readonly #recordKeys: string;
  readonly #claimKeys: string;
  readonly #decodeTask: Decode<Task>;
  /** By name. */
  readonly #open = new Map<string, OpenTask>();
  /** By the name of their task. */
  readonly #claims = new Map<string, Entry<unknown>>();
  /** The open tasks that no worker has claimed: those that may start, and those that wait for their time. */
  readonly #free = new SortedTasks(newestFirst);
  readonly #waiting = new SortedTasks(latestFirst);
  #revision = 0;

  constructor(
    prefix: string,
    private readonly records: RecordOptions,
    private readonly running: Running,
  ) {
    this.#recordKeys = recordKey(prefix, '');
    this.#claimKeys = claimKey(prefix, '');
    this.#decodeTask = taskDecoder(prefix);
  }

  /** What to mirror for `apply`. A claim's value is null. */
  get source(): MirrorOptions<Task | null> {
    return {
      key: this.#claimKeys,
      prefix: true,
      secondPrefix: this.#recordKeys,
      decode: (bytes, key) => (key.startsWith(this.#recordKeys) ? this.#decodeTask(bytes, key) : { value: null }),
      keeps: (task) => task === null || isOpen(task) || (isCanceled(task) && this.running.runs(task.name)),
    };
  }

  get revision(): number {
    return this.#revision;
  }

  get hasFree(): boolean {
    return this.#free.next !== undefined;
  }

  /** When the next waiting task is due. */
  get nextDue_ms(): number {
    const { next } = this.#waiting;
    return next === undefined ? Infinity : startOf(next.value);
  }

  /** The free tasks. */
  oldestFirst(): Iterable<OpenTask> {
    return this.#free.nextFirst();
  }

  /** Frees the tasks that are due. */
  reach(now_ms: number): void {
    this.#free.add(this.#waiting.takeWhile(({ value }) => startOf(value) <= now_ms));
  }

  /** The mod revision of the task's claim; 0 if it has none. */
  claimRevisionOf(name: string): number {
    return this.#claims.get(name)?.modRevision ?? 0;
  }

  /** Leaves the task out until its record changes. */
  skip({ value: { name } }: OpenTask): void {
    this.#withdraw(name);
    this.#open.delete(name);
  }

  isFree(task: OpenTask): boolean {
    return this.#free.has(task);
  }

  apply({ revision, changes }: Step<Task | null>): void {
    const changed = new Set<string>();
    for (const { key, now } of changes) {
      const isRecord = key.startsWith(this.#recordKeys);
      const name = key.slice((isRecord ? this.#recordKeys : this.#claimKeys).length);
      if (!changed.has(name)) this.#withdraw(name);
      changed.add(name);
      if (isRecord) this.#setRecord(name, validOnly(now, this.records) as OpenTask | undefined);
      else if (now === undefined || isInvalid(now)) this.#claims.delete(name);
      else this.#claims.set(name, now);
    }
    const unclaimed = [...changed].flatMap((name) => this.#unclaimed(name) ?? []);
    this.#free.add(unclaimed.filter(({ value }) => startOf(value) <= 0));
    this.#waiting.add(unclaimed.filter(({ value }) => startOf(value) > 0));
    this.#revision = revision;
  }

  #setRecord(name: string, task: OpenTask | undefined): void {
    if (task !== undefined && isOpen(task.value)) this.#open.set(name, task);
    else this.#open.delete(name);
    if (task !== undefined && isCanceled(task.value)) this.running.cancel(task);
  }

  #unclaimed(name: string): OpenTask | undefined {
    const task = this.#open.get(name);
    const claim = this.#claims.get(name);
    return task === undefined || claim === undefined || isDelayClaim(claim, task) ? task : undefined;
  }

  #withdraw(name: string): void {
    const task = this.#open.get(name);
    if (task === undefined) return;
    this.#free.delete(task);
    this.#waiting.delete(task);
  }
}
