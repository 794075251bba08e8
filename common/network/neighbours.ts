/** How a node and `doctor` recognise what other users of NATS do to the cluster, and what both advise. */
import { type Clock, orTimeout } from '../base/clock.js';

/** Together they take longer than a round trip of 600 ms, for which the fixed timers suffice. */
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
 * Whether a message waits on a route: it is still under way after both ends have responded to several pings in a row.
 * A paused process or a slow link to a server delays the pings too. Rejects if a ping does.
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
