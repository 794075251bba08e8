/**
 * Ends a connection that was opened only for its greeting.
 *
 * The server closes its side one round trip later. So a process that was too busy to time the greeting gets a second
 * measurement without a second connection, at a moment that it can choose.
 */
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn, setTimeout as delay } from 'node:timers/promises';
import type { ServerInfo } from 'nats';

/** The socket counts towards `max_connections` meanwhile. NATS waits two seconds for credentials by default. */
export const HELD_MS_MAX = { authRequired: 1_000, otherwise: 5_000 };
const SHORT_PAUSE_MS = 4;
/** The process is calm if a short pause takes less than this. */
const CALM_MS = 8;

/** Unlike `destroy`, this lets the end of a TLS handshake reach the server. The dial's signal still destroys it. */
export function hangUp(socket: Socket): void {
  socket.unref().resume().end();
}

/**
 * Hangs up once the process is calm, and resolves with the round trip. If load hides this one too, it is taken to be
 * `CALM_MS`. Then only a process whose own server is far dials again.
 */
export async function timeHangUp(socket: Socket, { auth_required }: Partial<ServerInfo>): Promise<number> {
  socket.unref().resume();
  await becomesCalm(HELD_MS_MAX[auth_required === true ? 'authRequired' : 'otherwise']);
  if (!socket.readable) return CALM_MS;
  const start_ms = performance.now();
  hangUp(socket);
  const ended = Promise.allSettled([once(socket, 'close')]).then(() => performance.now() - start_ms);
  // The hang-up is sent in the next turn of the event loop.
  await nextTurn();
  await shortPause();
  return socket.readable ? ended : Math.min(await ended, CALM_MS);
}

/** Waits until the event loop turns quickly. A lag below `tolerated_ms` does not count. */
export async function becomesCalm(wait_ms_max: number, tolerated_ms = 0): Promise<boolean> {
  const deadline_ms = performance.now() + wait_ms_max;
  while (performance.now() < deadline_ms) {
    const start_ms = performance.now();
    await shortPause();
    if (performance.now() - start_ms < Math.max(CALM_MS, tolerated_ms)) return true;
  }
  return false;
}

async function shortPause(): Promise<void> {
  await delay(SHORT_PAUSE_MS, undefined, { ref: false });
  // After a stall, the timer runs before the input is read.
  await nextTurn();
}
