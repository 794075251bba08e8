/**
 * A worker of `sharePartitions`, during one session. It follows the keys with one watch (roster.ts), and works towards
 * its share: it claims the partitions that are free, and releases the others once their functions have returned.
 * It joins after a roll call (roll-call.ts), and lists only the partitions that it can run.
 *
 * [safety] A claim succeeds only while its partition has none. So the assignment decides who tries, but a stale or
 * wrong assignment cannot give a partition two owners.
 *
 * The worker acts on the roster alone, and not on responses. A claim whose response was lost, or that was applied late,
 * is therefore run or released like any other. It makes one write at a time, and then waits for the roster to show it.
 */
import { isError, QuorateError } from '../../../common/api/errors.js';
import { isForeign } from '../../connection/errors.js';
import { whenAborted } from '../../connection/wait.js';
import { compare, keyExists, op } from '../../txn.js';
import type { Comparison, Op } from '../../types.js';
import { decodeBytes } from '../../values/codec.js';
import { mirror, type Step } from '../../values/mirror.js';
import { WidthLimit } from '../contention.js';
import { REPEAT_PAUSE_MS } from '../locks/guard.js';
import { whyDeleted, whySessionEnded } from '../locks/lock-errors.js';
import { ownerRecord } from '../locks/lock-owner.js';
import { isStill, keyUnder } from '../locks/lock-queue.js';
import { membersAmong } from '../locks/members.js';
import type { TimedSession } from '../session.js';
import { Holding, type Job } from './holding.js';
import { RollCall } from './roll-call.js';
import {
  isObstacle,
  type Keys,
  keysOf,
  membershipOf,
  namesIn,
  type PartitionList,
  Roster,
  workerRecord,
} from './roster.js';
import { shutdownOf } from '../../hidden.js';
import { Scope } from '../../scope/scope.js';

export interface WorkerJob extends Job {
  readonly list: PartitionList;
  /** Ends the call with this error, and aborts `stop`. */
  readonly fail: (error: unknown) => void;
  /** The holdings that have not ended, of this and of earlier sessions, by partition. */
  readonly unfinished: Map<string, Holding>;
}

/** One transaction. Each of its steps is a nested transaction, which succeeds or fails by itself. */
interface Write {
  readonly guards?: readonly Comparison[];
  readonly steps: readonly Op[];
  /** Whether it puts a list that leaves out some partitions. That is longer than a count, and may be too large. */
  readonly leavesOut?: boolean;
}

/** Half of the cluster's default limit on operations. */
const BATCH_MAX = 64;

export class PartitionWorker {
  readonly #job: WorkerJob;
  readonly #timed: TimedSession;
  readonly #scope: Scope;
  readonly #keys: Keys;
  readonly #key: string;
  readonly #wholeListText: string;
  readonly #roster: Roster;
  readonly #rollCall: RollCall;
  readonly #width = new WidthLimit(BATCH_MAX);
  readonly #holdings = new Map<string, Holding>();
  #isUpdateDue = false;
  /** The next write waits until the roster has this revision. Infinity during a write. */
  #awaitedRevision = 1;
  /** False once such a list was too large. The worker then lists all, and leaves the stuck partitions unclaimed. */
  #mayLeaveOut = true;
  #hasReportedLimit = false;
  #finish = (): void => undefined;

  constructor(job: WorkerJob, timed: TimedSession, isNewcomer: boolean) {
    const id = timed.session.lease.toString(16);
    this.#job = job;
    this.#timed = timed;
    this.#scope = Scope.ofSession(timed.session);
    this.#keys = keysOf(job.name);
    this.#key = this.#keys.workers + id;
    this.#wholeListText = JSON.stringify(job.list);
    this.#roster = new Roster(this.#keys, id);
    this.#rollCall = new RollCall(timed.session, this.#roster, isNewcomer, this.#updateSoon);
  }

