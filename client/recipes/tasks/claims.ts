/**
 * Claims the oldest free tasks for a worker, with one transaction at a time.
 *
 * The worker's copy of the backlog is always a little behind, so other workers may have taken its oldest tasks. The
 * transaction therefore also names as many later tasks as they are expected to take (contention.ts). To claim several
 * tasks, it deals its candidates into as many lists, and takes the first free task of each. Other workers take the
 * oldest tasks, so this worker gets the tasks right after them.
 */
import { isTooLarge, QuorateError } from '../../../common/api/errors.js';
import { pause } from '../../connection/wait.js';
import { anchored, compare, op } from '../../txn.js';
import type { Comparison } from '../../types.js';
import { CANDIDATES_MAX, type Choice, Crowd, firstOf, takenIn, WidthLimit, WORKER } from '../contention.js';
import { textOf } from '../reads.js';
import type { Session } from '../session.js';
import type { Backlog, OpenTask } from './backlog.js';
import type { Job } from './job.js';
import { claimedBy, claimKey, encodeTask, isOpen, type Task } from './task-records.js';
import { Scope } from '../../scope/scope.js';
import { hiddenOf } from '../../hidden.js';

/** The most tasks that one transaction claims. */
const CLAIMS_MAX = 16;
/** The candidates of all lists together. The response must be short enough to be kept for a resend. */
const WIDTH_MAX = 128;

export interface Claimed {
  /** The record for this attempt. It is `Failed` if the last attempt was abandoned, and none is left. */
  readonly task: Task;
  /** The record as the backlog had it. */
  readonly source: OpenTask;
  readonly fencingToken: number;
  readonly isOwner: () => Comparison;
}

/** A candidate that this worker has got, by its index. */
interface Taken {
  readonly index: number;
  readonly revision: number;
}

export class Claimer {
  readonly #scope: Scope;
  readonly #crowd: Crowd;
  readonly #limit = new WidthLimit(WIDTH_MAX);
  /** The backlog has seen the effect of the last transaction once it has this revision. */
  #dueRevision = 0;

  constructor(
    private readonly job: Job,
    private readonly session: Session,
    private readonly backlog: Backlog,
    /** Gets a task whose claim alone is too large for a request. */
    private readonly onTooLarge: (task: OpenTask, refusal: unknown) => void,
  ) {
    this.#scope = Scope.ofSession(session);
    this.#crowd = new Crowd(session.client, WORKER);
  }

  /** Whether there is a task to try, in a backlog that has caught up with the last try. */
  get isReady(): boolean {
    return this.backlog.revision >= this.#dueRevision && this.#choose(1).length > 0;
  }

  /** Claims up to `wanted` tasks, and none if other workers are faster. `stop` ends only the hesitation. */
  async claim(wanted: number, stop: AbortSignal): Promise<Claimed[]> {
    const count = Math.min(wanted, CLAIMS_MAX);
    const seen = this.#candidates(count);
    const hesitation_ms = this.#crowd.hesitation_ms(seen.length);
    if (hesitation_ms === 0) return this.#claimAmong(seen, count);
    await pause(this.#scope.clock, hesitation_ms, stop).catch(() => undefined);
    if (stop.aborted || !seen.some((task) => this.backlog.isFree(task)) || !this.isReady) return [];
    return this.#claimAmong(this.#candidates(count), count);
  }

  #candidates(count: number): OpenTask[] {
    return this.#choose(Math.min(count + this.#crowd.size - 1, count * CANDIDATES_MAX, this.#limit.max));
  }

  #choose(count: number): OpenTask[] {
    return this.job.places.choose(this.backlog.oldestFirst(), count);
  }

  async #claimAmong(candidates: readonly OpenTask[], count: number): Promise<Claimed[]> {
    const { clock } = this.#scope;
    const seenRevision = this.backlog.revision;
    const began_ms = clock.now_ms();
    // A record is as large as its task's input, so only a sole candidate's is rewritten as `Starting`. It counts as a
    // second candidate, so that the next try after a refusal leaves it out.
    const withRecord = candidates.length === 1 && this.#limit.max > 1;
    const choices = candidates.map((candidate) => this.#choiceOf(candidate, withRecord));
    let taken: Taken[];
    try {
      taken = await this.#commit(candidates, choices, count);
    } catch (error) {
      if (this.#limit.narrowsAfter(error, withRecord ? 2 : candidates.length)) return [];
      if (!isTooLarge(error)) throw error;
      this.onTooLarge(candidates[0] as OpenTask, error);
      return [];
    }
    const last = taken.at(-1);
    if (last === undefined) this.#crowd.lost(candidates.length, clock.now_ms() - began_ms);
    else this.#crowd.won(candidates.length, last.index + 1 - taken.length);
    // A loss proves that something has changed since the candidates were seen.
    this.#dueRevision = last?.revision ?? seenRevision + 1;
    return taken.map(({ index, revision }) => {
      const source = candidates[index] as OpenTask;
      const isUnchanged = compare.modRevision(claimKey(this.job.prefix, source.value.name)).equals(revision);
      const isOwner = () => anchored(isUnchanged, hiddenOf(this.session.client).prefix);
      return { task: claimedBy(source.value, this.job.name), source, fencingToken: revision, isOwner };
    });
  }

  /** Returns the tasks that it has claimed, oldest first. */
  async #commit(candidates: readonly OpenTask[], choices: readonly Choice[], count: number): Promise<Taken[]> {
    const lists = Array.from({ length: count }, (_, list) => choices.filter((_, index) => index % count === list));
    try {
      const once = this.#scope.with({ isOnce: true });
      const { header, responses } = await this.#limit.commit(once, choices.length, [], lists.flatMap(firstOf));
      const indexes = responses.flatMap((response, list) => {
        const place = takenIn(response);
        return place === undefined ? [] : place * count + list;
      });
      return indexes.sort((a, b) => a - b).map((index) => ({ index, revision: header.revision }));
    } catch (error) {
      if (!(error instanceof QuorateError && error.maybe_applied)) throw error;
      const found = await this.#findOwn(candidates);
      return found.length > 0 ? found : this.#commit(candidates, choices, count);
    }
  }

  /** A record that is not rewritten stays as it is until the attempt marks it as `Running`. */
  #choiceOf({ key, value, modRevision }: OpenTask, withRecord: boolean): Choice {
    const claim = claimKey(this.job.prefix, value.name);
    const task = claimedBy(value, this.job.name);
    const record = withRecord && isOpen(task) ? [op.put(key, encodeTask(task))] : [];
    const isUnclaimed = compare.modRevision(claim).equals(this.backlog.claimRevisionOf(value.name));
    return {
      isFree: [isUnclaimed, compare.modRevision(key).equals(modRevision)],
      take: [...record, op.put(claim, task.worker ?? '', { lease: this.session.lease })],
    };
  }

  /** After a lost response: the candidates whose claim has this worker's lease and name. */
  async #findOwn(candidates: readonly OpenTask[]): Promise<Taken[]> {
    const { lease } = this.session;
    const reads = candidates.map(({ value }) => this.#scope.get(claimKey(this.job.prefix, value.name)));
    return (await Promise.all(reads)).flatMap(({ kvs: [claim] }, index) => {
      const isOwn = claim?.lease === lease && textOf(claim.value) === this.job.name;
      return isOwn ? { index, revision: claim.modRevision } : [];
    });
  }
}
