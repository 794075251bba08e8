/**
 * Schedules a connection's sends and timeouts. It sends once at the end of an event loop turn, so that the calls of
 * that turn share a message. While calls are open, one timer runs a *sweep* over them, so no call needs a timer.
 */
import { errorOf, isError, QuorateError } from '../../common/api/errors.js';
import { stallMeter } from '../../common/base/clock.js';
import { LinkError, WithdrawnError } from '../../transport/ports/link.js';
import type { Call } from './call.js';
import { causedBy, denialIn, deniedError } from './errors.js';
import { LateResponseCheck } from './checks/late-responses.js';
import { LeaderLossCheck } from './checks/leaderless.js';
import { OneResponseCheck } from './checks/one-response.js';
import { SilentMemberCheck } from './checks/silent-member.js';
import { resetIfReplaced } from './lost-history.js';
import { resendOverdue } from './resend.js';
import { deadlineError } from './retry-policy.js';
import { sendWaiting } from './send/send.js';
import type { ConnectionState } from './state.js';

const SWEEP_MS = 10;
/** If a sweep is this late, the responses that have arrived are read first, before any call counts as overdue. */
const STALL_MS = 100;

/** Looks for one reason why calls get no response. It runs with each sweep while the connection is up. */
interface Check {
  run(now_ms: number): void;
}

export class Scheduler {
  readonly #state: ConnectionState;
  readonly #checks: readonly Check[];
  #isSendScheduled = false;
  /** The timer of the next sweep. Null once that sweep begins. */
  #timer: unknown = null;

  constructor(state: ConnectionState) {
    this.#state = state;
    const search: Check = { run: (now_ms) => state.search.run(state.link, now_ms) };
    // A replica makes these checks for its clients.
    const clusterChecks =
      state.replica === undefined
        ? [new LateResponseCheck(state), new SilentMemberCheck(state), new LeaderLossCheck(state), search]
        : [];
    this.#checks = [...clusterChecks, new OneResponseCheck(state)];
  }

  scheduleSend(): void {
    const { lifecycle, clock } = this.#state;
    if (this.#isSendScheduled || lifecycle.isClosed) return;
    this.#isSendScheduled = true;
    clock.soon(this.#send);
  }

  scheduleSweep(): void {
    const { lifecycle, calls, clock, stalls } = this.#state;
    if (this.#timer !== null || lifecycle.isClosed || calls.size === 0) return;
    stalls.expect('sweep', SWEEP_MS);
    const stalled_ms = stallMeter(clock, STALL_MS);
    this.#timer = clock.setTimeout(() => {
      if (stalled_ms() > 0) clock.soon(this.#sweep);
      else this.#sweep();
    }, SWEEP_MS);
  }

  /** Called when the last call has ended. Most calls end before their first sweep, which would be a wasted wake-up. */
  cancelSweep(): void {
    if (this.#timer !== null) this.#state.clock.clearTimeout(this.#timer);
    this.#timer = null;
    this.#state.stalls.expect('sweep', Infinity);
  }

  readonly #send = (): void => {
    const { lifecycle, link } = this.#state;
    this.#isSendScheduled = false;
    lifecycle.noteLink(link.connected);
    if (lifecycle.isPublishing) sendWaiting(this.#state);
  };

  readonly #sweep = (): void => {
    const state = this.#state;
    const { lifecycle, clock } = state;
    this.cancelSweep();
    lifecycle.noteLink(state.link.connected);
    const now_ms = clock.now_ms();
    resetIfReplaced(state, now_ms);
    state.calls.failExpired(now_ms, (call) => timeoutError(state, call));
    for (const attempt of state.attempts.values()) resendOverdue(state, attempt, now_ms);
    if (lifecycle.isPublishing) {
      if (state.queues.isAnyDue(now_ms)) this.scheduleSend();
      for (const check of this.#checks) check.run(clock.now_ms());
    }
    this.scheduleSweep();
  };
}

/** The error of a call whose deadline has passed. */
export function timeoutError(state: ConnectionState, call: Call): QuorateError {
  const { lifecycle, link, queues, search, stalls } = state;
  const { reach, indexRead } = queues.to(call.destination);
  // A write that waits for a log index reports the error of that read.
  const lastError = call.lastError ?? indexRead?.lastError;
  if (lastError instanceof WithdrawnError && !reach.isUnserved) return deniedError(call, lastError);
  const cause = lastError ?? link.trouble;
  const facts = { isConnected: lifecycle.isPublishing, isUnserved: reach.isUnserved, cause };
  const error = deadlineError(call, facts);
  const isTimeout = isError(error, 'Timeout') || isError(error, 'TimeoutDueToConnectionLost');
  if (!isTimeout || denialIn(error) !== undefined) return search.explain(error);
  const stall = stalls.between(call.deadline_ms - call.budget_ms, call.deadline_ms, cause);
  const isUnexplained = cause === undefined || (cause instanceof LinkError && cause.reason === 'timeout');
  const noLeader = reach.isSilent && reach.hasLeaderlessReport ? errorOf('NoLeader') : undefined;
  const absence = isUnexplained ? (noLeader ?? search.causeOfTimeout()) : undefined;
  return causedBy(error, stall ?? absence ?? cause ?? backlogError(state, call));
}

function backlogError({ calls }: ConnectionState, call: Call): QuorateError | undefined {
  if (call.possibleDeliveries > 0 || !calls.inFlight.isFull) return undefined;
  const text = 'the call was never sent, because too many earlier calls of this client had no response yet';
  return new QuorateError('ResourceExhausted', `quorate: client: ${text}`);
}
