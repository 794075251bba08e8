/** Encodes only a few large answers at a time. If thousands took turns, all of them would be late. */
import { originOf } from '../../common/api/origin.js';
import { limits } from '../../common/limits.js';
import { inTurn } from '../../common/overload/in-turn.js';
import type { Lane } from '../../common/overload/job.js';
import type { RequestQueue } from '../../common/overload/request-queue.js';
import { headerNames } from '../wire/codec.js';
import { givenTimeout } from './headers.js';
import type { RequestMessage } from './types.js';

export class EncodingTurns {
  #running = 0;
  readonly #lane: Lane = { hasCapacity: () => this.#running < limits.large_answers_encoding_max };

  constructor(private readonly queue: RequestQueue) {}

  /** Rejects without calling `encode` if the answer is shed. */
  run<Encoded>(message: RequestMessage, encode: () => Promise<Encoded>): Promise<Encoded> {
    const client = originOf(message.header(headerNames.client), message.inbox);
    return inTurn(this.queue, this.#lane, { client, timeout_ms: givenTimeout(message), bytes: 0 }, async () => {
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
