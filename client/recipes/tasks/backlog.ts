/** A worker's copy of the open tasks. It finds the oldest unclaimed task without looking at the others. */
import { countLeading } from '../../../common/base/binary-search.js';
import type { Decode } from '../../values/codec.js';
import type { MirrorOptions, Step } from '../../values/mirror.js';
import type { Entry } from '../../values/types.js';
import { type RecordOptions, validOnly } from '../records.js';
import { claimKey, isCanceled, isOpen, recordKey, type Task, taskDecoder } from './task-records.js';

export type OpenTask = Entry<Task>;

/** Above this many new tasks, as in the first read, the list is sorted once instead of inserting each task. */
const INSERTIONS_MAX = 64;

/** Tasks that one transaction has created are in the order of their keys. */
function newestFirst(a: OpenTask, b: OpenTask): number {
  if (a.key === b.key) return 0;
  return b.createRevision - a.createRevision || (a.key < b.key ? 1 : -1);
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
  /** The names of the tasks that have a claim key. */
  readonly #claimed = new Set<string>();
  /** The open tasks without a claim. The oldest is last, where it is cheapest to remove. */
  #free: OpenTask[] = [];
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
    return this.#free.length > 0;
  }

  /** The free tasks. */
  *oldestFirst(): Generator<OpenTask> {
    for (let at = this.#free.length - 1; at >= 0; at--) yield this.#free[at] as OpenTask;
  }

  /** Leaves the task out until its record changes. */
  skip({ value: { name } }: OpenTask): void {
    this.#withdraw(name);
    this.#open.delete(name);
  }

  isFree(task: OpenTask): boolean {
    return this.#freeTask(task.value.name) === task;
  }

  apply({ revision, changes }: Step<Task | null>): void {
    const changed = new Set<string>();
    for (const { key, now } of changes) {
      const isRecord = key.startsWith(this.#recordKeys);
      const name = key.slice((isRecord ? this.#recordKeys : this.#claimKeys).length);
      if (!changed.has(name)) this.#withdraw(name);
      changed.add(name);
      if (isRecord) this.#setRecord(name, validOnly(now, this.records) as OpenTask | undefined);
      else if (now === undefined) this.#claimed.delete(name);
      else this.#claimed.add(name);
    }
    this.#offer([...changed].flatMap((name) => this.#freeTask(name) ?? []));
    this.#revision = revision;
  }

  #setRecord(name: string, task: OpenTask | undefined): void {
    if (task !== undefined && isOpen(task.value)) this.#open.set(name, task);
    else this.#open.delete(name);
    if (task !== undefined && isCanceled(task.value)) this.running.cancel(task);
  }

  #freeTask(name: string): OpenTask | undefined {
    return this.#claimed.has(name) ? undefined : this.#open.get(name);
  }

  #withdraw(name: string): void {
    const task = this.#freeTask(name);
    if (task !== undefined) this.#free.splice(this.#placeOf(task), 1);
  }

  #offer(tasks: readonly OpenTask[]): void {
    if (tasks.length > INSERTIONS_MAX) this.#free = this.#free.concat(tasks).sort(newestFirst);
    else for (const task of tasks) this.#free.splice(this.#placeOf(task), 0, task);
  }

  /** The index in `#free` that the task has, or would have. */
  #placeOf(task: OpenTask): number {
    return countLeading(this.#free, (other) => newestFirst(other, task) < 0);
  }
}