  /** Resolves when the session is lost, or when the worker has stopped its functions and revoked its lease. */
  async run(revokeLost: () => void): Promise<void> {
    const { session } = this.#timed;
    const { stop, unfinished } = this.#job;
    const finished = new Promise<void>((resolve) => (this.#finish = resolve));
    whenAborted(session.signal, () => {
      const reason = session.signal.reason as Error;
      for (const holding of this.#holdings.values()) holding.lose(whySessionEnded(reason), reason);
      this.#finish();
    });
    const unhook = whenAborted(stop, () => {
      for (const holding of this.#holdings.values()) holding.giveUp(stop.reason);
      this.#updateSoon();
    });
    for (const earlier of unfinished.values()) earlier.onChange(this.#updateSoon);
    // If the roster fails, the worker must stop. It would otherwise keep a share that it never claims.
    this.#follow(revokeLost).catch((error: unknown) => this.#end(error));
    await finished;
    unhook();
    // [safety] A session that ended while functions were running leaves its lease to expire.
    if (!session.signal.aborted) await shutdownOf(session.client).withinGrace(session[Symbol.asyncDispose]());
  }

  async #follow(revokeLost: () => void): Promise<void> {
    const { client, signal } = this.#timed.session;
    const source = { key: this.#keys.workers, prefix: true, secondPrefix: this.#keys.claims };
    let obstacle: string | undefined;
    for await (const all of mirror(client, { ...source, decode: decodeBytes, signal })) {
      const step = await this.#withoutData(all);
      // A new leader extends all leases, so after an outage the lost lease would hold its keys for another TTL. If it
      // were revoked before this worker can put its key, the others would claim its share and have to hand it back.
      if (this.#roster.revision === 0 && this.#job.unfinished.size === 0) revokeLost();
      this.#roster.apply(step);
      this.#rollCall.update();
      this.#updateSoon();
      if (obstacle !== undefined) continue;
      obstacle = step.changes.find((change) => isObstacle(this.#keys, change))?.key;
      if (obstacle !== undefined) this.#job.report(obstacleError(obstacle));
    }
  }

  /** A key that is no claim counts as missing. */
  async #withoutData(step: Step<Uint8Array>): Promise<Step<Uint8Array>> {
    const members = membersAmong(this.#scope, step.changes, (change) => membershipOf(this.#keys, change));
    const kept = new Set(await Array.fromAsync(members));
    const changes = step.changes.map((change) => (kept.has(change) ? change : { ...change, now: undefined }));
    return { ...step, changes };
  }

  /** The changes of one turn of the event loop share an update, and so a write. */
  readonly #updateSoon = (): void => {
    if (this.#isUpdateDue) return;
    this.#isUpdateDue = true;
    this.#scope.clock.soon(() => {
      this.#isUpdateDue = false;
      if (!this.#timed.session.signal.aborted) this.#update();
    });
  };

  #update(): void {
    const { own, revision } = this.#roster;
    const { stop, unfinished } = this.#job;
    for (const [partition, holding] of this.#holdings) {
      if (own.get(partition) !== holding.position.revision) holding.lose(whyDeleted(undefined));
      else if (this.#shouldMove(partition)) holding.giveUp();
    }
    for (const [partition, token] of own) if (!unfinished.has(partition)) this.#hold(partition, token);
    if (stop.aborted && this.#holdingsIn('running').length === 0) return this.#finish();
    if (revision < this.#awaitedRevision) return;
    const write = this.#nextWrite();
    if (write.steps.length > 0) void this.#send(write);
  }

  /** A worker whose key was deleted has no share for a moment. It keeps what it has, and puts the key again. */
  #shouldMove(partition: string): boolean {
    const roster = this.#roster;
    return roster.hasKey && !roster.share.has(partition) && !roster.isBlocked(partition);
  }

  #hold(partition: string, revision: number): void {
    const { session } = this.#timed;
    const { stop, unfinished } = this.#job;
    if (session.signal.aborted) return;
    const key = keyUnder(this.#keys.claims + partition, session);
    const holding = new Holding(this.#job, this.#timed, partition, { key, revision });
    this.#holdings.set(partition, holding);
    unfinished.set(partition, holding);
    if (stop.aborted || this.#shouldMove(partition)) holding.giveUp();
    void holding.ended.then(() => {
      this.#holdings.delete(partition);
      unfinished.delete(partition);
    });
    holding.onChange(this.#updateSoon);
    holding.start();
  }

  #holdingsIn(state: Holding['state']): readonly Holding[] {
    return [...this.#holdings.values()].filter((holding) => holding.state === state);
  }

  /** Releases never share a write with puts, which a full store rejects. */
  #nextWrite(): Write {
    const { hasKey } = this.#roster;
    const { stop, list } = this.#job;
    if (stop.aborted && hasKey) return { steps: [deletionOf(this.#key)] };
    const released = this.#holdingsIn('releasing').slice(0, this.#width.max);
    const steps = released.map(({ position }) => op.txn([isStill(position)], [op.delete(position.key)]));
    if (stop.aborted || steps.length > 0) return { steps };
    if (!this.#rollCall.isOver) return { steps: hasKey ? [] : [this.#listing([])] };
    if (!hasKey && this.#isTooEarlyToRejoin()) return { steps: [] };
    const runnable = this.#runnable();
    const leavesOut = runnable !== list;
    if (this.#roster.lists(leavesOut ? JSON.stringify(runnable) : this.#wholeListText)) return this.#claims();
    const deletions = this.#rollCall.absent.map((id) => deletionOf(this.#keys.workers + id));
    return { steps: [...deletions, this.#listing(runnable)].slice(0, this.#width.max), leavesOut };
  }

  #listing(list: PartitionList): Op {
    return op.txn([], [op.put(this.#key, workerRecord(list), { lease: this.#timed.session.lease })]);
  }

  /** Whether another worker would hand back a partition whose earlier function is still stopping here, and may hang. */
  #isTooEarlyToRejoin(): boolean {
    return [...this.#job.unfinished].some(
      ([partition, { isOverdue }]) => !this.#holdings.has(partition) && !isOverdue && !this.#roster.isFree(partition),
    );
  }

  /** Leaves out each partition whose function hangs without a claim, so that other workers run it meanwhile. */
  #runnable(): PartitionList {
    const { list, unfinished } = this.#job;
    const isStuck = (partition: string): boolean =>
      !this.#roster.own.has(partition) && unfinished.get(partition)?.isOverdue === true;
    if (!this.#mayLeaveOut || !unfinished.keys().some(isStuck)) return list;
    return namesIn(list).filter((partition) => !isStuck(partition));
  }

  #claims(): Write {
    const { session } = this.#timed;
    const roster = this.#roster;
    // [safety] A partition whose earlier function still runs here is left free.
    const free = [...roster.share].filter(
      (partition) => roster.isFree(partition) && !this.#job.unfinished.has(partition),
    );
    const steps = free.slice(0, this.#width.max).map((partition) => {
      const lock = this.#keys.claims + partition;
      const claim = op.put(keyUnder(lock, session), ownerRecord(false), { lease: session.lease });
      // The roster has seen every older key there, and none is a claim.
      const hasNoNewKey = compare.createRevision(`${lock}/`).less(roster.revision + 1);
      return op.txn([hasNoNewKey.withPrefix()], [claim]);
    });
    // A share that was computed before the latest join may be too large, and its partitions would move again.
    const hasSeenAllJoins = compare.modRevision(this.#keys.workers).less(roster.revision + 1);
    return { guards: [hasSeenAllJoins.withPrefix()], steps };
  }

  async #send({ guards = [], steps, leavesOut = false }: Write): Promise<void> {
    const seen = this.#roster.revision;
    this.#awaitedRevision = Infinity;
    try {
      const { responses, header } = await this.#width.commit(this.#scope, steps.length, guards, steps);
      const hasWritten = responses.some((response) => response.type === 'txn' && response.succeeded);
      // A comparison fails only after a change that the roster has yet to show.
      this.#awaitedRevision = hasWritten ? header.revision : seen + 1;
      this.#hasReportedLimit = false;
    } catch (error) {
      if (leavesOut && isError(error, 'RequestTooLarge')) {
        this.#mayLeaveOut = false;
      } else if (!this.#width.narrowsAfter(error, steps.length)) {
        this.#handleFailure(error);
        await this.#scope.pause(REPEAT_PAUSE_MS, 'background').catch(() => undefined);
      }
      this.#awaitedRevision = seen;
    }
    this.#updateSoon();
  }

  #handleFailure(error: unknown): void {
    // A full store must not stop the worker, because no other worker could claim its partitions either.
    const isLimit = error instanceof QuorateError && error.code === 'ResourceExhausted';
    if (!isLimit) return this.#end(error);
    if (!this.#hasReportedLimit) this.#job.report(error);
    this.#hasReportedLimit = true;
  }

  /** Ends the session if its lease is lost, and otherwise the call. */
  #end(error: unknown): void {
    const { session } = this.#timed;
    if (session.signal.aborted) return;
    // A request may notice the loss of the lease before a renewal does.
    if (isError(error, 'LeaseNotFound') || isForeign(error)) session.orphan();
    else this.#job.fail(error);
  }
}

const deletionOf = (key: string): Op => op.txn([keyExists(key)], [op.delete(key)]);

const obstacleError = (key: string): QuorateError =>
  new QuorateError(
    'FailedPrecondition',
    `quorate: the key ${JSON.stringify(key)} looks like a claim, but has no lease; ` +
      'if its worker dies, it blocks the partition until you delete it',
  );
