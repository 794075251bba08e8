/** Opens a TCP socket to a NATS server, and measures how long that takes. */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { ErrorCode, NatsError } from 'nats';

/** A dial itself keeps the process busy for less than this. */
const DIAL_WORK_MS = 3;

export interface Opened {
  readonly socket: Socket;
  /** How long connecting took. */
  readonly connect_ms: number;
  /** The total idle time of the process when it began to connect. */
  readonly idleBefore_ms: number;
  /** The process was busy for most of the time that connecting took. */
  readonly wasBusy: boolean;
}

/** `signal` destroys the socket. */
export async function open({ host, port }: { host: string; port: number }, signal: AbortSignal): Promise<Opened> {
  const dialled_ms = performance.now();
  const idleBefore_ms = idle_ms();
  const socket = connect({ host, port, signal, noDelay: true }).on('error', () => undefined);
  await once(socket, 'connect').catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'ECONNREFUSED' ? NatsError.errorForCode(ErrorCode.ConnectionRefused, error) : error;
  });
  const connect_ms = performance.now() - dialled_ms;
  return { socket, connect_ms, idleBefore_ms, wasBusy: wasBusyFor(connect_ms, idleBefore_ms) };
}

/** Runtimes other than Node.js may not count idle time. */
const idle_ms = (): number => (performance as Partial<typeof performance>).nodeTiming?.idleTime ?? NaN;

/** Whether the process has worked for most of the last `elapsed_ms`. Such a time says little about the server. */
export function wasBusyFor(elapsed_ms: number, idleBefore_ms: number): boolean {
  const busy_ms = elapsed_ms - (idle_ms() - idleBefore_ms);
  return busy_ms > Math.max(DIAL_WORK_MS, elapsed_ms / 2);
}
