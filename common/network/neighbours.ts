/** Detects interference from other users of a shared NATS system, and holds the advice. For nodes and `doctor`. */
import { type Clock, orTimeout } from '../base/clock.js';

/** Together the pings take longer than 600 ms, a round trip that the fixed timeouts still tolerate. */
const PINGS = 7;
const BETWEEN_PINGS_MS = 100;

/** Less traffic than this fills no link, so it does not explain a congested route. */
export const LIGHT_BYTES_PER_S = 128 * 1024;

export const ADVICE = {
  ownRoute: "give Quorate's account a route of its own (docs/shared-nats.md)",
  subscriber: 'stop that subscriber, and change the passwords unless it is denied these subjects (docs/shared-nats.md)',
  upgrade: 'upgrade to NATS 2.10.26 or newer, or keep other subscribers out of the account (docs/shared-nats.md)',
} as const;

/**
 * Whether a message is stuck on a route: it has still not arrived after both ends have responded to several pings in a
 * row. A paused process or a slow link to a server would delay the pings too. Rejects if a ping fails.
 */
export async function outlastsPings(
  clock: Clock,
  arrival: Promise<unknown>,
  pingBothEnds: () => Promise<unknown>,
): Promise<boolean> {
  const ended = Promise.allSettled([arrival]);
  for (let count = 0; count < PINGS; count++) {
    await pingBothEnds();
    if ((await orTimeout(clock, BETWEEN_PINGS_MS, ended)) !== undefined) return false;
  }
  return true;
}

/**
 * Before 2.10.26, a subscriber that stops reading holds up every publisher of its subjects for seconds. These versions
 * also report no "no responders" through an account's import.
 */
export function isOldNats(version: string): boolean {
  const [major = NaN, minor = NaN, patch = NaN] = version.split('.').map((part) => parseInt(part, 10));
  return major === 2 && (minor < 10 || (minor === 10 && patch < 26));
}
