/**
 * One attempt at a task that a worker has claimed: it marks the task as running, runs it, and records the outcome. The
 * chart in task.machine.ts orders these steps.
 */
import { createActor, waitFor } from 'xstate';
import { type StoredState, taskMachine, type TaskSteps } from '../../../machines/client/task.machine.js';
import { QuorateError } from '../../../common/api/errors.js';
import { whenAborted } from '../../connection/wait.js';
import { op } from '../../txn.js';
import type { Op } from '../../types.js';
import { actorOptions, type Session } from '../session.js';
import { isNoSpace } from '../space.js';
import { Call } from './call.js';
import type { Claimed } from './claims.js';
import type { Job } from './job.js';
import { insteadOfRefused, TOO_LARGE } from './refusals.js';
import {
  afterAttempt,
  claimKey,
  delayClaim,
  isOpen,
  type Outcome,
  putRecord,
  startOf,
  type Task,
  WORKER_GONE,
} from './task-records.js';
import { Scope } from '../../scope/scope.js';

/** All its state is private, because a program's `inspect` gets the chart's input. */
export class Attempt implements TaskSteps {
  readonly #job: Job;
  readonly #session: Session;
  readonly #scope: Scope;
  /** Aborts when the worker stops. That ends a wait for space, but not the work. */
  readonly #stop: AbortSignal;
  readonly #claimed: Claimed;
  readonly #claimKey: string;
  readonly #call: Call;
  #outcome: Promise<Outcome> | undefined;
  #isCanceled = false;

  constructor(job: Job, session: Session, stop: AbortSignal, claimed: Claimed) {
    this.#job = job;
    this.#session = session;
    this.#scope = Scope.ofSession(session).with({ afterAbort: 'timeout' });
    this.#stop = stop;
    this.#claimed = claimed;
    this.#claimKey = claimKey(job.prefix, claimed.task.name);
    this.#call = new Call(job, session, claimed);
  }

  /** Resolves when the outcome is recorded or the claim is lost. Rejects if the record cannot be written. */
  async perform(): Promise<void> {
    const { signal } = this.#session;
    const options = actorOptions(`task ${this.#claimed.task.name}`, this.#job.inspect);
    const actor = createActor(taskMachine, { ...options, input: this }).start();
    const unhook = whenAborted(signal, () => {
      if (actor.getSnapshot().status === 'active') actor.send({ type: 'sessionEnded' });
    });
    const end = await waitFor(actor, (snapshot) => snapshot.status !== 'active');
    unhook();
    const { refusal } = end.context;
    if (refusal === null || signal.aborted) return;
    await this.#release();
    throw refusal;
  }

  /** Resolves when the work has stopped. After a lost session, that may be long after `perform`. */
  async stopped(): Promise<void> {
    await this.#outcome;
  }

  /** For a task whose record says that it was canceled. Its claim is gone already. */
  cancel(): void {
    this.#isCanceled = true;
    this.#call.cancel();
  }

  async confirmClaim(): Promise<boolean> {
    const { task } = this.#claimed;
    if (isOpen(task)) return true;
    const state = await this.#store({ ...task, endedAtMs: await this.#now_ms() });
    if (state !== null) this.#report(`${WORKER_GONE}, and no attempt is left`);
    return false;
  }

  markRunning(): Promise<StoredState> {
    return this.#store({ ...this.#claimed.task, state: 'Running' });
  }

  run(): Promise<void> {
    this.#outcome = this.#call.run();
    return this.stopped();
  }

  async storeOutcome(): Promise<StoredState> {
    const outcome = await this.#outcome;
    if (outcome === undefined) return null;
    return this.#store(afterAttempt(this.#claimed.task, outcome, await this.#now_ms()));
  }

  /** Reports it if the record had to give way to a failure. */
  async #store(record: Task): Promise<StoredState> {
    const stored = await this.#storeOrReplace(record);
    if (stored === null) return null;
    if (stored.state !== record.state) this.#report(stored.failures.at(-1)?.error ?? TOO_LARGE);
    return stored.state;
  }

  /** Returns the record that was stored, or null if the claim is gone. */
  async #storeOrReplace(record: Task, isReplacement = false): Promise<Task | null> {
    try {
      if (!isReplacement || isOpen(record)) return await this.#write(record, this.#claimChange(record));
      // A record that barely fits needs a request of its own.
      const stored = await this.#write(record, []);
      await this.#release();
      return stored;
    } catch (refusal) {
      this.#session.signal.throwIfAborted();
      const other = insteadOfRefused(this.#claimed.task, record, refusal, await this.#now_ms());
      if (!isNoSpace(refusal)) {
        if (other === undefined) throw refusal;
        return this.#storeOrReplace(other, true);
      }
      if (other === undefined) return this.#waitForSpace(record);
      return this.#write(other, this.#claimChange(other)).catch(() => this.#waitForSpace(record));
    }
  }

  /** A worker that stops gives the task up. */
  async #waitForSpace(record: Task): Promise<Task | null> {
    const stored = await this.#job.space.retry(this.#stop, async () => {
      // A full store refuses the write before it compares the claim, so the write cannot tell that the task is deleted.
      if (!(await this.#isStillClaimed())) return null;
      return this.#write(record, this.#claimChange(record));
    });
    if (stored !== 'stopped') return stored;
    await this.#release();
    return null;
  }

  async #isStillClaimed(): Promise<boolean> {
    const { kvs } = await this.#scope.get(this.#claimKey);
    return kvs[0]?.modRevision === this.#claimed.fencingToken;
  }

  /** After an attempt, the claim is deleted, or else it passes to nobody until the next attempt is due. */
  #claimChange(record: Task): Op[] {
    if (record.state === 'Running') return [];
    return [startOf(record) > 0 ? delayClaim(this.#job.prefix, record.name) : op.delete(this.#claimKey)];
  }

  /** [safety] Writes only if the claim is unchanged, so that a worker that was paused for too long changes nothing. */
  async #write(record: Task, more: readonly Op[]): Promise<Task | null> {
    if (this.#isCanceled) return null;
    const { prefix, onEnd } = this.#job;
    const puts = isOpen(record) || onEnd === undefined ? [putRecord(prefix, record)] : onEnd(record);
    const { succeeded } = await this.#scope.commit([this.#claimed.isOwner()], [...puts, ...more]);
    return succeeded ? record : null;
  }

  /** Deletes the claim, which would keep other workers away for as long as the session lasts. */
  async #release(): Promise<void> {
    await this.#scope.commit([this.#claimed.isOwner()], [op.delete(this.#claimKey)]).catch(() => undefined);
  }

  /** The time of an outcome, from which the delay of a further attempt counts. */
  async #now_ms(): Promise<number> {
    return (await this.#scope.time()).latest_ms;
  }

  #report(reason: string): void {
    this.#job.report(new QuorateError('Aborted', `quorate: ${reason}`), this.#claimed.task);
  }
}
