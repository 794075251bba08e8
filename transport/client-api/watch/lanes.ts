/**
 * Bounds what the watch streams of a member have in flight together. Each stream's window has a minimum, so a hundred
 * streams would still fill a narrow link.
 *
 * NATS does not tell which clients are behind one link. Streams with about the same round trip may be, so they share a
 * **lane**: a second window, for which they take turns. A link delivers in order, so an acknowledgement also frees all
 * that entered the lane earlier. That has arrived, or it waits somewhere else, as for a frozen client.
 */
import type { Clock } from '../../../common/base/clock.js';
import { FlowWindow } from '../../../common/network/flow-window.js';

/** A nearer client is taken to be at the member's site, and needs no lane. */
const FAR_MS_MIN = 5;
/** Less than the queue that a window allows, or a lane's farthest client would always seem late. */
const LANE_WIDTH_MS = 50;

export interface LaneUser {
  /** A user that is not responsive keeps its position in the line, and others pass it. */
  readonly isResponsive: boolean;
  sendAllowed(): void;
}

export class WatchLane extends FlowWindow {
  readonly #line = new Set<LaneUser>();

  isWaiting(user: LaneUser): boolean {
    return this.#line.has(user);
  }

  /** Returns false if the user has to wait in the line. */
  requestTurn(user: LaneUser): boolean {
    if (!this.isOpen) this.#line.add(user);
    return !this.#line.has(user);
  }

  leave(user: LaneUser): void {
    this.#line.delete(user);
  }

  giveTurns(): void {
    for (const user of this.#line) {
      if (!this.isOpen) return;
      if (!user.isResponsive) continue;
      this.#line.delete(user);
      user.sendAllowed();
    }
  }
}

/** What the outlets of a member share. */
export class Outlets {
  readonly #lanes = new Map<number, WatchLane>();
  #queued_bytes = 0;

  constructor(private readonly clock: Clock) {}

  get queued_bytes(): number {
    return this.#queued_bytes;
  }

  count(bytes: number): void {
    this.#queued_bytes += bytes;
  }

  laneFor(round_trip_ms: number): WatchLane | undefined {
    if (round_trip_ms < FAR_MS_MIN) return undefined;
    const index = Math.floor(round_trip_ms / LANE_WIDTH_MS);
    return this.#lanes.getOrInsertComputed(index, () => new WatchLane(this.clock));
  }
}
