/**
 * Reads a JetStream key-value bucket: the last message of each subject of its stream.
 *
 * Responses of JetStream's API may exceed `max_payload`, at which a leaf node drops its connection to the hub. So the
 * subjects are never listed, and the messages come from a consumer. If there can be no consumer, as for a NATS user who
 * may not create one, each message is requested from the API.
 */
import { fromText } from '../../../../common/base/bytes.js';
import { counted } from '../../../../common/text/amounts.js';
import { SECOND_MS } from '../../../../common/text/durations.js';
import { readDurationMs } from '../../../../server/config/spellings.js';
import { realClock } from '../../../../server/system/clock.js';
import type { StreamMessage } from '../../../../transport/nats/jetstream/consumer.js';
import { LinkError } from '../../../../transport/ports/link.js';
import type { Connection } from '../../cluster/connect.js';
import { badArguments, CommandFailure, exitCodes } from '../../command-error.js';
import type { Source } from './entries.js';

/** The answers of this many reads fit the NATS server's `max_pending`. */
const PARALLEL_READS = 16;
/** Writers may be faster than the import. It follows them for at most this many messages beyond the bucket's size. */
const EXTRA_MESSAGES_MAX = 10_000;
const STREAM_NOT_FOUND = 10059;
const MESSAGE_NOT_FOUND = 10037;
/** A deleted, purged or expired key ends with a message that has one of these headers. */
const IS_GONE = /^(KV-Operation: *(DEL|PURGE)|Nats-Marker-Reason:)/im;
const OWN_TTL = /^Nats-TTL: *(\S+)/im;

interface Answer {
  readonly error?: { readonly err_code?: number; readonly description?: string };
}

/** A stream from which the bucket copies its messages. */
interface Upstream extends Answer {
  readonly name: string;
  /** In messages. */
  readonly lag: number;
  /** The time since the last contact; negative if there was none. */
  readonly active: number;
}

interface StreamInfo extends Answer {
  /** The server's time, since NATS 2.10. */
  readonly ts?: string;
  /** `max_age` is in nanoseconds. */
  readonly config: { readonly max_age?: number; readonly max_msgs_per_subject?: number };
  readonly state: {
    readonly messages: number;
    readonly bytes: number;
    readonly last_seq: number;
    readonly num_subjects?: number;
  };
  readonly mirror?: Upstream;
  readonly sources?: readonly Upstream[];
}

interface StoredMessage extends Answer {
  /** Headers and data are in base64. */
  readonly message?: {
    readonly subject: string;
    readonly seq: number;
    readonly time: string;
    readonly hdrs?: string;
    readonly data?: string;
  };
}

/** `prefix` is put before each key. */
export function jetStreamSource(name: string, prefix: string, connect: () => Promise<Connection>): Source {
  if (!/^[\w-]+$/.test(name)) {
    throw badArguments(`${JSON.stringify(name)} is no bucket name; a name has only letters, digits, - and _`);
  }
  return async (add) => {
    const bucket = new Bucket(name, await connect());
    const before = await bucket.info();
    const skew_ms = before.ts === undefined ? 0 : Date.parse(before.ts) - realClock.wall_ms();
    const problems = upstreamProblems(before);
    if (before.state.messages === 0 && problems.length > 0) throw bucket.failure(`${problems[0]}, and is empty`);
    const seen = new Set<string>();
    let isChanged = false;
    let left = 2 * before.state.messages + EXTRA_MESSAGES_MAX;
    for await (const { subject, time_ms, headers, data } of bucket.messages(before)) {
      left -= 1;
      if (left < 0) break;
      const isRepeated = seen.has(subject);
      seen.add(subject);
      isChanged ||= isRepeated;
      if (isRepeated || IS_GONE.test(headers)) continue;
      const left_ms = time_ms + lifetimeOf(before, headers) - (realClock.wall_ms() + skew_ms);
      // In a mirror, the subjects have the name of the original bucket.
      const key = fromText(prefix + subject.replace(/^\$KV\.[^.]+\./, ''));
      add({ key, value: data, isLeased: false, ttl_ms: left_ms === Infinity ? undefined : left_ms });
    }
    const { last_seq, num_subjects = 0 } = (await bucket.info()).state;
    isChanged ||= last_seq !== before.state.last_seq;
    if (!isChanged && seen.size < num_subjects) {
      throw bucket.failure(`only ${seen.size} of its ${counted(num_subjects, 'key')} have arrived; try again`);
    }
    const doubts = problems.map((problem) => `${problem}, so keys may be missing or old`);
    if (isChanged) {
      doubts.push('the bucket changed while it was read; stop its writers, and import it again with --overwrite');
    }
    return { doubts };
  };
}

