/**
 * Fails calls early when the cluster has lost its leader. Calls are retried through an election or a restart, but not
 * once a member reports that there has been no leader for longer than an election takes.
 *
 * Failing early also needs "no responders" from NATS. If requests only go unanswered, the leader may be slow and the
 * reporting member cut off. The calls then time out, and the report is only the error's cause.
 *
 * Calls wait in one *queue* for each destination. A queue is *unserved* when NATS reports no responders for it, and
 * *silent* when its requests get no response at all.
 */
import { errorOf } from '../../../common/api/errors.js';
import type { StatusResult } from '../../../common/operations/status.js';
import { LinkError } from '../../../transport/ports/link.js';
import { leaderlessSubject } from '../../../transport/subjects.js';
import { decodeAnswer, encodeRequest } from '../../../transport/wire/codec.js';
import type { Call } from '../call.js';
import { outcomeError } from '../errors.js';
import type { SendQueue } from '../send/send-queue.js';
import type { ConnectionState } from '../state.js';

const REQUEST_TIMEOUT_MS = 500;
/** Pause after a request without a response, which means an ordinary election, or that no member is running. */
const RETRY_MS = 200;

type StatusParts = Pick<ConnectionState, 'link' | 'cluster' | 'identity' | 'queues'>;
type LeaderLossParts = StatusParts & Pick<ConnectionState, 'clock' | 'members' | 'attempts'>;

/** The status of a member that has been leaderless for longer than an election. Otherwise null, or a rejection. */
export async function requestLeaderlessStatus({
  link,
  cluster,
  identity,
  queues,
}: StatusParts): Promise<StatusResult | null> {
  const body = encodeRequest({ op: 'maintenance.status', body: {} }, 'msgpack');
  const headers = new Map<string, string>();
  identity.addTo(headers);
  const timeout_ms = REQUEST_TIMEOUT_MS + queues.round_trip_timeout_ms;
  const response = await link.request(leaderlessSubject(cluster), body, headers, timeout_ms);
  const status = decodeAnswer('maintenance.status', response.body);
  if (!status.ok || 'truncated' in status || status.result.op !== 'maintenance.status') return null;
  return status.result.body;
}

export class LeaderLossCheck {
  readonly #parts: LeaderLossParts;
  /** When the status may be requested again. Infinity while a request is open. */
  #next_ms = 0;
  #wasDenied = false;

  constructor(parts: LeaderLossParts) {
    this.#parts = parts;
  }

  /** While calls wait for a leader, asks whether a member has long been leaderless. One request at a time. */
  run(now_ms: number): void {
    const { queues, clock } = this.#parts;
    if (this.#next_ms > now_ms) return;
    if (![...queues.values()].some((queue) => waitsForLeader(queue) || this.#isUnexplained(queue))) return;
    this.#next_ms = Infinity;
    const allowNext = (error?: unknown): void => {
      this.#wasDenied ||= error instanceof LinkError && error.reason === 'denied';
      this.#next_ms = Math.min(this.#next_ms, clock.now_ms() + RETRY_MS);
    };
    // Without a responder, or without permission for the request, the calls keep waiting.
    this.#failCallsIfLeaderless().then(allowNext, allowNext);
  }

  /** Silence usually means a slow member, so it is no reason to use a subject that NATS may deny. */
  #isUnexplained(queue: SendQueue): boolean {
    if (this.#parts.link.isOpenToAll !== true || this.#wasDenied) return false;
    if (!queue.reach.isSilent || queue.reach.hasLeaderlessReport || !needsLeader(queue)) return false;
    return this.#parts.attempts.values().some((attempt) => attempt.queue === queue);
  }

  async #failCallsIfLeaderless(): Promise<void> {
    const { members, queues } = this.#parts;
    const status = await requestLeaderlessStatus(this.#parts);
    if (status === null) return;
    // This member can still serve requests that need no leader.
    members.noteRunning(status.name);
    for (const queue of queues.values()) {
      // Calls that waited behind a resend get their own attempt first.
      const { awaitsResend } = queue;
      if (needsLeader(queue)) queue.reach.note('leaderless');
      if (awaitsResend || !waitsForLeader(queue)) continue;
      for (const call of [...queue.waiting.all])
        if (mayFailEarly(call)) call.fail(outcomeError(call, errorOf('NoLeader')));
    }
    this.#next_ms = 0;
  }
}

const mayFailEarly = (call: Call): boolean => !call.settled && !call.awaitsOutcome;

/** Whether the queue's calls wait for a leader, and the NATS server says that there is none. */
const waitsForLeader = (queue: SendQueue): boolean =>
  queue.reach.isUnserved && queue.waiting.all.some(mayFailEarly) && needsLeader(queue);

const needsLeader = ({ destination }: SendQueue): boolean =>
  destination.type === 'leader' || (destination.type === 'single' && destination.member === undefined);
