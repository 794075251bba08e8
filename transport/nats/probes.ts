/**
 * Tracks a connection's probes (messages to itself). They show how many published bytes have passed the server, and
 * whether this process reads too slowly.
 */
import type { Socket } from 'node:net';
import type { NatsConnection } from 'nats';
import { type Clock, stallMeter } from '../../common/base/clock.js';
import { RoundTrip } from '../../common/network/round-trip.js';
import type { Resident } from './nearest.js';
import { ServerCheck } from './server-check.js';

/** An extra probe follows after this many published bytes. */
const BYTES_BEFORE_PROBE = 4 * 1024 * 1024;
/**
 * More than a healthy connection receives during one round trip, yet only one socket read: a connection that the server
 * has closed may yield no more, because writing to it discards the rest.
 */
const BEHIND_BYTES = 64 * 1024;

/** The pause after a probe has returned, as a share of the silence allowed. Each probe costs a wake-up. */
const REST_SHARE = 0.3;
/** Only a probe finds out that the network has dropped the connection. */
const REST_MS_MAX = 1_000;

/** Probes are due at each heartbeat, a fifth of the silence allowed at most. A longer gap than this is a stall. */
const GAP_SHARE_MAX = 0.25;

/** Receiving this much shows that a late probe waits behind data. Pings and heartbeats alone stay below it. */
const PROGRESS_BYTES = 32 * 1024;
/** TCP needs about so many round trips to deliver a lost packet. */
const RECOVERY_ROUND_TRIPS = 3;

/** The shortest of several round trips shows the distance to the server. A few may all have met a busy process. */
const SAMPLES = { min: 8, max: 24 };

/** Still readable after the socket has closed. */
type ReadSocket = Pick<Socket, 'bytesRead'>;

export class Probes {
  /** Bytes published: in total, before the last probe sent, and before the last probe that returned. */
  private published = 0;
  private probed = 0;
  private passed = 0;
  /** For each probe that is not back: how much had been received when it left, or when the stall before it ended. */
  private in_flight: { readonly sent_ms: number; readonly received: number }[] = [];
  /** How much had been received when this process went on after a stall, until the next probe leaves. */
  private resumed_at = Infinity;
  private socket: ReadSocket | undefined;
  private was_behind = false;
  private returned_ms: number;
  /** How much had been received at the last return of a probe, or the last progress. */
  private progressed_at = 0;
  /** Silence counts from here: the last progress or return of a probe, or the end of a pause, plus any stalls. */
  private awaited_ms: number;
  private readonly stalled_ms: () => number;
  private readonly roundTrip: RoundTrip;
  private readonly check: ServerCheck;
  /** The latest round trips to the server in use. */
  private samples_ms: number[] = [];

  constructor(
    private readonly connection: NatsConnection,
    private readonly clock: Clock,
    private readonly silence_ms: number,
    echo?: Resident['echo'],
  ) {
    this.returned_ms = clock.now_ms();
    this.awaited_ms = this.returned_ms;
    this.roundTrip = new RoundTrip(clock);
    this.check = new ServerCheck(connection, clock, echo, this.roundTrip);
    this.stalled_ms = stallMeter(clock, GAP_SHARE_MAX * silence_ms);
  }

  /** Called whenever a probe is due. True if this process has stalled since; a stall does not count as silence. */
  noteStall(): boolean {
    const stalled_ms = this.stalled_ms();
    this.awaited_ms = Math.min(this.clock.now_ms(), this.awaited_ms + stalled_ms);
    return stalled_ms > 0;
  }

  /** Returns true if the next probe can be left out. The time until now then does not count as silence. */
  tryToRest(): boolean {
    const now_ms = this.clock.now_ms();
    if (this.in_flight.length > 0 || this.unsent_bytes >= BEHIND_BYTES) return false;
    if (now_ms - this.returned_ms >= Math.min(REST_MS_MAX, REST_SHARE * this.silence_ms)) return false;
    this.awaited_ms = now_ms;
    return true;
  }

  /** Called when a probe is due. If the last one is not back, the link is full or the server may be frozen. */
  checkIfLate(): void {
    if (this.in_flight.length === 0) return;
    if (this.received() - this.progressed_at >= PROGRESS_BYTES) this.noteProgress();
    else this.check.start();
  }

  private noteProgress(): void {
    this.progressed_at = this.received();
    this.awaited_ms = this.clock.now_ms();
  }

  isOverdue(): boolean {
    const recovery_ms = Math.min(this.silence_ms, RECOVERY_ROUND_TRIPS * this.roundTrip.least_ms);
    return this.clock.now_ms() - this.awaited_ms > this.silence_ms + recovery_ms;
  }

  get unsent_bytes(): number {
    return this.published - this.passed;
  }

  /** The shortest recent round trip to the server in use; 0 until enough probes have returned from it. */
  get round_trip_ms(): number {
    return this.samples_ms.length < SAMPLES.min ? 0 : Math.min(...this.samples_ms);
  }

  /** True: a probe should follow. */
  sent(bytes: number): boolean {
    this.published += bytes;
    return this.published - this.probed > BYTES_BEFORE_PROBE;
  }

  /** Sends the next probe; `send` returns false if it could not. */
  send(send: (mark: Uint8Array) => boolean): void {
    this.probed = this.published;
    // The time makes each probe unique: after a move, a message that equals an earlier one may be taken for its copy.
    const mark = new Uint8Array(16);
    const view = new DataView(mark.buffer);
    view.setFloat64(0, this.published);
    view.setFloat64(8, this.clock.now_ms());
    const received = Math.min(this.received(), this.resumed_at);
    if (send(mark)) this.in_flight.push({ sent_ms: this.clock.now_ms(), received });
    this.resumed_at = Infinity;
  }

  /** Marks the end of a stall, before the pending input is read. */
  resumed(): void {
    this.resumed_at = Math.min(this.resumed_at, this.received());
  }

  returned(mark: Uint8Array): void {
    if (mark.length >= 8) this.passed = new DataView(mark.buffer, mark.byteOffset).getFloat64(0);
    const probe = this.in_flight.shift();
    this.returned_ms = this.clock.now_ms();
    if (probe !== undefined) this.addSample(this.returned_ms - probe.sent_ms);
    this.noteProgress();
  }

  private addSample(sample_ms: number): void {
    this.roundTrip.add(sample_ms);
    this.samples_ms.push(sample_ms);
    if (this.samples_ms.length > SAMPLES.max) this.samples_ms.shift();
  }

  /** Bytes received, partial messages included. nats.js's socket is private, and changes at each reconnect. */
  private received(): number {
    const { protocol } = this.connection as { readonly protocol?: { readonly transport?: { socket?: ReadSocket } } };
    this.socket = protocol?.transport?.socket ?? this.socket;
    return this.socket?.bytesRead ?? 0;
  }

  /** Silence counts anew. */
  reconnected(): void {
    this.noteProgress();
  }

  /** The connection broke: the probes in flight will not return. */
  lost(): void {
    this.in_flight = [];
    this.samples_ms = [];
    this.resumed_at = Infinity;
    this.was_behind = false;
  }

  /**
   * Whether this process was a slow consumer; true only once. The server sends in order, so all bytes received since
   * the oldest probe was sent were queued ahead of it. A server silently closes a connection with too much pending, or
   * one that it cannot write to for too long.
   */
  fellBehind(): boolean {
    if (this.was_behind) return false;
    const since = Math.min(this.resumed_at, this.in_flight[0]?.received ?? Infinity);
    this.was_behind = (this.socket?.bytesRead ?? 0) - since >= BEHIND_BYTES;
    return this.was_behind;
  }
}
