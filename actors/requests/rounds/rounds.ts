/**
 * Hands the gathered requests to Raft in rounds. The writes of a round share one append and one sync, and its reads
 * share one read index.
 */
import type { WriteWindow } from '../../../common/overload/write-window.js';
import type { Index, ReadId } from '../../../common/raft-types.js';
import { post, postIfOpen } from '../../shared/messages/dispatch.js';
import type { Context } from '../context.js';
import type { PendingReads } from '../reads/pending-reads.js';
import type { PendingWrites } from '../writes/pending-writes.js';
import type { Timeline } from '../writes/timeline.js';
import { RoundDelay } from './round-delay.js';
import { RoundOverlap } from './round-overlap.js';

export class Rounds {
  readonly #writeOverlap: RoundOverlap;
  readonly #readOverlap: RoundOverlap;
  readonly #writeDelay: RoundDelay;
  /** A `flush` message is on its way. */
  #isScheduled = false;

  constructor(
    private readonly context: Pick<Context, 'ports' | 'system' | 'status'>,
    private readonly writes: PendingWrites,
    private readonly reads: PendingReads,
    private readonly timeline: Timeline,
    private readonly window: WriteWindow,
  ) {
    const { clock } = context.ports;
    const schedule = (): void => this.schedule();
    this.#writeOverlap = new RoundOverlap(clock, schedule);
    this.#readOverlap = new RoundOverlap(clock, schedule);
    this.#writeDelay = new RoundDelay(clock, this.#writeOverlap, schedule);
  }

  /** Has `startDue` called after this turn of the event loop, so that the turn's requests share a round. */
  schedule(): void {
    if (this.#isScheduled || !this.#hasGathered()) return;
    this.#isScheduled = true;
    const { ports, system } = this.context;
    ports.clock.soon(() => postIfOpen(system, 'requests', { type: 'flush' }));
  }

  startDue(): void {
    this.#start(this.#writeDelay.isDue(this.writes), this.#areReadsDue());
  }

  /** Called at each tick, because a round in flight may never complete, and before a handover. */
  startAll(): void {
    if (this.#hasGathered()) this.#start(true, true);
  }

  writesAppended(first: Index): void {
    this.#writeOverlap.started(first);
  }

  /** Call this before the writes get their outcomes, because their number is the size of the next round. */
  writesApplied(last: Index): void {
    const took_ms = this.#writeOverlap.ended(last);
    if (took_ms !== null) this.window.noteRoundTrip(this.context.status.term, took_ms);
    this.#writeDelay.roundEnded(this.writes.size);
  }

  readIndexReceived(id: ReadId): void {
    this.#readOverlap.ended(id);
  }

  cancelTimers(): void {
    this.#writeDelay.cancel();
    this.#writeOverlap.cancel();
    this.#readOverlap.cancel();
  }

  #hasGathered(): boolean {
    return this.writes.gathered + this.reads.gathered > 0;
  }

  /** A read index costs every member as much as dozens of the reads that share it, so later reads wait for the next. */
  #areReadsDue(): boolean {
    return !this.reads.hasRoundInFlight || (this.reads.gathered > 0 && this.#readOverlap.isDue());
  }

  /** [safety] The writes go first, so that a read knows the index of the write that preceded it. */
  #start(areWritesDue: boolean, areReadsDue: boolean): void {
    this.#isScheduled = false;
    this.timeline.proposeIfDue();
    const now_ms = this.context.ports.clock.now_ms();
    if (areWritesDue) this.#startWrites(now_ms);
    if (areReadsDue) this.#startReads(now_ms, !areWritesDue);
  }

  #startWrites(now_ms: number): void {
    if (this.writes.gathered > 0) this.#writeDelay.roundStarted(this.writes.gathered);
    for (const [term, batch] of this.writes.takeGathered(now_ms)) {
      post(this.context.system, 'raft', { type: 'propose', term, batch });
    }
  }

  #startReads(now_ms: number, writesWait: boolean): void {
    const id = this.reads.takeGathered(now_ms, writesWait);
    if (id === null) return;
    this.#readOverlap.started(id);
    post(this.context.system, 'raft', { type: 'clientRead', id });
  }
}
