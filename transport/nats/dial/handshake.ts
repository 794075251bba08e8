/**
 * Gets the greeting of a NATS server, with TLS as that server is set up. Most servers greet in plain text, and say
 * there whether TLS follows. A server with `handshake_first` is silent until the client starts TLS. Nothing tells the
 * two kinds apart in advance, so a server that stays silent for a moment is taken for the second kind.
 */
import type { Socket } from 'node:net';
import { ErrorCode, NatsError } from 'nats';
import type { RoundTrip } from '../../../common/network/round-trip.js';
import { isCertificateError } from '../errors.js';
import { infoIn, readGreeting, refusalIn } from './greeting.js';
import { open, type Opened, wasBusyFor } from './open.js';
import { startTls, type TlsTarget } from './start-tls.js';

/**
 * The wait for a plain greeting. A wrong guess costs a second connection and a line in the server's log, so the wait is
 * longer where nothing suggests TLS. A server waits two seconds for TLS by default.
 */
const GREETING_MS = { tlsDemanded: 100, otherwise: 400 };
/** Connecting takes one round trip, and the greeting another. A longer time comes from a lost packet or a stall. */
const ROUND_TRIP_MS_MAX = 800;

export interface Target extends TlsTarget {
  readonly host: string;
  readonly port: number;
  /** Gets the time that connecting took. */
  readonly roundTrip?: RoundTrip;
  /** Gets the certificate error of a silent server, if the dial goes on in plain text. */
  readonly guessFailed?: ((error: unknown) => void) | undefined;
}

interface Greeted {
  /** Paused. */
  readonly socket: Socket;
  /** The line `INFO {…}`, and any bytes received after it. */
  readonly greeting: Buffer;
}

export interface Measured extends Greeted {
  /** Half the time until the greeting, which a proxy cannot send by itself. If TLS comes first, the time to connect. */
  readonly round_trip_ms: number;
  /** The process was busy for most of that time, so the server may be much nearer. */
  readonly wasBusy: boolean;
}

/** `signal` destroys the socket. */
export async function handshake(opened: Opened, target: Target, signal: AbortSignal): Promise<Measured> {
  const { socket, connect_ms } = opened;
  const waitBegan_ms = performance.now();
  const round_trip_ms = Math.min(ROUND_TRIP_MS_MAX, Math.round(connect_ms));
  target.roundTrip?.add(round_trip_ms);
  const wait_ms = round_trip_ms + (target.tls === undefined ? GREETING_MS.otherwise : GREETING_MS.tlsDemanded);
  const greeting = await readGreeting(socket, wait_ms);
  if (greeting.length === 0) {
    const greeted = await tlsThenGreeting(socket, target, signal);
    return { ...greeted, round_trip_ms: connect_ms, wasBusy: opened.wasBusy };
  }
  const greeting_ms = connect_ms + performance.now() - waitBegan_ms;
  const wasBusy = wasBusyFor(greeting_ms, opened.idleBefore_ms);
  const greeted = await tlsIfNeeded(socket, greeting, target);
  return { ...greeted, round_trip_ms: greeting_ms / 2, wasBusy };
}

/** For a silent server. If TLS fails, a second socket waits for a plain greeting, however long that takes. */
async function tlsThenGreeting(plain: Socket, target: Target, signal: AbortSignal): Promise<Greeted> {
  try {
    const socket = await startTls(plain, target);
    return { socket, greeting: await readGreeting(socket) };
  } catch (error) {
    if (signal.aborted) throw error;
    if (isCertificateError(error)) {
      if (target.tls !== undefined) throw error;
      // A server with a TLS fallback may need no TLS once it has greeted.
      target.guessFailed?.(error);
    }
    const { socket } = await open(target, signal);
    return tlsIfNeeded(socket, await readGreeting(socket), target);
  }
}

/** For a server that has greeted in plain text. Starts TLS if either side demands it. */
async function tlsIfNeeded(plain: Socket, greeting: Buffer, target: Target): Promise<Greeted> {
  try {
    const { tls_required = false, tls_available = false } = infoIn(greeting);
    if (!tls_required && target.tls === undefined) return { socket: plain, greeting };
    if (!tls_required && !tls_available) throw new NatsError('tls', ErrorCode.ServerOptionNotAvailable);
    const refusal = refusalIn(greeting.toString());
    if (refusal !== undefined) throw new Error(refusal);
    // [safety] Further plain-text bytes must not be mistaken for bytes received over TLS.
    const firstLine = greeting.subarray(0, greeting.indexOf('\r\n') + 2);
    return { socket: await startTls(plain, target), greeting: firstLine };
  } catch (error) {
    plain.destroy();
    if ((error as NodeJS.ErrnoException).code !== 'ERR_SSL_WRONG_VERSION_NUMBER') throw error;
    throw new Error('the server refused before the TLS handshake; it may have too many connections', { cause: error });
  }
}
