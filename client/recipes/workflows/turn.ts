/**
 * One *turn* of an instance: its owner reads it with its oldest letters, applies those and the timers that are due in
 * the order of their times, and commits all of that in one transaction. If that fails for the instance's own fault, it
 * goes on one step at a time, and sets the instance aside before the step that fails.
 */
import { isError, isTooLarge, QuorateError } from '../../../common/api/errors.js';
import type { Scope } from '../../scope/scope.js';
import { compare, op } from '../../txn.js';
import type { Comparison, GetOptions, KeyValue, Op } from '../../types.js';
import { decodeEntry, isInvalid } from '../../values/codec.js';
import { parse } from '../../values/json.js';
import { batchSizes } from '../../scope/batch-sizes.js';
import { kvsOf, textOf } from '../reads.js';
import { toJson } from '../records.js';
import { shortened, textOfThrown } from '../tasks/failures.js';
import { announce } from './announce.js';
import type { Chart } from './chart.js';
import { Draft } from './draft.js';
import { changesOf, deletions, type Instance, instanceDecoder, keysOf, type Letter } from './records.js';

/** What the turns of one partition's instances share. */
export interface Ownership {
  readonly chart: Chart;
  readonly scope: Scope;
  readonly isOwner: () => Comparison;
  readonly report: (error: unknown, id: string) => void;
}

const OLDEST_FIRST: GetOptions = { prefix: true, sortTarget: 'create', sortOrder: 'ascend' };

const isTooMuch = (error: unknown): boolean =>
  isTooLarge(error) || isError(error, 'TooManyOps') || isError(error, 'AnswerTooLarge');

/** Resolves with whether the instance needs another turn. `woken_ms` is the time of a timer key that has woken it. */
export async function takeTurn(
  owner: Ownership,
  id: string,
  woken_ms?: number,
  steps = batchSizes.turn_steps,
): Promise<boolean> {
  const turn = new Turn(owner, id, woken_ms, steps);
  try {
    return await turn.take();
  } catch (error) {
    if (turn.isRequesting && !isTooMuch(error)) throw error;
    return steps > 1 ? takeTurn(owner, id, woken_ms, 1) : turn.setAside(error);
  }
}

class Turn {
  /** False while the program's code runs. */
  isRequesting = true;
  readonly #keys: ReturnType<typeof keysOf>;
  #record: KeyValue | undefined;
  #instance: Instance | undefined;
  /** What it is doing, in case that fails. */
  #step: Partial<NonNullable<Instance['setAside']>> = {};

  constructor(
    private readonly ownership: Ownership,
    private readonly id: string,
    private readonly woken_ms: number | undefined,
    private readonly steps_max: number,
  ) {
    this.#keys = keysOf(ownership.chart.name, id);
  }

