/** Encodes only a few large answers at a time. If thousands took turns, all of them would be late. */
import type { Clock } from '../../common/base/clock.js';
import { limits } from '../../common/limits.js';
import { inTurn } from '../../common/overload/in-turn.js';
import type { Lane } from '../../common/overload/job.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { clientOf, timeLimitOf } from './headers.js';
import type { RequestMessage } from './types.js';

export class EncodingTurns {
  #running = 0;
  readonly #lane: Lane = { kind: 'read', hasCapacity: () => this.#running < limits.large_answers_encoding_max };

  constructor(
    private readonly queue: RequestQueue,
    private readonly clock: Clock,
  ) {}

  /** Rejects without calling `encode` if the answer is shed. */
  run<Encoded>(message: RequestMessage, encode: () => Promise<Encoded>): Promise<Encoded> {
    const { deadline_ms } = timeLimitOf(message, this.clock.now_ms());
    const job = { client: clientOf(message), deadline_ms, bytes: 0 };
    return inTurn(this.queue, this.#lane, job, async () => {
      this.#running++;
      try {
        return await encode();
      } finally {
        this.#running--;
        this.queue.resume();
      }
    });
  }
}
