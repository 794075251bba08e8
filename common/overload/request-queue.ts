/**
 * Where clients' requests wait while a process has more of them than it can serve.
 *
 * Some steps of a request are expensive: decoding a read, running and encoding it, and proposing or forwarding a write.
 * Before each step, the caller asks `mayStart`. If that returns false, it adds the step as a job to the step's lane.
 *
 * - Clients' work gets a *slice* of each turn of the event loop. The slice is measured in time, so it fits cheap and
 *   expensive requests alike, and Raft's messages and ticks never wait long (slices.ts).
 * - Urgent lanes go first, and the other lanes take turns. lane-queue.ts has the order within a lane.
 * - A job is shed only if its caller's timeout has passed, or under overload (lane-queue.ts, detector.ts).
 *   Its error is sent after a delay.
 */
import type { QuorateError } from '../api/errors.js';
import type { Origin } from '../api/origin.js';
import { check } from '../base/assertions.js';
import { Chain } from '../base/chain.js';
import type { Clock } from '../base/clock.js';
import { limits } from '../limits.js';
import { OverloadDetector } from './detector.js';
import {
  type Caller,
  type Job,
  type Lane,
  type LaneKind,
  OVERLOADED,
  timeLeft,
  type Place,
  QUEUE_FULL,
} from './job.js';
import { type Backlog, backlogOf, type Entry, LaneQueue, NO_BACKLOG, type Situation } from './lane-queue.js';
import { BacklogSlices, Slice } from './slices.js';

const SWEEP_MS = 100;
const SAMPLE_MS = 1_000;
/** About the memory that a job takes beside its bytes. */
const JOB_BYTES = 2_048;
/** Jobs up to this size do not count against the limit of bytes, so that large values cannot keep renewals out. */
const SMALL_BYTES = 256;
/** The queue holds at least this many jobs, however small the heap. */
const JOBS_MIN = 49_152;

export interface QueueStatus extends Backlog {
  readonly isOverloaded: boolean;
  /** Requests have had to wait for long in the last minute. */
  readonly wasBusy: boolean;
  /** Jobs that were shed or found no space, since the start. */
  readonly shed: number;
}

const isOpen = ({ job, inLane }: Entry): boolean => job === null && inLane !== null;

export class RequestQueue {
  /** Only the lanes that have jobs, in the order of their turns. */
  readonly #lanes = new Map<Lane, LaneQueue>();
  readonly #rejections = new Rejections();
  readonly #detector = new OverloadDetector();
  /** Three time budgets: for reading messages, for steps that start at once, and for queued jobs. */
  readonly #reading: Slice;
  readonly #slice: Slice;
  readonly #slices: BacklogSlices;
  readonly #jobs_max: number;
  #size = 0;
  #bytes = 0;
  #shed = 0;
  /** The bytes of the messages read since queued jobs last ran. */
  #read_bytes = 0;
  /** The client whose job is running. */
  #runningClient: Origin | undefined;
  #backlog = NO_BACKLOG;
  /** The counts of the current second. Null while nothing waits. */
  #second: { readonly began_ms: number; started: number; lost: number } | null = null;

  /** `memory_bytes`: the memory that queued requests may use, if the heap is small. */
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

