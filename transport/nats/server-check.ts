/** Finds out why a connection is silent: leaves a frozen server, and replaces a socket that the network has dropped. */
import type { Socket } from 'node:net';
import type { NatsConnection } from 'nats';
import { type Clock, orTimeout } from '../../common/base/clock.js';
import { RoundTrip } from '../../common/network/round-trip.js';
import { GREETING_TIMEOUT_MS } from '../ports/reconnect-policy.js';
import { diallerOf, visitOther } from './connection.js';
import { bytesReceivedBy } from './dial/handshake.js';
import { STAGGER_MS } from './waiting.js';

/** How long the servers get to greet, and the pause before they are dialled again. */
const ROUND_MS = 1_000;
/** How long an echo gets to arrive, beyond two round trips. TCP can send a lost packet twice more in this time. */
const ECHO_MS = 1_000;

/**
 * A late pong alone proves nothing: the ping may wait behind an upload, the link may be slow, or this process may have
 * stalled. So the server is also dialled anew, and is left only if another that was dialled 250 ms later greets first.
 *
 * If the server itself greets, a NAT or load balancer may have dropped the socket. A second connection then logs in,
 * and has a message sent to the first: the echo. No upload delays that, and a download shows in the bytes received. So
 * the socket is replaced only if not one byte arrives. A server that refuses the login would also refuse a replacement.
 */
export class ServerCheck {
  #isRunning = false;
  #awaitsEcho = false;

  /** `roundTrip` spares a slow link a dial at each check. */
  constructor(
    private readonly nats: NatsConnection,
    private readonly clock: Clock,
    private readonly echo?: (other: NatsConnection) => Promise<void> | void,
    private readonly roundTrip = new RoundTrip(clock),
  ) {}

  /** Does nothing while a check runs. */
  start(): void {
    if (!this.#isRunning && this.nats.info !== undefined) void this.#run();
  }

  async #run(): Promise<void> {
    const { nats, clock, roundTrip } = this;
    const { socket } = diallerOf(nats);
    this.#isRunning = true;
    const sent_ms = clock.now_ms();
    const round_trip_ms = Math.min(ROUND_MS, roundTrip.least_ms);
    const wait_ms = STAGGER_MS + round_trip_ms;
    // Checks are rare, so one pong that waited behind an upload must not slow the next check down by much.
    const measured = nats.flush().then(() => roundTrip.add(Math.min(wait_ms, clock.now_ms() - sent_ms)));
    // A ping that fails ends the check too: the connection has broken, or was closed.
    const ended = Promise.allSettled([measured]).then(() => true);
    let isSilent = silenceOf(socket);
    let isOver = await orTimeout(clock, wait_ms, ended);
    while (!isOver) {
      const round = new AbortController();
      void this.#dialAgain(socket, isSilent, ended, round.signal);
      isSilent = silenceOf(socket);
      isOver = await orTimeout(clock, ROUND_MS + 4 * round_trip_ms, ended);
      round.abort();
    }
    this.#isRunning = false;
  }

  async #dialAgain(
    socket: Socket,
    isSilent: () => boolean,
    ended: Promise<unknown>,
    round: AbortSignal,
  ): Promise<void> {
    const hasGreeted = await diallerOf(this.nats).leaveIfSilent(round);
    if (!hasGreeted || !isSilent() || this.#awaitsEcho) return;
    this.#awaitsEcho = true;
    const round_trip_ms = await this.#sendEcho().catch(() => undefined);
    if (round_trip_ms !== undefined) {
      await orTimeout(this.clock, ECHO_MS + 2 * round_trip_ms, ended);
      // After a stall of this process, the echo may not have been read yet.
      await new Promise<void>((resolve) => this.clock.soon(resolve));
      if (isSilent()) socket.destroy();
    }
    this.#awaitsEcho = false;
  }

  /** Resolves with the round trip of the second connection, unless the server is slow to take the echo. */
  async #sendEcho(): Promise<number | undefined> {
    const other = await visitOther(this.nats, new Set(), diallerOf(this.nats).server);
    try {
      const sent_ms = this.clock.now_ms();
      // The echo's arrival shows at the socket.
      this.echo?.(other)?.catch(() => undefined);
      const flushed = other.flush().then(() => this.clock.now_ms() - sent_ms);
      return await orTimeout(this.clock, GREETING_TIMEOUT_MS, flushed);
    } finally {
      void other.close();
    }
  }
}

/** The result says whether the socket has received nothing since this call. */
function silenceOf(socket: Socket): () => boolean {
  const bytes = bytesReceivedBy(socket);
  return () => bytesReceivedBy(socket) === bytes;
}
