/**
 * Programs schedule, run, follow, cancel, retry and delete tasks under few names, with workers of one name. A task's
 * input is a unique number, which tells the tasks of one name apart.
 */
import type { Task, TaskHold, TaskScheduler } from '../../../../client/index.js';
import { QuorateError } from '../../../../common/api/errors.js';
import { must } from '../../checks/failure.js';
import type { Change, Stored } from '../key-history.js';
import { isInDoubt, Mistake, NEVER_MS, type Program } from '../program.js';
import type { Scene, Use } from '../scene.js';
import { judgeAssurance } from './holds.js';

interface Work {
  id: number;
}

/** One call of a worker's `run`. */
interface Run {
  readonly id: number;
  readonly claim: Stored;
  readonly attempt: number;
  outcome?: 'returned' | 'returned too late' | 'threw' | 'gave up';
}

const NAMES = ['a', 'b', 'c', 'd'];
/** A time limit that attempts reach. */
const SHORT_MS = 200;
const RECORDS = 'tasks/task/';
const CLAIMS = 'tasks/claim/';

const taskIn = (stored: Stored | undefined): Task<Work> | undefined =>
  stored && (JSON.parse(stored.value) as Task<Work>);

const isOpen = ({ state }: Task): boolean => state !== 'Finished' && state !== 'Failed';

const lineOf = (task: Task<Work> | undefined): string => `${task?.work.id} ${task?.state} ${task?.attempt}`;

/** By the time limit or a cancellation. The worker soon goes on without such a run. */
const isInterrupted = ({ reason }: AbortSignal): boolean => reason instanceof QuorateError;

/** A write that `isOwner()` guards is applied exactly if the attempt still has its claim. */
export async function writeAsOwner(scene: Scene, program: Program, claim: string, hold: TaskHold): Promise<void> {
  const write = async (): Promise<void> => {
    const put = scene.quorate.op.put('elsewhere', '');
    const { succeeded, header } = await program.client.kv.txn().if(hold.isOwner()).then(put).commit();
    const hasClaim = scene.keys.get(claim, header.revision)?.mod === hold.fencingToken;
    must(succeeded === hasClaim, 'a guard is true while its hold lasts', { claim, succeeded });
    scene.count(succeeded ? 'owner' : 'former owner');
  };
  await program.tolerate('guarded write', write());
}

export class Tasks implements Use {
  readonly #scene: Scene;
  /** The result of a run is its index here. */
  readonly #runs: Run[] = [];
  readonly #stored = new Set<number>();
  readonly #refused = new Set<number>();

