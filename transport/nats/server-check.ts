/** Finds out whether a connection's server is frozen, and then moves to another. */
import type { NatsConnection } from 'nats';
import { type Clock, orTimeout } from '../../common/base/clock.js';
import { RoundTrip } from '../../common/network/round-trip.js';
import { diallerOf } from './connection.js';
import { STAGGER_MS } from './waiting.js';

/** How long the servers get to greet, and the pause before they are dialled again. */
const ROUND_MS = 1_000;

/**
 * A late pong alone proves nothing: the ping may wait behind an upload, the link may be slow, or this process may have
 * stalled. So the server is also dialled anew, and is left only if another that was dialled 250 ms later greets first.
 */
export class ServerCheck {
  #isRunning = false;

  /** `roundTrip` spares a slow link a dial at each check. */
  constructor(
    private readonly nats: NatsConnection,
    private readonly clock: Clock,
    private readonly roundTrip = new RoundTrip(clock),
  ) {}

  /** Does nothing while a check runs. */
  start(): void {
    if (!this.#isRunning && this.nats.info !== undefined) void this.#run();
  }

  async #run(): Promise<void> {
    const { nats, clock, roundTrip } = this;
    this.#isRunning = true;
    const sent_ms = clock.now_ms();
    const round_trip_ms = Math.min(ROUND_MS, roundTrip.least_ms);
    const wait_ms = STAGGER_MS + round_trip_ms;
    // Checks are rare, so one pong that waited behind an upload must not slow the next check down by much.
    const measured = nats.flush().then(() => roundTrip.add(Math.min(wait_ms, clock.now_ms() - sent_ms)));
    // A ping that fails ends the check too: the connection has broken, or was closed.
    const ended = Promise.allSettled([measured]).then(() => true);
    let isOver = await orTimeout(clock, wait_ms, ended);
    while (!isOver) {
      const round = new AbortController();
      void diallerOf(nats).leaveIfSilent(round.signal);
      isOver = await orTimeout(clock, ROUND_MS + 4 * round_trip_ms, ended);
      round.abort();
    }
    this.#isRunning = false;
  }
}
