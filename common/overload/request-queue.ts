/**
 * The one place where clients' requests wait while a process has more of them than it can serve.
 *
 * A request takes up to three steps that cost much: its message is decoded, its write is proposed or forwarded, and its
 * read is run and encoded. Before each, its owner asks `mayStart`. If the answer is no, it adds the step as a job.
 *
 * - Clients' work gets a *slice* of each turn of the event loop. The slice is measured in time, so it fits cheap and
 *   expensive requests alike, and Raft's messages and ticks never wait long (slices.ts).
 * - Urgent lanes go first. The other lanes take turns, and so do the clients within a lane (lane-queue.ts).
 * - A job is shed only if its caller's timeout has passed, or under overload (client-queue.ts, detector.ts).
 *   Its error is sent after a delay (rejections.ts).
 */
import type { QuorateError } from '../api/errors.js';
import type { Origin } from '../api/origin.js';
import type { Clock } from '../base/clock.js';
import { limits } from '../limits.js';
import type { Shed, Situation } from './client-queue.js';
import { type Backlog, backlogOf, LaneQueue, NO_BACKLOG } from './lane-queue.js';
import { OverloadDetector } from './detector.js';
import { type Job, type Lane, OVERLOADED, QUEUE_FULL, type QueuedJob } from './job.js';
import { Rejections } from './rejections.js';
import { BacklogSlices, Slice } from './slices.js';

const SWEEP_MS = 100;
const SAMPLE_MS = 1_000;
/** About the memory that a job takes beside its bytes. */
const JOB_BYTES = 2_048;
/** Only their number limits such jobs, so that large values cannot keep renewals out. */
const SMALL_BYTES = 256;
/** Also a small heap takes a burst of this size. */
const JOBS_MIN = 49_152;

export interface QueueStatus extends Backlog {
  readonly isOverloaded: boolean;
  /** Requests have had to wait for long in the last minute. */
  readonly wasBusy: boolean;
  /** Jobs that were shed or found no space, since the start. */
  readonly shed: number;
}

export class RequestQueue {
  /** Only the lanes that have jobs, in the order of their turns. */
  readonly #lanes = new Map<Lane, LaneQueue>();
  /** How many each client has waiting. */
  readonly #barriers = new Map<Origin, number>();
  readonly #rejections = new Rejections();
  readonly #detector = new OverloadDetector();
  /** For reading messages, for the steps that are taken at once, and for those that wait. */
  readonly #reading: Slice;
  readonly #slice: Slice;
  readonly #slices: BacklogSlices;
  readonly #jobs_max: number;
  #size = 0;
  #bytes = 0;
  #shed = 0;
  /** Since the last slice of jobs. */
  #read_bytes = 0;
  /** The client whose job is running. */
  #hasTurn: Origin | undefined;
  #backlog = NO_BACKLOG;
  /** The counts of the current second. Null while nothing waits. */
  #second: { readonly began_ms: number; started: number; lost: number } | null = null;

  /** `memory_bytes`: what requests may take of a small heap. */
  constructor(
    private readonly clock: Clock,
    memory_bytes = Infinity,
  ) {
    this.#reading = new Slice(clock, limits.client_reading_ms);
    this.#slice = new Slice(clock, limits.client_slice_ms);
    this.#slices = new BacklogSlices(clock, limits.client_slice_ms, (isLastPart) => this.#step(isLastPart));
    this.#jobs_max = Math.min(limits.queued_requests_max, Math.max(JOBS_MIN, memory_bytes / JOB_BYTES));
  }

  /** The requests that are neither started nor rejected yet. */
  get size(): number {
    return this.#size + this.#rejections.size;
  }

