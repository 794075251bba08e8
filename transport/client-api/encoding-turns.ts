/** Encodes only a few large answers at a time. If thousands took turns, all of them would be late. */
import { limits } from '../../common/limits.js';
import { inTurn } from '../../common/overload/in-turn.js';
import type { Lane } from '../../common/overload/job.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { clientOf, givenTimeout } from './headers.js';
import type { RequestMessage } from './types.js';

export class EncodingTurns {
  #running = 0;
  readonly #lane: Lane = { kind: 'read', hasCapacity: () => this.#running < limits.large_answers_encoding_max };

  constructor(private readonly queue: RequestQueue) {}

  /** Rejects without calling `encode` if the answer is shed. */
  run<Encoded>(message: RequestMessage, encode: () => Promise<Encoded>): Promise<Encoded> {
    const job = { client: clientOf(message), timeout_ms: givenTimeout(message), bytes: 0 };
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
