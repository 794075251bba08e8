/** How a member stops leading or serving without losing a request that it has received. */
import { limits } from '../../common/limits.js';
import type { MemberId } from '../../common/raft-types.js';
import { type Reason, REASONS } from '../../common/reasons.js';
import { failIn, postIfOpen } from '../shared/messages/dispatch.js';
import type { WriteLine } from './admission/write-line.js';
import type { Context } from './context.js';
import type { Rounds } from './rounds/rounds.js';

/**
 * Asks Raft to transfer the leadership, once the writes that this member has received are in its log, and the leases
 * are checkpointed. Until then the member serves as usual, so clients do not wait for either.
 */
export class Handover {
  #wanted: { readonly target: MemberId | null; readonly since_ms: number } | null = null;
  #awaitsCheckpoints = false;
  /** The term and the reason of the last log line. A handover that is retried is logged once. */
  #logged = '';

  constructor(
    private readonly context: Pick<Context, 'ports' | 'system' | 'status'>,
    private readonly line: Pick<WriteLine, 'oldest_ms'>,
    private readonly rounds: Pick<Rounds, 'startAll'>,
  ) {}

  /** A handover was requested, and still waits for the writes or the checkpoints. */
  get isWanted(): boolean {
    return this.#wanted !== null;
  }

  /** Without a `target`, Raft chooses the successor. A member that does not lead ignores the transfer. */
  request(target: MemberId | null, reason: Reason): void {
    const { ports, system, status } = this.context;
    const hasSuccessor = status.role === 'leader' && (status.configuration?.voters.length ?? 0) > 1;
    const attempt = `${status.serving} ${reason}`;
    if (hasSuccessor && attempt !== this.#logged) {
      this.#logged = attempt;
      ports.logger.info('handing over leadership', { code: 'leader-handover', why: REASONS[reason].why, reason });
      postIfOpen(system, 'peers', { type: 'handingOver', reason });
    }
    if (this.#wanted === null && status.serving !== null && ports.kv.leases.size > 0) {
      this.#awaitsCheckpoints = true;
      // [safety] Not in this turn, whose later requests would be logged before checkpoints that do not know of them.
      ports.clock.soon(() => postIfOpen(system, 'leaseTicker', { type: 'handingOver' }));
    }
    this.#wanted ??= { target, since_ms: ports.clock.now_ms() };
    this.startIfDue();
  }

  leasesCheckpointed(): void {
    this.#awaitsCheckpoints = false;
  }

  startIfDue(): void {
    if (this.#wanted === null) return;
    const { ports, system, status } = this.context;
    const { target, since_ms } = this.#wanted;
    const hasWork = status.serving !== null && this.line.oldest_ms <= since_ms;
    if (hasWork && ports.clock.now_ms() < since_ms + limits.work_off_max_ms) return;
    if (this.#awaitsCheckpoints && ports.clock.now_ms() < since_ms + limits.lease_handover_wait_ms) return;
    this.#wanted = null;
    this.#awaitsCheckpoints = false;
    this.rounds.startAll();
    postIfOpen(system, 'raft', { type: 'transferLeadership', target });
  }
}

/** A graceful shutdown: once leadership is handed over and every response is out, the client API is drained. */
export class Drain {
  /** The ticks for which this member has still served as leader since the shutdown began. */
  #leading_ticks = 0;
  #isRequested = false;
  #isDone = false;

  constructor(private readonly context: Pick<Context, 'ports' | 'system' | 'status'>) {}

  get isRequested(): boolean {
    return this.#isRequested;
  }

  request(): void {
    this.#isRequested = true;
  }

  /** Called only during a shutdown. `waiting` is the number of requests without a response. */
  tick(waiting: number): void {
    if (this.#isDone) return;
    const { ports, system, status } = this.context;
    const isLeading = status.serving !== null;
    if (isLeading) this.#leading_ticks++;
    const mayStillHandOver = isLeading && this.#leading_ticks <= limits.transfer_ticks_max;
    if (mayStillHandOver || waiting > 0) return;
    this.#isDone = true;
    // No other member has taken over, so the waits for locks and elections must be ended here.
    if (status.serving !== null) postIfOpen(system, 'coordination', { type: 'stopServing', term: status.serving });
    ports.clientApi
      .drain()
      .then(() => postIfOpen(system, 'node', { type: 'drained' }), failIn(system, 'requests', 'drain'));
  }
}