  async take(): Promise<boolean> {
    const { chart, scope, report } = this.ownership;
    const keys = this.#keys;
    const limit = this.steps_max;
    // [safety] The time comes first. So the read has every event that was accepted before a timer became due.
    const now = await scope.time();
    const began_ms = scope.clock.now_ms();
    const letterReads = [op.get(keys.held, { prefix: true, limit }), op.get(keys.inbox, { ...OLDEST_FIRST, limit })];
    const { responses } = await scope.commit([], [op.get(keys.instance), op.get(keys.finished), ...letterReads]);
    // [safety] A letter may have come during the read, and must not count as older than it is.
    const latest_ms = Math.ceil(now.latest_ms + scope.clock.now_ms() - began_ms);
    const [running = [], finished = [], held = [], inbox = []] = responses.map(kvsOf);
    this.#record = running[0] ?? finished[0];
    const decoded = this.#record && (await decodeEntry(instanceDecoder(chart.name), this.#record));
    if (decoded !== undefined && isInvalid(decoded)) report(decoded, this.id);
    else this.#instance = decoded?.value;
    const before = this.#instance;
    if (before === undefined || before.isDone || before.setAside)
      return this.#tidy(inbox, running.length > 0, now.earliest_ms);

    const letters = held.length > 0 ? held : inbox;
    // The letters that follow may be older than the timers that are due.
    const hasMore = held.length > 0 || inbox.length === limit;
    const draft = new Draft(chart, before);
    let used = 0;
    let awaitsTimer = false;
    this.isRequesting = false;
    this.#step = { reason: 'its snapshot does not fit the machine' };
    draft.fit(latest_ms);
    for (let left = limit; left > 0 && !draft.instance.isDone && (used < letters.length || !hasMore); left--) {
      const kv = letters[used];
      const letter = kv && this.#open(kv);
      const stamp_ms = typeof letter?.atMs === 'number' ? letter.atMs : Infinity;
      const at_ms = Math.ceil(Math.min(stamp_ms, latest_ms));
      const step = this.#step;
      this.#step = { reason: 'a timer has failed' };
      if (draft.fireBy(Math.min(at_ms, now.earliest_ms))) continue;
      // [safety] An older timer comes first, even if it may not be due yet. Its key brings the next turn.
      awaitsTimer = stamp_ms < Infinity && (draft.instance.wakeMs ?? Infinity) <= at_ms;
      if (letter === undefined || awaitsTimer) break;
      this.#step = step;
      draft.receive(letter, at_ms);
      used++;
    }
    // Only a timer key would bring the next owner to the letters that are held.
    const wakesAtOnce = held.length > 0 && !draft.instance.isDone && !awaitsTimer;
    const after = wakesAtOnce ? { ...draft.instance, wakeMs: 0 } : draft.instance;
    const isIdle = used + draft.steps.length === 0 && toJson(after) === toJson(before);
    const deletes = letters.slice(0, used).map(({ key }) => op.delete(key));
    this.isRequesting = true;
    if (!(await this.#commit(isIdle ? [] : [...deletes, ...changesOf(chart.name, before, after, draft.begun)], after)))
      return true;
    announce(chart, draft, (error) => report(error, this.id));
    return !awaitsTimer && (hasMore || used < letters.length);
  }

  #open({ key, value, createRevision }: KeyValue): Letter {
    const keys = [textOf(key), this.#keys.heldAs(textOf(key), createRevision)];
    this.#step = { reason: 'an event cannot be read', keys };
    const letter = { ...(parse(textOf(value)) as Letter) };
    const { event, work, error, problem } = letter;
    if (work === undefined) this.#step = { reason: `the event ${String(event?.type)} has failed`, keys };
    else if (problem !== undefined) this.#step = { reason: `${work.src} has no result`, keys, rerun: work };
    else if (error === undefined) this.#step = { reason: `the result of ${work.src} has failed` };
    else this.#step = { reason: `${work.src} has rejected`, keys, rerun: work };
    return letter;
  }

  async setAside(error: unknown): Promise<boolean> {
    const { chart, report } = this.ownership;
    if (this.#instance === undefined || this.#step.reason === undefined) throw error;
    const reason = `${this.#step.reason}: ${shortened(textOfThrown(error))}`;
    const after = { ...this.#instance, wakeMs: undefined, setAside: { ...this.#step, reason } };
    const text = `quorate: the instance ${JSON.stringify(this.id)} of ${chart.name} is set aside, because ${reason}`;
    const isStored = await this.#commit(changesOf(chart.name, this.#instance, after));
    if (isStored) report(new QuorateError('Aborted', text, false, { cause: error }), this.id);
    return true;
  }

  /** For an instance that does not run: holds its letters if it `mayGoOn`, and removes it when its time has come. */
  async #tidy(inbox: readonly KeyValue[], mayGoOn: boolean, now_ms: number): Promise<boolean> {
    const keys = this.#keys;
    const changes = inbox.map(({ key }) => op.delete(key));
    for (const { key, value, createRevision } of mayGoOn ? inbox : [])
      changes.push(op.put(keys.heldAs(textOf(key), createRevision), value));
    const { wakeMs = Infinity } = this.#instance ?? {};
    if (wakeMs <= now_ms)
      changes.push(op.delete(keys.finished), op.delete(keys.timer(wakeMs)), ...deletions(keys.accepted));
    return !(await this.#commit(changes)) || inbox.length === this.steps_max;
  }

  /** [safety] A former owner commits nothing, and each commit replaces exactly the record that it has read. */
  async #commit(changes: readonly Op[], after?: Instance): Promise<boolean> {
    const { woken_ms } = this;
    // A timer key that is not the instance's own, as after a deletion by hand, would wake it for ever.
    const isStray = woken_ms !== undefined && woken_ms !== this.#instance?.wakeMs && woken_ms !== after?.wakeMs;
    const all = isStray ? [...changes, op.delete(this.#keys.timer(woken_ms))] : changes;
    const isUnchanged = compare
      .modRevision(this.#record?.key ?? this.#keys.instance)
      .equals(this.#record?.modRevision ?? 0);
    // A commit that a handover cut short would lose its plain actions.
    const scope = this.ownership.scope.with({ afterAbort: 'timeout' });
    return all.length === 0 || (await scope.commit([this.ownership.isOwner(), isUnchanged], all)).succeeded;
  }
}
