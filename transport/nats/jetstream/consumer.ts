/**
 * Reads a JetStream stream with a temporary pull consumer. A consumer's messages keep their subjects, so they cannot
 * come over a client's link, which tells responses apart by subject.
 *
 * JetStream is the message storage of NATS. A *stream* is a stored series of messages, and a *consumer* is a reading
 * position in it that the server keeps. A *pull* asks the consumer for its next messages.
 */
import { createInbox, type NatsConnection, nanos, nuid } from 'nats';
import { type Clock, orTimeout } from '../../../common/base/clock.js';
import { LinkError } from '../../ports/link.js';
import { Connection } from '../connection/connection.js';
import type { ConnectionOptions } from '../credentials/credentials.js';

/**
 * The messages per pull. Unless the whole stream is small, they are few, so that large messages do not clog a slow
 * network. [safety] A pull has no limit in bytes: NATS 2.9 skips the message that exceeds such a limit.
 */
const PULL_MESSAGES = { small: 256, large: 16 };
const SMALL_STREAM_BYTES = 16 * 1024 * 1024;
/** How long a pull waits at the server for further messages. */
const PULL_MS = 3_000;
/** The server deletes a consumer that was left behind after this time. */
const INACTIVE_MS = 60_000;
const PULL_EXPIRED = 408;

export interface StreamMessage {
  readonly subject: string;
  readonly sequence: number;
  /** When it was stored, by the server's clock. */
  readonly time_ms: number;
  /** A line `Name: value` for each. */
  readonly headers: string;
  readonly data: Uint8Array;
}

export interface Reading {
  readonly stream: string;
  /** The stream's state at its leader. The consumer may be on a replica that is still behind. */
  readonly state: { readonly last_seq: number; readonly bytes: number };
}

/** Yields the last message of each subject, and then the messages that were added meanwhile. Throws a LinkError. */
export async function* consumeLatest(
  options: ConnectionOptions,
  clock: Clock,
  { stream, state }: Reading,
  timeout_ms: number,
): AsyncGenerator<StreamMessage> {
  const connection = new Connection({ options, name: 'quoratectl', clock });
  await connection.open();
  const nats = connection.nats as NatsConnection;
  const name = `quorate-${nuid.next()}`;
  const consumer = `${stream}.${name}`;
  try {
    await createConsumer(nats, stream, name, timeout_ms);
    try {
      yield* pullAll(nats, clock, consumer, createInbox(options.inbox_prefix), state, timeout_ms);
    } finally {
      // If this fails, the consumer expires.
      await nats.request(`$JS.API.CONSUMER.DELETE.${consumer}`, '', { timeout: PULL_MS }).catch(() => undefined);
    }
  } finally {
    await connection.close();
  }
}

async function createConsumer(nats: NatsConnection, stream: string, name: string, timeout_ms: number): Promise<void> {
  const config = {
    name,
    deliver_policy: 'last_per_subject',
    filter_subject: '>',
    ack_policy: 'none',
    mem_storage: true,
    inactive_threshold: nanos(INACTIVE_MS),
  };
  const request = JSON.stringify({ stream_name: stream, config });
  const response = await nats
    .request(`$JS.API.CONSUMER.CREATE.${stream}.${name}`, request, { timeout: timeout_ms })
    .catch((cause: Error) => Promise.reject(new LinkError('refused', cause.message, { cause })));
  const { error } = response.json<{ error?: { description: string } }>();
  if (error !== undefined) throw new LinkError('refused', error.description);
}

async function* pullAll(
  nats: NatsConnection,
  clock: Clock,
  consumer: string,
  inbox: string,
  state: Reading['state'],
  timeout_ms: number,
): AsyncGenerator<StreamMessage> {
  const messages = nats.subscribe(inbox)[Symbol.asyncIterator]();
  const batch = PULL_MESSAGES[state.bytes <= SMALL_STREAM_BYTES ? 'small' : 'large'];
  const pull = JSON.stringify({ batch, expires: nanos(PULL_MS) });
  let delivered = 0;
  for (;;) {
    if (nats.isClosed()) throw new LinkError('disconnected', 'the connection to the NATS server was lost');
    nats.publish(`$JS.API.CONSUMER.MSG.NEXT.${consumer}`, pull, { reply: inbox });
    for (let count = 0; count < batch; count++) {
      const next = await orTimeout(clock, PULL_MS + timeout_ms, messages.next()).catch(() => undefined);
      if (next === undefined || next.done) throw new LinkError('timeout', 'its consumer does not respond');
      const { subject, headers, data, reply = '' } = next.value;
      if (headers?.code === PULL_EXPIRED && count === 0) return;
      if (headers?.code === PULL_EXPIRED) break;
      if (headers?.code)
        throw new LinkError('closed', `its consumer has failed: ${headers.description || headers.code}`);
      const { sequence, delivery, time_ms, pending } = positionIn(reply);
      delivered++;
      if (delivery !== delivered) throw new LinkError('disconnected', 'NATS has lost messages; try again');
      const lines = [...(headers ?? [])].map(([name, values]) => `${name}: ${values.join()}`);
      yield { subject, sequence, time_ms, headers: lines.join('\n'), data };
      if (pending === 0 && sequence >= state.last_seq) return;
    }
  }
}

/** A reply subject is `$JS.ACK.[DOMAIN.ACCOUNT.]STREAM.CONSUMER.COUNT.SEQUENCE.DELIVERY.TIME.PENDING…`. */
function positionIn(reply: string) {
  const tokens = reply.split('.');
  const [sequence = 0, delivery, time_ns = 0, pending] = tokens.slice(tokens.length === 9 ? 5 : 7).map(Number);
  return { sequence, delivery, time_ms: time_ns / 1e6, pending };
}
