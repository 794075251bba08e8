/** How often a node rechecks whether the other NATS servers have its account and its subscriptions. */

const PAUSE_MS = { min: 2_000, max: 60_000 };
const PAUSE_SHARE = 1 / 4;

/** The pause grows with the wait, because a server that lacks the account logs an error for each attempt. */
export const recheckPause_ms = (waited_ms: number): number =>
  Math.min(PAUSE_MS.max, Math.max(PAUSE_MS.min, Math.ceil(PAUSE_SHARE * waited_ms)));