  /** The figures of the backlog are up to a second old. */
  get status(): QueueStatus {
    const { now_ms, isOverloaded } = this.#situation();
    return { ...this.#backlog, isOverloaded, wasBusy: this.#detector.wasBusy(now_ms), shed: this.#shed };
  }

  /**
   * Whether more messages may be read in this turn. If reading falls behind, the jobs get less time, because a renewal
   * that is still in the socket cannot go before the messages that arrived earlier.
   */
  mayRead(last_bytes: number): boolean {
    const hasTime = this.#reading.hasTime();
    this.#read_bytes += last_bytes;
    if (!hasTime || this.#read_bytes >= limits.client_reading_bytes) this.#slices.shorten();
    return hasTime;
  }

  /** Whether a step may start at once. Pass `client` if the step may follow another step of the same request. */
  mayStart(lane: Lane, client?: Origin): boolean {
    if (lane.hasCapacity?.() === false) return false;
    const queues = this.#lanes.get(lane);
    if (client === undefined || client !== this.#runningClient) return queues === undefined && this.#slice.hasTime();
    // The next step of the running job does not wait for another turn.
    this.#runningClient = undefined;
    return queues?.of({ client, deadline_ms: undefined }) === undefined;
  }

  get isOverloaded(): boolean {
    return this.#second !== null && this.#situation().isOverloaded;
  }

  /** When the oldest job or place of the lane was added. Infinity if it has none. */
  oldestIn(lane: Lane): number {
    return this.#lanes.get(lane)?.oldest?.queued_ms ?? Infinity;
  }

  /** Whether the lane has a job that may be of the caller's connection. */
  mayHaveJobsOf(lane: Lane, caller: Caller): boolean {
    return this.#lanes.get(lane)?.mayHaveJobsOf(caller) === true;
  }

  /** Whether a lane of this kind would reject the caller's next job. Its request then need not be decoded. */
  wouldShed(kind: LaneKind, caller: Caller): boolean {
    const situation = this.#situation();
    if (!situation.isOverloaded) return false;
    for (const [lane, queues] of this.#lanes) {
      if (lane.kind === kind && queues.of(caller)?.isTooLongFor(caller, situation)) return true;
    }
    return false;
  }

  /** Sheds a request for which `wouldShed` was true. */
  shedAtOnce(request: Rejected): void {
    this.#reject(request, this.clock.now_ms(), OVERLOADED);
  }

  add(lane: Lane, job: Job): void {
    const situation = this.#situation();
    const { now_ms } = situation;
    const own = this.#lanes.get(lane)?.of(job);
    if (own?.isTooLongFor(job, situation)) return this.#reject(job, now_ms, OVERLOADED);
    if (!this.#hasSpace(job.bytes, own !== undefined)) return this.#reject(job, now_ms, QUEUE_FULL);
    this.#queuesOf(lane, now_ms).add(job, job, now_ms);
    this.#count(1, job.bytes);
    this.#slices.wake();
  }

  /** Keeps the caller's position in the lane, until it is filled or left. Null if the queue is full. */
  reserve(lane: Lane, caller: Caller): Place | null {
    if (!this.#hasSpace(0, false)) return null;
    const now_ms = this.clock.now_ms();
    const queues = this.#queuesOf(lane, now_ms);
    const entry = queues.add(caller, null, now_ms);
    this.#count(1, 0);
    return {
      fill: (job) => {
        if (!isOpen(entry)) return false;
        queues.fill(entry, job);
        this.#count(0, job.bytes);
        this.#slices.wake();
        return true;
      },
      leave: () => {
        if (!isOpen(entry)) return;
        queues.remove(entry, 'served');
        this.#count(-1, 0);
        if (queues.oldest === undefined) this.#lanes.delete(lane);
        else this.#slices.wake();
      },
    };
  }

  /** A lane may have capacity again. */
  resume(): void {
    if (this.#size > 0) this.#slices.wake();
  }

  /** Half of the space is only for clients that have nothing waiting, so that a flood cannot keep them out. */
  #hasSpace(bytes: number, hasOthers: boolean): boolean {
    const usedOfBytes = bytes <= SMALL_BYTES ? 0 : (this.#bytes + bytes) / limits.queued_bytes_max;
    const used = Math.max(this.#size / this.#jobs_max, usedOfBytes);
    return used < (hasOthers ? 1 : 2);
  }

  #queuesOf(lane: Lane, now_ms: number): LaneQueue {
    if (this.#second === null) this.#beginSecond(now_ms, true);
    return this.#lanes.getOrInsertComputed(lane, () => new LaneQueue(this.#shedQueued, now_ms));
  }

  #count(entries: number, bytes: number): void {
    this.#size += entries;
    this.#bytes += bytes;
    check(this.#size >= 0 && this.#bytes >= 0, 'the queue gives out no more than it has taken');
    check(this.#size > 0 || this.#bytes === 0, 'an empty queue counts no bytes');
  }

  /* ---- running --------------------------------------------------------------------------------------------------- */

  /** Urgent lanes go first, except in the last part of a slice, so that a flood of renewals cannot starve others. */
  #step(isLastPart: boolean): boolean {
    this.#read_bytes = 0;
    const lane = this.#nextLane(!isLastPart) ?? this.#nextLane(isLastPart);
    const hasRejections = this.#rejections.sendSome();
    if (lane !== undefined) this.#runNext(lane);
    return lane !== undefined || hasRejections;
  }

  #nextLane(isUrgent: boolean): Lane | undefined {
    for (const [lane, { isBlocked }] of this.#lanes) {
      if ((lane.kind === 'urgent') === isUrgent && !isBlocked && lane.hasCapacity?.() !== false) return lane;
    }
    return undefined;
  }

  #runNext(lane: Lane): void {
    const queues = this.#lanes.get(lane) as LaneQueue;
    const entry = queues.take(this.#situation());
    this.#lanes.delete(lane);
    if (queues.oldest !== undefined) this.#lanes.set(lane, queues);
    if (!entry?.job) return;
    const { job } = entry;
    this.#count(-1, -job.bytes);
    if (this.#second !== null) this.#second.started++;
    this.#runningClient = job.client;
    job.run();
    this.#runningClient = undefined;
  }

  /* ---- shedding -------------------------------------------------------------------------------------------------- */

  #situation(): Situation {
    const now_ms = this.clock.now_ms();
    const detector = this.#detector;
    return {
      now_ms,
      isBacklogged: detector.isBacklogged(now_ms),
      isOverloaded: detector.isOverloaded(now_ms),
      overloaded_ms: detector.overloaded_ms,
    };
  }

  readonly #shedQueued = (job: Job, queued_ms: number, error: QuorateError): void => {
    this.#count(-1, -job.bytes);
    this.#reject(job, queued_ms, error);
  };

  #reject(request: Rejected, arrived_ms: number, error: QuorateError): void {
    if (this.#second === null) this.#beginSecond(arrived_ms, true);
    this.#shed++;
    if (this.#second !== null) this.#second.lost++;
    this.#rejections.add(request, arrived_ms, error);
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
      if (queues.oldest === undefined) this.#lanes.delete(lane);
    }
    this.#rejections.advanceTo(now_ms);
    if (this.#second !== null && now_ms - this.#second.began_ms >= SAMPLE_MS) {
      this.#backlog = backlogOf(this.#lanes.values(), now_ms);
      const counts = { counted: this.#size, waiting: this.#backlog.waiting };
      check(counts.counted === counts.waiting, 'the queue counts what waits in its lanes', counts);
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

/** The time from a job's arrival to its error. It varies, or the callers would come back in waves. */
const DELAY_MS = { least: 2_000, most: 4_000 };
/** The same delay as a share of the caller's timeout. The shorter of the two applies. */
const SHARE_OF_TIMEOUT = { least: 0.7, most: 0.95 };
/** The multiples of the golden ratio spread evenly between 0 and 1. */
const SPREAD_STEP = 0.618_034;
const PERIOD_MS = 20;
/** Several requests may be shed for each that is served. */
const PER_STEP = 4;
/** The memory that a delayed rejection uses in addition to its request. */
const OVERHEAD_BYTES = 512;
/** Beyond this, errors are not delayed. */
const BYTES_MAX = 64 * 1024 * 1024;

/** `bytes` is the memory that `reject` keeps alive. */
type Rejected = Pick<Job, 'deadline_ms' | 'bytes' | 'reject'>;

interface Rejection {
  readonly reject: Job['reject'];
  readonly error: QuorateError;
  readonly bytes: number;
}

const between = ({ least, most }: typeof DELAY_MS, share: number): number => least + share * (most - least);

/** Delays the errors of shed jobs. A caller that is rejected at once comes back at once, and multiplies the load. */
class Rejections {
  /** By the period in which they are due. */
  readonly #delayed = new Map<number, Rejection[]>();
  #size = 0;
  #delayed_bytes = 0;
  #spread = 0;
  readonly #due = new Chain<Rejection>();

  get size(): number {
    return this.#size;
  }

  add(job: Rejected, queued_ms: number, error: QuorateError): void {
    this.#spread = (this.#spread + SPREAD_STEP) % 1;
    const share_ms = between(SHARE_OF_TIMEOUT, this.#spread) * (timeLeft(job, queued_ms) ?? Infinity);
    const due_ms = queued_ms + Math.min(between(DELAY_MS, this.#spread), share_ms);
    const bytes = OVERHEAD_BYTES + job.bytes;
    const rejection = { reject: job.reject, error, bytes };
    this.#size++;
    if (this.#delayed_bytes + bytes > BYTES_MAX) {
      this.#due.push(rejection);
      return;
    }
    const period = Math.floor(due_ms / PERIOD_MS);
    this.#delayed.getOrInsert(period, []).push(rejection);
    this.#delayed_bytes += bytes;
  }

  advanceTo(now_ms: number): void {
    for (const [period, rejections] of this.#delayed) {
      if (period * PERIOD_MS > now_ms) continue;
      this.#delayed.delete(period);
      for (const rejection of rejections) {
        this.#due.push(rejection);
        this.#delayed_bytes -= rejection.bytes;
      }
    }
  }

  /** Sends a few of the errors that are due, and returns whether more are. */
  sendSome(): boolean {
    for (let left = Math.min(PER_STEP, this.#due.size); left > 0; left--) {
      const { reject, error } = this.#due.shift() as Rejection;
      this.#size--;
      reject(error);
    }
    return this.#due.size > 0;
  }
}

/** Calls `start` at once, or when the job's turn comes. If the job is shed, rejects without calling `start`. */
export function inTurn<Result>(
  queue: RequestQueue,
  lane: Lane,
  job: Omit<Job, 'run' | 'reject'>,
  start: () => Promise<Result>,
): Promise<Result> {
  if (queue.mayStart(lane)) return start();
  return new Promise((resolve, reject) => {
    queue.add(lane, { ...job, run: () => resolve(start()), reject });
  });
}