/** How long a message is kept, in milliseconds. Its own TTL is `never`, a number of seconds or a duration. */
function lifetimeOf({ config }: StreamInfo, headers: string): number {
  const own = OWN_TTL.exec(headers)?.[1] ?? '0';
  if (own.toLowerCase() === 'never') return Infinity;
  const own_ms = /^\d+$/.test(own) ? Number(own) * SECOND_MS : readDurationMs(own);
  return Math.min(own_ms || Infinity, (config.max_age || Infinity) / 1e6);
}

/** Why a bucket that mirrors other streams may lack keys. */
function upstreamProblems({ mirror, sources = [] }: StreamInfo): string[] {
  return [...(mirror ? [mirror] : []), ...sources].flatMap(({ name, lag, active, error }) => {
    const source = `its source, the stream "${name}"`;
    if (error !== undefined || active < 0) {
      return `the bucket cannot reach ${source} (${error?.description ?? 'no contact yet'})`;
    }
    return lag > 0 ? `the bucket is ${counted(lag, 'message')} behind ${source}` : [];
  });
}

class Bucket {
  constructor(
    private readonly name: string,
    private readonly connection: Pick<Connection, 'requestNats' | 'consumeLatest'>,
  ) {}

  info(): Promise<StreamInfo> {
    return this.#request('STREAM.INFO', {});
  }

  /** The last message of each subject. A subject that is written meanwhile may come again. */
  async *messages(info: StreamInfo): AsyncGenerator<StreamMessage> {
    if (info.state.messages === 0) return;
    let hasConsumer = false;
    try {
      for await (const message of this.connection.consumeLatest({ stream: `KV_${this.name}`, state: info.state })) {
        hasConsumer = true;
        yield message;
      }
    } catch (error) {
      if (!(error instanceof LinkError)) throw error;
      if (hasConsumer) throw this.failure(error.message);
      yield* this.#requestEach(info);
    }
  }

  /** Walks through the stream. Requests for sequences in a gap all get the same message, so fewer are sent there. */
  async *#requestEach({ config, state }: StreamInfo): AsyncGenerator<StreamMessage> {
    const seen = new Set<string>();
    let sequence = 1;
    let length = 1;
    for (;;) {
      const requests = Array.from({ length }, (_, at) => this.#get({ seq: sequence + at, next_by_subj: '>' }));
      const found = (await Promise.all(requests)).flat();
      if (found.length === 0) return;
      const bySubject = new Map(found.map((message) => [message.subject, message]));
      const unseen = [...bySubject.values()].filter(
        (each) => !seen.has(each.subject) || each.sequence > state.last_seq,
      );
      for (const { subject } of unseen) seen.add(subject);
      if (config.max_msgs_per_subject === 1) yield* unseen;
      else yield* (await Promise.all(unseen.map(({ subject }) => this.#get({ last_by_subj: subject })))).flat();
      const sequences = new Set(found.map((message) => message.sequence));
      sequence = Math.max(...sequences) + 1;
      length = Math.min(PARALLEL_READS, 2 * sequences.size);
    }
  }

  /** Empty if there is no such message. */
  async #get(request: object): Promise<readonly StreamMessage[]> {
    const { message } = await this.#request<StoredMessage>('STREAM.MSG.GET', request);
    if (message === undefined) return [];
    const { subject, seq, time, hdrs = '', data = '' } = message;
    const headers = Buffer.from(hdrs, 'base64').toString();
    return [{ subject, sequence: seq, time_ms: Date.parse(time), headers, data: Buffer.from(data, 'base64') }];
  }

  async #request<T extends Answer>(operation: string, request: object): Promise<T> {
    const subject = `$JS.API.${operation}.KV_${this.name}`;
    const body = await this.connection
      .requestNats(subject, fromText(JSON.stringify(request)))
      .catch((error: unknown) => {
        if (!(error instanceof LinkError)) throw error;
        const isOff = error.reason === 'noResponders';
        throw this.failure(isOff ? 'JetStream is not enabled for this NATS server or account' : error.message);
      });
    const answer = JSON.parse(Buffer.from(body).toString()) as T;
    const { error } = answer;
    if (error === undefined || error.err_code === MESSAGE_NOT_FOUND) return answer;
    if (error.err_code === STREAM_NOT_FOUND) throw this.failure('this NATS account has no such bucket; see nats kv ls');
    throw this.failure(error.description ?? 'JetStream answered with an error');
  }

  failure(reason: string): CommandFailure {
    return new CommandFailure(exitCodes.error, `cannot read the JetStream bucket "${this.name}": ${reason}`);
  }
}