  /** Its backlog is up to a second old. */
  get status(): QueueStatus {
    const { now_ms, isOverloaded } = this.#situation();
    return { ...this.#backlog, isOverloaded, wasBusy: this.#detector.wasBusy(now_ms), shed: this.#shed };
  }

  /**
   * Whether more messages may be read in this turn. If reading falls behind, the jobs get less time. An unread message
   * cannot be told from others, so a renewal would wait behind all that have arrived before it.
   */
  mayRead(last_bytes: number): boolean {
    const hasTime = this.#reading.hasTime();
    this.#read_bytes += last_bytes;
    if (!hasTime || this.#read_bytes >= limits.client_reading_bytes) this.#slices.shorten();
    return hasTime;
  }

  /** Whether a step may be taken at once. */
  mayStart(lane: Lane, client?: Origin): boolean {
    if (lane.hasCapacity?.() === false) return false;
    const queues = this.#lanes.get(lane);
    if (client === undefined || client !== this.#hasTurn) return queues === undefined && this.#slice.hasTime();
    // The next step of a job that has just had its turn does not wait for another.
    this.#hasTurn = undefined;
    return queues?.mayHaveJobsOf(client) !== true;
  }

  /** Whether this client has a write waiting that nothing may pass (write-order.ts). */
  hasBarrier(client: Origin): boolean {
    return this.#barriers.has(client);
  }

  add(lane: Lane, job: Job): void {
    const situation = this.#situation();
    const queued = { job, queued_ms: situation.now_ms };
    if (this.#second === null) this.#beginSecond(queued.queued_ms, true);
    const queues = this.#lanes.get(lane) ?? new LaneQueue(this.#shedQueued, situation.now_ms);
    const own = queues.of(job.client);
    if (own?.isTooLongFor(job, situation)) return this.#reject(queued, OVERLOADED);
    if (!this.#hasSpace(job, own !== undefined)) return this.#reject(queued, QUEUE_FULL);
    queues.add(queued);
    this.#lanes.set(lane, queues);
    this.#count(job, 1);
    this.#slices.wake();
  }

  /** A lane may have capacity again. */
  resume(): void {
    if (this.#size > 0) this.#slices.wake();
  }

  /** Half of the space is only for clients that have nothing waiting, so that a flood cannot keep them out. */
  #hasSpace({ bytes }: Job, hasOthers: boolean): boolean {
    const usedOfBytes = bytes <= SMALL_BYTES ? 0 : (this.#bytes + bytes) / limits.queued_bytes_max;
    const used = Math.max(this.#size / this.#jobs_max, usedOfBytes);
    return used < (hasOthers ? 1 : 2);
  }

  /* ---- running --------------------------------------------------------------------------------------------------- */

  /** The last part of each slice is first for the ordinary lanes, so that a flood of renewals starves nobody. */
  #step(isLastPart: boolean): boolean {
    this.#read_bytes = 0;
    const lane = this.#nextLane(!isLastPart) ?? this.#nextLane(isLastPart);
    const hasRejections = this.#rejections.sendSome();
    if (lane !== undefined) this.#runNext(lane);
    return lane !== undefined || hasRejections;
  }

  #nextLane(isUrgent: boolean): Lane | undefined {
    for (const lane of this.#lanes.keys()) {
      if ((lane.isUrgent === true) === isUrgent && lane.hasCapacity?.() !== false) return lane;
    }
    return undefined;
  }

  #runNext(lane: Lane): void {
    const queues = this.#lanes.get(lane) as LaneQueue;
    const situation = this.#situation();
    const queued = queues.take(situation);
    this.#lanes.delete(lane);
    if (!queues.isEmpty) this.#lanes.set(lane, queues);
    if (queued === undefined) return;
    this.#count(queued.job, -1);
    if (this.#second !== null) this.#second.started++;
    this.#hasTurn = queued.job.client;
    queued.job.run(situation.now_ms - queued.queued_ms);
    this.#hasTurn = undefined;
  }

  #count({ client, bytes, isBarrier }: Job, change: 1 | -1): void {
    this.#size += change;
    this.#bytes += change * bytes;
    if (isBarrier !== true) return;
    const barriers = (this.#barriers.get(client) ?? 0) + change;
    if (barriers > 0) this.#barriers.set(client, barriers);
    else this.#barriers.delete(client);
  }

  /* ---- shedding -------------------------------------------------------------------------------------------------- */

  #situation(): Situation {
    const now_ms = this.clock.now_ms();
    return { now_ms, isOverloaded: this.#detector.isOverloaded(now_ms) };
  }

  readonly #shedQueued: Shed = (queued, error) => {
    this.#count(queued.job, -1);
    this.#reject(queued, error);
  };

  #reject(queued: QueuedJob, error: QuorateError): void {
    this.#shed++;
    if (this.#second !== null) this.#second.lost++;
    this.#rejections.add(queued, error);
  }

  #beginSecond(now_ms: number, isFirst: boolean): void {
    this.#second = { began_ms: now_ms, started: 0, lost: 0 };
    if (isFirst) this.clock.setTimeout(() => this.#sweep(), SWEEP_MS);
  }

  /** Runs at intervals while anything waits. */
  #sweep(): void {
    const situation = this.#situation();
    const { now_ms } = situation;
    for (const [lane, queues] of this.#lanes) {
      queues.shedOldest(situation);
      if (queues.isEmpty) this.#lanes.delete(lane);
    }
    this.#rejections.advanceTo(now_ms);
    if (this.#second !== null && now_ms - this.#second.began_ms >= SAMPLE_MS) {
      this.#backlog = backlogOf(this.#lanes.values(), now_ms);
      this.#detector.add({ ...this.#backlog, ...this.#second }, now_ms);
      this.#beginSecond(now_ms, false);
    }
    if (this.size === 0) {
      this.#second = null;
      this.#backlog = NO_BACKLOG;
      return this.#detector.forgetBacklog();
    }
    this.#slices.wake();
    this.clock.setTimeout(() => this.#sweep(), SWEEP_MS);
  }
}
