/** A client's connection: runs its chart, takes calls, and checks their deadlines with one timer. */
import { createActor } from 'xstate';
import { connectionMachine } from '../../machines/client/connection.machine.js';
import { type Clock, type Random, stallMeter } from '../../common/base/clock.js';
import { asQuorateError, QuorateError } from '../../common/api/errors.js';
import type { ClientLink } from '../../transport/ports/link.js';
import type { Request } from '../../transport/ports/client-api.js';
import { rejectAtCaller } from './caller-stack.js';
import type { RequestOptions, Succeeded } from './call.js';
import { resetIfReplaced } from './lost-history.js';
import { clusterSearch, explainAbsence } from './cluster-search.js';
import { type Destination, permittedDestination } from './destination.js';
import { lateAnswerCheck } from './late-answers.js';
import { leaderLossCheck } from './leaderless.js';
import { logIn } from './login.js';
import { nearDestination } from './members/nearby.js';
import { oneResponseCheck } from './one-response.js';
import { resendOverdue } from './receive.js';
import { awaitsOutcome, closedError, deadlineError } from './retry-policy.js';
import { sendWaiting } from './send.js';
import type { ServerOptions } from './server-options.js';
import { clearTimers, type ConnectionState, type Credentials, fail, newConnectionState, setTimer } from './state.js';
import { type Submission, submit } from './submit.js';

const SWEEP_MS = 10;
/** After a longer wait for a sweep, the answers that have arrived are read before their calls count as overdue. */
const STALL_MS = 100;

export interface ConnectionParts extends ServerOptions {
  /** Makes the first connection to a server; rejects when none lets us in. */
  readonly dial: () => Promise<ClientLink>;
  readonly clock: Clock;
  readonly random: Random;
  readonly cluster: string;
  readonly replica?: string | undefined;
  readonly credentials?: Credentials | undefined;
  readonly timeout_ms: number;
  readonly watch_buffer_bytes: number;
}

export interface Connection {
  /** For code that needs more than `request`, such as watches and keepalives. */
  readonly state: ConnectionState;
  /** Makes one call. `read` converts the node's answer to the caller's result. */
  request<T>(
    request: Request,
    write: boolean,
    destination: Destination,
    options: RequestOptions | undefined,
    read: (answer: Succeeded) => T,
    attempted?: Submission['attempted'],
  ): Promise<T>;
  close(): Promise<void>;
}

/** Rejects also if the cluster refuses the login. */
export async function openConnection(parts: ConnectionParts): Promise<Connection> {
  const connection = await dialled(parts);
  const { state } = connection;
  const refusal = state.login === null ? null : await logIn(state, state.login);
  if (refusal === null) return connection;
  await connection.close();
  throw refusal;
}

/** Needs no cluster: the login waits until a member asks for it. */
export async function dialled(parts: ConnectionParts): Promise<Connection> {
  let sending = false;
  let sweepScheduled = false;
  const wake = (): void => {
    if (sending || state.closed) return;
    sending = true;
    state.clock.soon(() => {
      sending = false;
      observe();
      if (state.publishing) sendWaiting(state);
    });
  };
  const scheduleSweep = (): void => {
    if (sweepScheduled || state.closed || state.calls.size === 0) return;
    sweepScheduled = true;
    const stalled_ms = stallMeter(state.clock, STALL_MS);
    setTimer(state, () => (stalled_ms() > 0 ? state.clock.soon(sweepNow) : sweepNow()), SWEEP_MS);
  };
  const sweepNow = (): void => {
    sweepScheduled = false;
    observe();
    sweep(state);
    if (state.publishing) for (const check of checks) check(state.clock.now_ms());
    scheduleSweep();
  };
  const state = newConnectionState({ ...parts, wake, scheduleSweep });
  // A replica makes these checks for its clients.
  const clusterChecks =
    state.replica === undefined ? [lateAnswerCheck(state), leaderLossCheck(state), clusterSearch(state)] : [];
  const checks = [...clusterChecks, oneResponseCheck(state)];
  const actor = createActor(
    connectionMachine.provide({
      actions: {
        sendWaiting: wake,
        forgetSilence: () => state.members.silent_until_ms.clear(),
        endCalls: () => endCalls(state),
      },
    }),
  );
  actor.subscribe((snapshot) => (state.publishing = snapshot.hasTag('publishing')));
  /** The link has only a `connected` flag; this turns its changes into events for the chart. */
  const observe = (): void => {
    if (state.publishing === state.link.connected || state.closed) return;
    actor.send({ type: state.link.connected ? 'restored' : 'lost' });
  };
  actor.start();
  try {
    state.link = await parts.dial();
  } catch (error) {
    actor.send({ type: 'refused' });
    throw error;
  }
  actor.send({ type: 'opened' });
  const close = async (): Promise<void> => {
    if (!state.closed) actor.send({ type: 'closed' });
    await state.link.close();
  };
  closeWithLink(state, close);
  return { state, request: requestsOf(state), close };
}

const requestsOf =
  (state: ConnectionState): Connection['request'] =>
  (request, write, requested, options, read, attempted) =>
    new Promise((resolve, forward) => {
      const reject = (error: QuorateError): void =>
        state.forwardsErrors ? forward(error) : resolve(rejectAtCaller(error));
      const near = requested.type === 'leader' ? nearDestination(state, request) : undefined;
      const destination = near ?? permittedDestination(state, request.op, requested);
      const succeed = (answer: Succeeded): void => {
        try {
          resolve(read(answer));
        } catch (error) {
          reject(asQuorateError(error, 'Internal'));
        }
      };
      submit(state, { request, write, destination, options, attempted, succeed, fail: reject });
    });

function closeWithLink(state: ConnectionState, close: () => Promise<void>): void {
  void state.link.ended?.then((cause) => {
    if (state.closed) return;
    state.closedBy = new QuorateError('Canceled', cause.message, false, { cause });
    void close();
    for (const listener of state.onCutOff) listener(state.closedBy);
  });
}

function endCalls(state: ConnectionState): void {
  state.closed = true;
  clearTimers(state);
  for (const call of state.calls.values()) fail(state, call, closedError(call, state.closedBy));
}

/** Checks deadlines, unanswered attempts, and queues whose backoff is over. */
function sweep(state: ConnectionState): void {
  const now = state.clock.now_ms();
  resetIfReplaced(state, now);
  if (state.earliest_ms <= now) endOverdueCalls(state, now);
  for (const attempt of state.attempts.values()) if (attempt.overdue_ms <= now) resendOverdue(state, attempt, now);
  if (!state.publishing) return;
  for (const queue of state.queues.values()) {
    if (queue.waiting.length > 0 && queue.not_before_ms <= now) return state.wake();
  }
}

function endOverdueCalls(state: ConnectionState, now_ms: number): void {
  state.earliest_ms = Infinity;
  for (const call of state.calls.values()) {
    if (call.deadline_ms <= now_ms && awaitsOutcome(call)) call.deadline_ms = now_ms + call.budget_ms;
    if (call.deadline_ms > now_ms) state.earliest_ms = Math.min(state.earliest_ms, call.deadline_ms);
    else fail(state, call, explainAbsence(state, deadlineError(call, state.publishing, state.link.trouble)));
  }
}