  constructor(scene: Scene) {
    this.#scene = scene;
    scene.keys.onChange(RECORDS, (change) => this.#judgeChange(change));
  }

  start(program: Program): void {
    const tasks = this.#scene.quorate.createTaskScheduler<Work>(program.client, 'tasks');
    program.serve('work', (signal) => this.#work(program, tasks, signal));
    program.loop('tasks', 400, () => this.#tend(program, tasks, program.chance.pick(NAMES)), 'together');
    program.loop('tasks', 1_500, () => this.#follow(program, tasks, program.chance.pick(NAMES)));
  }

  owed(): object | undefined {
    const { keys } = this.#scene;
    const open = keys.below(RECORDS).filter((stored) => isOpen(taskIn(stored) as Task));
    const claims = keys.below(CLAIMS);
    return open.length + claims.length === 0 ? undefined : { open, claims };
  }

  /** Schedules the task if there is none, and deletes it if it has ended. */
  async #tend(program: Program, tasks: TaskScheduler<Work>, name: string): Promise<unknown> {
    if (program.misbehaves(0.2)) return this.#cancelOrRetry(tasks, name, program.chance.pick(['cancel', 'retry']));
    if (program.misbehaves(0.1)) return this.#list(tasks);
    const task = await tasks.task(name);
    if (task?.state === 'Failed' && program.misbehaves(0.5)) return this.#cancelOrRetry(tasks, name, 'retry');
    if (task === undefined || program.misbehaves(0.1)) return this.#schedule(program, tasks, name);
    return !isOpen(task) || program.misbehaves(0.1) ? tasks.delete(name) : undefined;
  }

  async #cancelOrRetry(tasks: TaskScheduler<Work>, name: string, call: 'cancel' | 'retry'): Promise<void> {
    const { keys, count } = this.#scene;
    const began = keys.revision;
    const taskAt = (revision: number) => taskIn(keys.get(RECORDS + name, revision));
    const appliesTo = (task?: Task): boolean =>
      task !== undefined && (call === 'cancel' ? isOpen(task) : task.state === 'Failed');
    const isResult = (task?: Task): boolean =>
      call === 'cancel' ? task?.canceled === true : task?.state === 'Scheduled';
    const isDone = await tasks[call](name);
    const at = isDone
      ? keys.firstRevision(began + 1, (revision) => appliesTo(taskAt(revision - 1)) && isResult(taskAt(revision)))
      : keys.firstRevision(began, (revision) => !appliesTo(taskAt(revision)));
    must(at !== undefined, '`cancel` and `retry` say what they have done', { call, name, isDone, began });
    if (isDone) count(call);
  }

  async #list(tasks: TaskScheduler<Work>): Promise<void> {
    const { keys } = this.#scene;
    const began = keys.revision;
    const listed = (await tasks.list()).map(lineOf).join();
    const storedAt = (revision: number) => keys.below(RECORDS, revision).sort((a, b) => a.create - b.create);
    const at = keys.firstRevision(began, (revision) => storedAt(revision).map(taskIn).map(lineOf).join() === listed);
    must(at !== undefined, 'a list of tasks is the state of one revision', { listed, began });
  }

  async #schedule(program: Program, tasks: TaskScheduler<Work>, name: string): Promise<void> {
    const { chance } = program;
    const id = this.#scene.count('scheduled');
    const options = {
      attemptsMax: chance.pick([1, 2, 3]),
      retryDelayMs: chance.pick([0, 0, 200]),
      delayMs: chance.pick([0, 0, 0, 200]),
      removeAfterMs: chance.pick([undefined, undefined, 300]),
      attemptTimeoutMs: chance.pick([undefined, NEVER_MS, SHORT_MS]),
    };
    await tasks.schedule(name, { id }, { ...options, ...program.patience() }).catch((error: unknown) => {
      if (isInDoubt(error)) throw error;
      must(!this.#stored.has(id), 'a write that was refused is not applied', { name, id });
      this.#refused.add(id);
      throw error;
    });
    must(this.#stored.has(id), 'a write that has succeeded is stored', { name, id });
  }

  async #work(program: Program, tasks: TaskScheduler<Work>, signal: AbortSignal): Promise<void> {
    const concurrency = program.chance.pick([1, 1, 3]);
    const running = new Map<AbortSignal, Task<Work>>();
    /** A signal that a lost session has aborted does not show that the time limit has passed as well. */
    const awaited = () =>
      [...running].filter(
        ([each, task]) => !isInterrupted(each) && !(each.aborted && task.attemptTimeoutMs === SHORT_MS),
      );
    const run = program.judging(async (task: Task<Work>, hold: TaskHold) => {
      running.set(hold.signal, task);
      const counted = awaited();
      must(counted.length <= concurrency, 'a worker runs no more tasks than it may', {
        program: program.name,
        concurrency,
      });
      return this.#run(program, tasks, task, hold).finally(() => running.delete(hold.signal));
    });
    const options = { name: 'worker', run, concurrency, signal, onError: () => undefined };
    if (program.chance.happens(0.3)) return tasks.work(await program.session(), options);
    await program.lasting(signal, tasks.work({ ...options, ttlMs: program.ttlMs }));
    must(awaited().length === 0, 'a worker ends after its tasks', { program: program.name });
  }

  async #run(program: Program, tasks: TaskScheduler<Work>, task: Task<Work>, hold: TaskHold): Promise<number> {
    const { keys, count } = this.#scene;
    const { signal, fencingToken } = hold;
    const { id } = task.work;
    const facts = { program: program.name, name: task.name, id, fencingToken };
    const claim = keys.get(CLAIMS + task.name, fencingToken);
    const isFirst = !this.#runs.some((other) => other.claim.key === claim?.key && other.claim.mod === fencingToken);
    must(claim?.mod === fencingToken && isFirst, 'a claim of a task has one run', facts);
    const claimed = taskIn(keys.get(RECORDS + task.name, fencingToken));
    must(claimed?.work.id === id && isOpen(claimed), 'a task runs while it is open, with its own input', facts);
    const earlier = this.#runs.filter((other) => other.id === id).length;
    must(earlier < task.attemptsMax, 'a task has no more attempts than it may', facts);
    const run: Run = { id, claim, attempt: task.attempt };
    const result = this.#runs.push(run) - 1;
    program.note(`runs ${task.name} ${id} as run ${result}`);
    count('tasks');
    if (program.misbehaves(0.2)) task.work.id = -1;
    if (task.attemptTimeoutMs === SHORT_MS && program.misbehaves(0.1)) await new Promise(() => undefined);
    if (program.misbehaves(0.1)) await this.#cancelItself(program, tasks, task.name, claim, signal);
    if (program.misbehaves(0.2)) await program.tolerate('replace', this.#replace(program, tasks, task.name));
    for (let steps = program.misbehaves(0.2) ? 12 : 1; steps > 0; steps--) {
      await program.sleep(150);
      if (!signal.aborted) judgeAssurance(this.#scene, claim);
    }
    if (program.misbehaves(0.2)) await writeAsOwner(this.#scene, program, claim.key, hold);
    if (!program.misbehaves(0.3)) {
      run.outcome = isInterrupted(signal) ? 'returned too late' : 'returned';
      return result;
    }
    run.outcome = program.chance.happens(0.3) && !isInterrupted(signal) ? 'gave up' : 'threw';
    if (run.outcome === 'threw') throw new Mistake(`run ${result} fails`);
    throw Object.assign(new this.#scene.quorate.UnrecoverableError(), { stack: '' });
  }

  /** If that ends its claim, the run waits for its signal. Unless that aborts, its worker never stops. */
  async #cancelItself(
    program: Program,
    tasks: TaskScheduler<Work>,
    name: string,
    claim: Stored,
    signal: AbortSignal,
  ): Promise<void> {
    const { keys, cluster } = this.#scene;
    await program.tolerate('cancel', tasks.cancel(name));
    const end = keys.changesBelow(claim.key).find(({ before }) => before === claim);
    if (end === undefined || taskIn(keys.get(RECORDS + name, end.revision))?.canceled !== true) return;
    // After a compaction, a worker sees only the latest record, which may be gone or another.
    const mayBeMissed = (): boolean =>
      cluster.truth.model.now.compact_revision > end.revision && keys.get(RECORDS + name)?.mod !== end.revision;
    while (!signal.aborted && !mayBeMissed()) await program.sleep(300, signal);
  }

  /** Another task of its name takes the place of the one that runs. */
  async #replace(program: Program, tasks: TaskScheduler<Work>, name: string): Promise<void> {
    await tasks.delete(name);
    await this.#schedule(program, tasks, name);
  }

  #judgeChange({ key, revision, before, after }: Change): void {
    const old = taskIn(before);
    const task = taskIn(after);
    if (task === undefined) return;
    const { id } = task.work;
    const facts = { key, revision, old, task };
    if (old === undefined) {
      const isNew = task.state === 'Scheduled' && !this.#stored.has(id) && !this.#refused.has(id);
      must(isNew, 'only `schedule` creates a task, and once', facts);
      return void this.#stored.add(id);
    }
    must(old.work.id === id, 'a task keeps its input', facts);
    const isRetry = old.state === 'Failed' && task.state === 'Scheduled';
    must(isOpen(old) || isRetry, 'one result', facts);
    must(task.attempt >= old.attempt && task.failures.length >= old.failures.length, 'a record only moves on', facts);
    const hasGivenUp = this.#runs.some(
      (run) => run.id === id && run.attempt === task.attempt && run.outcome === 'gave up',
    );
    const mayFail = task.attempt >= task.attemptsMax || task.canceled === true || hasGivenUp;
    must(task.state !== 'Failed' || mayFail, 'a task gets all its attempts', facts);
    must(task.state !== 'Scheduled' || isRetry || !hasGivenUp, 'no attempt follows an unrecoverable error', facts);
    if (task.state !== 'Finished') return;
    const run = this.#runs[task.result as number];
    const isClaimed = run?.id === id && this.#scene.keys.get(run.claim.key, revision - 1) === run.claim;
    must(isClaimed && run.outcome === 'returned', 'one result', facts);
    this.#scene.count('finished');
  }

  async #follow(program: Program, tasks: TaskScheduler<Work>, name: string): Promise<void> {
    const { keys } = this.#scene;

    let seen = keys.revision;
    let last: Task<Work> | undefined;
    for await (const task of tasks.follow(name, { signal: program.quiet })) {
      const at = keys.firstRevision(seen, (at) => lineOf(taskIn(keys.get(RECORDS + name, at))) === lineOf(task));
      must(at !== undefined, 'a follower sees the states of a task in order', { name, task, seen });
      seen = at;
      last = task;
    }
    must(program.quiet.aborted || (last !== undefined && !isOpen(last)), 'a task is followed to its end', { name });
  }
}
