/**
 * Limits the writes in flight that a member, a gateway or a replica forwards. The others wait in the request queue.
 * The connection sends in arrival order, so a flood of writes there would delay all clients' lease renewals.
 */
import { timeLeft, type TimeLimit } from '../../common/api/deadline.js';
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { routeOf } from '../../common/operations/registry.js';
import type { Lane } from '../../common/overload/job.js';
import { inTurn, type RequestQueue } from '../../common/overload/request-queue.js';
import { WriteWindow } from '../../common/overload/write-window.js';
import type { Answered, RequestOptions } from '../../transport/etcd-api/cluster-port.js';
import type { Request } from '../../transport/ports/client-api.js';
import { requestBytes } from '../../transport/ports/message-size.js';

/** `timeout_ms` is the time that the request has left. `onHeld` is called if a member holds the request back. */
type Send = (timeout_ms: number, onHeld?: () => void) => Promise<Answered>;

type Caller = Pick<RequestOptions, 'origin' | 'sender' | 'isPublisher' | 'trace'> & TimeLimit;

export class Forwarding {
  #writes = 0;
  #bytes = 0;
  readonly #window: WriteWindow;
  readonly #lane: Lane = { kind: 'write', hasCapacity: () => this.#window.admitsMore(this.#writes, this.#bytes) };

  /** `queueOf` is a function, because a node's queue exists only once the node runs. */
  constructor(
    private readonly clock: Clock,
    private readonly queueOf: () => RequestQueue,
  ) {
    this.#window = new WriteWindow(clock, limits.writes_forwarded_min);
  }

  inTurn(request: Request, options: Caller, send: Send): Promise<Answered> {
    const { origin = '', sender, isPublisher, deadline_ms, trace } = options;
    if (routeOf(request) !== 'propose') {
      trace?.enter('forward');
      return send(timeLeft(options, this.clock.now_ms()));
    }
    trace?.enter('queue');
    const bytes = requestBytes(request);
    const job = { client: origin, sender, isPublisher, deadline_ms, bytes };
    return inTurn(this.queueOf(), this.#lane, job, async () => {
      // A write that the leader holds for a rate limit frees its slot, so that it does not block other teams' writes.
      const release = this.#hold(bytes);
      const sent_ms = this.clock.now_ms();
      trace?.enter('forward', sent_ms);
      try {
        const answered = await send(timeLeft(options, sent_ms), release);
        this.#window.noteRoundTrip(answered.header.raft_term, this.clock.now_ms() - sent_ms);
        return answered;
      } finally {
        release();
      }
    });
  }

  #hold(bytes: number): () => void {
    let isHeld = true;
    this.#writes++;
    this.#bytes += bytes;
    return () => {
      if (!isHeld) return;
      isHeld = false;
      this.#writes--;
      this.#bytes -= bytes;
      this.queueOf().resume();
    };
  }
}
