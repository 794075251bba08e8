/**
 * Hands requests to Raft in *rounds*. Writes and linearizable reads are first *gathered*, and a round then takes many
 * at once. Its writes share one append and one sync. Its reads share one *read index*: the leader's commit index, which
 * counts once a majority has confirmed that it still leads. They are served when the state has reached it.
 */
import type { Clock } from '../../../common/base/clock.js';
import { RoundTrip } from '../../../common/network/round-trip.js';
import type { WriteWindow } from '../../../common/overload/write-window.js';
import type { Index, ReadId } from '../../../common/raft-types.js';
import { post, postIfOpen } from '../../shared/messages/dispatch.js';
import type { Context } from '../context.js';
import type { PendingReads } from '../reads/pending-reads.js';
import type { PendingWrites } from '../writes/pending-writes.js';
import type { Timeline } from '../writes/timeline.js';

export class Rounds {
  readonly #writeOverlap: RoundOverlap;
  readonly #readOverlap: RoundOverlap;
  readonly #writeDelay: RoundDelay;
  /** A `startRounds` message is on its way. */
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

  /** Schedules `startDue` for the end of this turn of the event loop, so that the turn's requests share a round. */
  schedule(): void {
    if (this.#isScheduled || !this.#hasGathered()) return;
    this.#isScheduled = true;
    const { ports, system } = this.context;
    ports.clock.soon(() => postIfOpen(system, 'requests', { type: 'startRounds' }));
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

  /**
   * A read index costs every member as much as dozens of the reads that share it, so later reads wait for the next
   * round.
   */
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

const WAIT_MS_MAX = 3;
/** After a wait in which no further write arrived, this many rounds start without waiting. */
const SKIPPED_WAITS = 16;

/** The next round's wait for more writes. */
interface Wait {
  readonly timer: unknown;
  readonly gatheredAtStart: number;
  hasTimedOut: boolean;
}

/**
 * Decides when gathered writes are proposed. A round (one append and one sync at every member) costs as much as dozens
 * of the writes in it, so concurrent writers should share rounds. A single writer never waits.
 */
export class RoundDelay {
  #roundStarted_ms = 0;
  /** The next round waits for this many writes, and at most this long. */
  #target = { writes: 0, wait_ms: 0 };
  #wait: Wait | null = null;
  #waitsToSkip = 0;

  /** `onTimeout` should call `isDue` again. */
  constructor(
    private readonly clock: Clock,
    private readonly overlap: RoundOverlap,
    private readonly onTimeout: () => void,
  ) {}

  /** Whether to propose the gathered writes now. */
  isDue({ gathered, inFlight, continuesTerm }: PendingWrites): boolean {
    // Between distant members, rounds overlap.
    if (gathered > 0 && inFlight > 0 && this.overlap.isDue()) return true;
    // A round waits until it is as large as the rounds in flight, so rounds grow with the load.
    if (gathered < inFlight && continuesTerm) return false;
    return !this.waitsForMore(gathered);
  }

  /**
   * Writers that were answered together send their next writes one by one, and the first would get a round to itself.
   * So it waits briefly for the others. Starts the timer if that wait begins now.
   */
  waitsForMore(gathered: number): boolean {
    const { writes, wait_ms } = this.#target;
    if (gathered === 0 || gathered >= writes) return false;
    if (wait_ms > 0 && this.#waitsToSkip === 0) this.#wait ??= this.#startWait(gathered, wait_ms);
    return this.#wait !== null && !this.#wait.hasTimedOut;
  }

  roundStarted(writes: number): void {
    const waitedInVain = this.#wait?.hasTimedOut === true && this.#wait.gatheredAtStart === writes;
    if (waitedInVain) this.#waitsToSkip = SKIPPED_WAITS;
    else if (this.#waitsToSkip > 0) this.#waitsToSkip--;
    this.#roundStarted_ms = this.clock.now_ms();
    this.cancel();
  }

  /** `pending` counts this round's and the queued writes. The next round waits no longer than this round took. */
  roundEnded(pending: number): void {
    const took_ms = Math.round(this.clock.now_ms() - this.#roundStarted_ms);
    this.#target = { writes: pending, wait_ms: Math.min(took_ms, WAIT_MS_MAX) };
  }

  cancel(): void {
    if (this.#wait !== null) this.clock.clearTimeout(this.#wait.timer);
    this.#wait = null;
  }

  #startWait(gatheredAtStart: number, wait_ms: number): Wait {
    const timer = this.clock.setTimeout(() => {
      wait.hasTimedOut = true;
      this.onTimeout();
    }, wait_ms);
    const wait = { timer, gatheredAtStart, hasTimedOut: false };
    return wait;
  }
}

/**
 * Lets a round start while earlier rounds are in flight. Normally a round waits for them, so that batches grow with
 * the load. If the members are far apart, that wait only adds a round trip. So this class times the rounds, and
 * common/network/round-trip.ts derives the gap after which the next round may start.
 */
export class RoundOverlap {
  readonly #roundTrip: RoundTrip;
  /** When the latest round started. */
  #started_ms = -Infinity;
  /** One round at a time is timed. */
  #timed: { readonly number: number; readonly started_ms: number } | null = null;
  #timer: unknown = null;

  /** `onDue` should call `isDue` again. */
  constructor(
    private readonly clock: Clock,
    private readonly onDue: () => void,
  ) {
    this.#roundTrip = new RoundTrip(clock);
  }

  /** Whether the next round may start although others are in flight. Starts the timer if it may do so later. */
  isDue(): boolean {
    const gap_ms = this.#roundTrip.batch_gap_ms;
    if (gap_ms === Infinity) return false;
    const left_ms = this.#started_ms + gap_ms - this.clock.now_ms();
    if (left_ms <= 0) return true;
    this.#timer ??= this.clock.setTimeout(() => {
      this.#timer = null;
      // The timer ends the gap even if it fires early, as it does while a test cluster's time stands still.
      this.#started_ms = -Infinity;
      this.onDue();
    }, Math.ceil(left_ms));
    return false;
  }

  /** `number` identifies the round, and rises: the first log index of its writes, or its read id. */
  started(number: number): void {
    this.#started_ms = this.clock.now_ms();
    this.#timed ??= { number, started_ms: this.#started_ms };
    this.cancel();
  }

  /** All rounds up to this number have ended. Returns how long the timed round took, if it is among them. */
  ended(number: number): number | null {
    if (this.#timed === null || number < this.#timed.number) return null;
    const took_ms = this.clock.now_ms() - this.#timed.started_ms;
    this.#roundTrip.add(took_ms);
    this.#timed = null;
    return took_ms;
  }

  cancel(): void {
    if (this.#timer !== null) this.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }
}
