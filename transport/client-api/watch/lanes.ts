/**
 * Bounds what the watch streams of a member have in flight together. Each stream's window has a minimum, so a hundred
 * streams would still fill a narrow link.
 *
 * NATS does not tell which clients are behind one link. Streams with about the same round trip may be, so they share a
 * **lane**: a second window, for which they take turns. A link delivers in order, so an acknowledgement also frees all
 * that entered the lane earlier. That has arrived, or it waits somewhere else, as for a frozen client.
 */
import type { Clock } from '../../../common/base/clock.js';
import { type Flight, FlowWindow } from '../../../common/network/flow-window.js';

/** A nearer client is taken to be at the member's site, and needs no lane. */
const FAR_MS_MIN = 5;
/** Less than the queue that a window allows, or a lane's farthest client would always seem late. */
const LANE_WIDTH_MS = 50;

export interface LaneUser {
  /** If not, it keeps its place in the line, and others pass it. */
  readonly isResponsive: boolean;
  sendAllowed(): void;
}

export class Lane {
  readonly #window: FlowWindow;
  /** Oldest first. */
  readonly #flights = new Set<Flight>();
  readonly #line = new Set<LaneUser>();

  constructor(clock: Clock) {
    this.#window = new FlowWindow(clock);
  }

  get size_bytes(): number {
    return this.#window.size_bytes;
  }

  isWaiting(user: LaneUser): boolean {
    return this.#line.has(user);
  }

  /** Returns false if the user has to wait in the line. */
  requestTurn(user: LaneUser): boolean {
    if (!this.#window.isOpen) this.#line.add(user);
    return !this.#line.has(user);
  }

  leave(user: LaneUser): void {
    this.#line.delete(user);
  }

  sent(bytes: number): Flight {
    const flight = this.#window.sent(bytes);
    this.#flights.add(flight);
    return flight;
  }

  acknowledged(flight: Flight): void {
    if (!this.#flights.has(flight)) return;
    for (const earlier of this.#flights) {
      if (earlier === flight) break;
      this.release(earlier);
    }
    this.#flights.delete(flight);
    this.#window.acknowledged(flight);
  }

  release(flight: Flight): void {
    const wasInFlight = this.#flights.delete(flight);
    if (wasInFlight) this.#window.release(flight);
  }

  giveTurns(): void {
    for (const user of this.#line) {
      if (!this.#window.isOpen) return;
      if (!user.isResponsive) continue;
      this.#line.delete(user);
      user.sendAllowed();
    }
  }
}

/** What the outlets of a member share. */
export class Outlets {
  readonly #lanes = new Map<number, Lane>();
  #queued_bytes = 0;

  constructor(private readonly clock: Clock) {}

  get queued_bytes(): number {
    return this.#queued_bytes;
  }

  count(bytes: number): void {
    this.#queued_bytes += bytes;
  }

  laneFor(round_trip_ms: number): Lane | undefined {
    if (round_trip_ms < FAR_MS_MIN) return undefined;
    const index = Math.floor(round_trip_ms / LANE_WIDTH_MS);
    const lane = this.#lanes.get(index) ?? new Lane(this.clock);
    this.#lanes.set(index, lane);
    return lane;
  }
}
