/**
 * When nodes, gateways, replicas and clients dial NATS again. It counts failures and reads no clock, so a change of the
 * wall clock cannot affect it.
 */
import type { Random } from '../../common/base/clock.js';
import { LinkError } from './link.js';

/** A server that does not greet is probably down. */
export const GREETING_TIMEOUT_MS = 2_000;
/** As in nats.js. An auth callout goes on checking a login that was abandoned, so impatience only adds to its work. */
export const LOGIN_TIMEOUT_MS = 20_000;
/** A login that fails after this time has probably waited in a queue. */
export const SLOW_LOGIN_MS = 1_000;
/**
 * NATS drops a login that comes before its auth callout is back, and says so only after its own timeout. So a login
 * without an answer is repeated at this interval. It is just above the default of that timeout.
 */
export const REPEAT_LOGIN_MS = 2_100;
/** How often in one outage. A login that only waits in a queue looks the same, and each repeat lengthens the queue. */
export const LOGIN_REPEATS = { urgent: 4, otherwise: 1 };
/** The loss of a connection that is younger than this counts as one more failure of the same outage. */
export const STABLE_MS = 1_000;

/** A pause is random, between its base and twice that. The base grows with each failure of the kind. */
const PAUSES = {
  /** No server has greeted. The slow growth keeps a pause a small share of the outage so far. */
  unreachable: { first_ms: 50, growth: 1.03, last_ms: 500 },
  /** A server has refused at once. That lasts until its configuration changes. */
  refused: { first_ms: 1_000, growth: 2, last_ms: 2_000 },
  /** A login has failed slowly. The queue of logins drains only if all clients hold back. */
  overloaded: { first_ms: 1_000, growth: 2, last_ms: 8_000 },
};

export type Failure = keyof typeof PAUSES;

/** A failed dial. */
export class DialError extends LinkError {
  constructor(
    readonly failure: Failure,
    ...error: ConstructorParameters<typeof LinkError>
  ) {
    super(...error);
  }
}

export function failureOf(error: unknown): Failure {
  if (error instanceof DialError) return error.failure;
  return error instanceof LinkError && error.reason !== 'disconnected' ? 'refused' : 'unreachable';
}

/** Whether a process that starts should keep dialling. An auth callout that runs out of time causes a refusal too. */
export const mayPass = (error: unknown): error is LinkError =>
  error instanceof LinkError && (error.reason === 'disconnected' || failureOf(error) === 'overloaded');

/** The pauses of one outage. */
export class Backoff {
  readonly #failures = { unreachable: 0, refused: 0, overloaded: 0 };

  /** The first `quick_refusals` are retried quickly, as when another server may accept the login. */
  constructor(
    private readonly random: Pick<Random, 'below'>,
    private quick_refusals = 0,
  ) {}

  /** The pause before the next dial. There is none after the first loss, because failover waits for that dial. */
  next_ms(failure: Failure): number {
    if (failure === 'refused' && this.quick_refusals > 0) {
      this.quick_refusals--;
      return this.next_ms('unreachable');
    }
    const earlier = this.#failures[failure];
    this.#failures[failure]++;
    if (failure === 'unreachable' && earlier === 0) return 0;
    const { first_ms, growth, last_ms } = PAUSES[failure];
    const base_ms = Math.round(Math.min(last_ms, first_ms * growth ** earlier));
    return this.random.below(base_ms, 2 * base_ms);
  }
}
