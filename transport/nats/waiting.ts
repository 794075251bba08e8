/** Waits for a NATS server that may be gone. */
import type { NatsConnection } from 'nats';
import type { Clock } from '../../machines/common/base/clock.js';
import { LinkError } from '../ports/link.js';

/** Resolves when the server has handled what was sent. Rejects with a LinkError if the connection is lost first. */
export const flushed = (connection: NatsConnection): Promise<void> =>
  connection.flush().catch((cause: unknown) => {
    throw new LinkError('disconnected', 'the connection to the NATS server was lost', { cause });
  });

/** Resolves when `work` settles, or after `delay_ms`. */
export async function atMost(clock: Clock, delay_ms: number, work: Promise<unknown>): Promise<void> {
  let timer: unknown;
  const late = new Promise<void>((resolve) => {
    timer = clock.setTimeout(resolve, delay_ms);
  });
  await Promise.race([work, late]);
  clock.clearTimeout(timer);
}
