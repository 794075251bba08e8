/** Reads a NATS server's *greeting*: the line `INFO {…}`, which it sends to each new socket before any login. */
import type { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import { ErrorCode, NatsError, type ServerInfo } from 'nats';

/** A server's greeting is a few hundred bytes. */
const BYTES_MAX = 1024 * 1024;

/**
 * Resolves with the greeting and any bytes that came with it, and pauses the socket. The result is empty if the server
 * has sent nothing within `wait_ms`.
 */
export function readGreeting(socket: Socket, wait_ms?: number): Promise<Buffer> {
  let received = Buffer.alloc(0);
  return new Promise((resolve, reject) => {
    const closed = (): void => reject(NatsError.errorForCode(ErrorCode.ConnectionRefused));
    if (socket.destroyed) return closed();
    const finish = (): void => {
      socket.pause().off('data', read).off('error', reject).off('close', closed);
      resolve(received);
    };
    const read = (bytes: Buffer): void => {
      received = Buffer.concat([received, bytes]);
      if (received.includes('\r\n') || received.length > BYTES_MAX) finish();
    };
    const finishIfSilent = async (): Promise<void> => {
      // A timeout of the socket itself would leave a timer that each later read and write refreshes.
      await delay(wait_ms, undefined, { ref: false });
      // After a stall, the timer runs before the greeting is read.
      await nextTurn();
      if (received.length === 0) finish();
    };
    socket.on('data', read).on('error', reject).on('close', closed);
    if (wait_ms !== undefined) void finishIfSilent();
  });
}

export function infoIn(greeting: Buffer): Partial<ServerInfo> {
  const [, json] = /^INFO\s+(\{.*)\r\n/i.exec(greeting.toString()) ?? [];
  if (json === undefined) throw new Error('unexpected response from server');
  return JSON.parse(json) as Partial<ServerInfo>;
}

/** The reason in a line such as `-ERR 'maximum connections exceeded'`. */
export const refusalIn = (text: string): string | undefined => /^-ERR '(.*)'/m.exec(text)?.[1];
