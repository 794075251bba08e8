/**
 * Programs schedule tasks for later and cancel them, also together with a write to their ledger. Each task has a name
 * of its own, and carries its true time in its input. So nothing here has to be forgotten at a restore.
 */
import type { ScheduleOptions, Stm, Task, TaskHold, TaskScheduler } from '../../../../client/index.js';
import { must } from '../../checks/failure.js';
import type { Change, Stored } from '../key-history.js';
import { Mistake, type Program } from '../program.js';
import { type Scene, trueTime, type Use } from '../scene.js';
import { writeAsOwner } from './tasks.js';

interface Work {
  readonly due_ms: number;
  /** It is scheduled and canceled only together with its key in the ledger. */
  readonly isJoined: boolean;
}

const RECORDS = 'delayed/task/';
const CLAIMS = 'delayed/claim/';
const LEDGER = 'ledger/';
const RETRY_DELAY_MS = 300;
/** From the end of the faults until the workers have new sessions, and the old claims have expired. */
const RECOVERY_MS = 6_000;
/** A task that waits this long is due after the recovery, so it shows if a fault has made it late. */
const LONG_MS = 11_000;
const LATE_MS_MAX = 500;

const taskIn = (stored: Stored | undefined): Task<Work> | undefined =>
  stored && (JSON.parse(stored.value) as Task<Work>);

export class Delays implements Use {
  readonly #scene: Scene;

  constructor(scene: Scene) {
    this.#scene = scene;
    scene.keys.onChange(RECORDS, (change) => this.#judgeRecord(change));
    scene.keys.onChange(LEDGER, ({ key, revision }) => {
      const record = scene.keys.get(key.replace(LEDGER, RECORDS));
      must(record?.mod === revision, 'a task and the writes of its transaction are all or nothing', { key, revision });
    });
  }

  start(program: Program): void {
    const tasks = this.#scene.quorate.createTaskScheduler<Work>(program.client, 'delayed');
    const run = program.judging((task: Task<Work>, hold: TaskHold) => this.#run(program, task, hold));
    const options = { name: program.name, run, concurrency: 10, ttlMs: program.ttlMs, onError: () => undefined };
    program.serve('delayed work', (signal) => program.lasting(signal, tasks.work({ ...options, signal })));
    program.loop('delays', 1_200, () =>
      program.misbehaves(0.25) ? this.#cancel(program, tasks) : this.#schedule(program, tasks),
    );
  }

  /** Every task ends, and is then removed. */
  owed(): object | undefined {
    const left = this.#scene.keys.below('delayed/');
    return left.length === 0 ? undefined : { left };
  }

  async #schedule(program: Program, tasks: TaskScheduler<Work>): Promise<void> {
    const { chance } = program;
    const name = String(this.#scene.count('delays'));
    const isLong = this.#scene.isRough && program.misbehaves(0.3);
    const delayMs = isLong ? LONG_MS : chance.below(1, chance.pick([10, 300, 2_000]));
    const work = { due_ms: trueTime(this.#scene) + delayMs, isJoined: chance.happens(0.5) };
    const when = chance.pick([{ delayMs }, { at: new Date(work.due_ms) }]);
    const options: ScheduleOptions = { ...when, attemptsMax: 10, retryDelayMs: RETRY_DELAY_MS, removeAfterMs: 300 };
    if (!work.isJoined) return tasks.schedule(name, work, { ...options, ...program.patience() });
    await this.#transact(program, async (stm) => {
      stm.put(LEDGER + name, 'scheduled');
      await tasks.schedule(name, work, { ...options, stm });
    });
  }

  async #cancel(program: Program, tasks: TaskScheduler<Work>): Promise<void> {
    const task = taskIn(program.chance.pick(this.#scene.keys.below(RECORDS)));
    if (task === undefined) return;
    if (!task.work.isJoined) return void (await tasks.cancel(task.name));
    await this.#transact(program, async (stm) => {
      if (await tasks.cancel(task.name, { stm })) stm.put(LEDGER + task.name, 'canceled');
    });
  }

  #transact(program: Program, apply: (stm: Stm) => Promise<void>): Promise<unknown> {
    const dawdle = async (stm: Stm): Promise<void> => {
      await apply(stm);
      await program.sleep(program.misbehaves(0.3) ? 300 : 1);
      if (program.misbehaves(0.1)) throw new Mistake('the function fails');
    };
    return this.#scene.quorate.transact(program.client, dawdle, program.patience());
  }

  /** What it throws is the true time at which the next attempt is due. */
  async #run(program: Program, task: Task<Work>, hold: TaskHold): Promise<void> {
    const scene = this.#scene;
    const now_ms = trueTime(scene);
    const facts = { program: program.name, now_ms, task };
    const due_ms = Math.max(task.work.due_ms, ...task.failures.map(({ error }) => Number(error) || 0));
    must(now_ms >= due_ms, 'a task is never early', facts);
    const expected_ms = Math.max(task.dueAtMs ?? 0, task.scheduledAtMs ?? 0, scene.peace_ms + RECOVERY_MS);
    must(task.attempt > 1 || now_ms <= expected_ms + LATE_MS_MAX, 'a task is late only during faults', facts);
    scene.count(now_ms > scene.peace_ms + RECOVERY_MS ? 'on time' : 'delayed');
    await program.sleep(program.misbehaves(0.2) ? 1_000 : 50);
    if (program.misbehaves(0.5)) await writeAsOwner(scene, program, CLAIMS + task.name, hold);
    if (program.misbehaves(0.2)) throw new Mistake(String(trueTime(scene) + RETRY_DELAY_MS));
  }

  #judgeRecord({ key, revision, before, after }: Change): void {
    const { keys, count } = this.#scene;
    const old = taskIn(before);
    const task = taskIn(after);
    const facts = { key, revision, old, task };
    must(task !== undefined || old?.endedAtMs !== undefined, 'a task is removed only when it has ended', facts);
    if (task?.work.isJoined !== true || (old !== undefined && task.canceled !== true)) return;
    const isWhole = keys.get(LEDGER + task.name)?.mod === revision;
    must(isWhole, 'a task and the writes of its transaction are all or nothing', facts);
    count(old === undefined ? 'joined' : 'joined cancel');
  }
}
