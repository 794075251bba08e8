/** The pauses between the dials of one outage. They follow counts, so a change of the wall clock cannot affect them. */

/** The base of a pause grows with each failure of its kind. The pause is random, between its base and twice that. */
const PAUSES = {
  /** No server has greeted. The slow growth keeps a pause a small share of the outage so far. */
  unreachable: { first_ms: 50, growth: 1.03, last_ms: 500 },
  /** A server has refused at once. That lasts until its configuration changes. */
  refused: { first_ms: 1_000, growth: 2, last_ms: 2_000 },
  /** A login has failed slowly. The queue of logins drains only if all clients hold back. */
  overloaded: { first_ms: 1_000, growth: 2, last_ms: 8_000 },
};

export type Failure = keyof typeof PAUSES;

export interface Outage {
  readonly failures: Readonly<Record<Failure, number>>;
  /** The refusals that were retried quickly. */
  readonly quickRefusals: number;
  /** The base of the pause before the next dial. */
  readonly pause_ms: number;
}

export const NO_OUTAGE: Outage = {
  failures: { unreachable: 0, refused: 0, overloaded: 0 },
  quickRefusals: 0,
  pause_ms: 0,
};

export function basePause_ms(failure: Failure, earlier: number): number {
  const { first_ms, growth, last_ms } = PAUSES[failure];
  return Math.round(Math.min(last_ms, first_ms * growth ** earlier));
}

/**
 * The first loss has no pause, because failover waits for the next dial. A refusal is retried quickly until each of the
 * `turns` is used, because another server may accept the login.
 */
export function afterFailure(outage: Outage, failure: Failure, turns = 1): Outage {
  if (failure === 'refused' && outage.quickRefusals < turns - 1)
    return afterFailure({ ...outage, quickRefusals: outage.quickRefusals + 1 }, 'unreachable');
  const earlier = outage.failures[failure];
  const pause_ms = failure === 'unreachable' && earlier === 0 ? 0 : basePause_ms(failure, earlier);
  return { ...outage, failures: { ...outage.failures, [failure]: earlier + 1 }, pause_ms };
}
