/**
 * Reads a JetStream key-value bucket: the subjects of its stream, and the last message of each. These requests go to
 * the stream's leader, so no answer is stale, and they create no consumer.
 */
import { fromText } from '../../../../common/base/bytes.js';
import { counted } from '../../../../common/text/amounts.js';
import { LinkError } from '../../../../transport/ports/link.js';
import type { Connection } from '../../cluster/connect.js';
import { badArguments, CommandFailure, exitCodes } from '../../command-error.js';
import type { Source } from './entries.js';

/** The answers of this many reads fit the NATS server's `max_pending`. */
const PARALLEL_READS = 16;
/** Pages of subjects are found by position, which shifts when keys expire. So they overlap by this many. */
const OVERLAP_SUBJECTS = 1_000;
const STREAM_NOT_FOUND = 10059;
const MESSAGE_NOT_FOUND = 10037;
/** A deleted, purged or expired key ends with a message that has one of these headers. */
const IS_GONE = /^(KV-Operation: *(DEL|PURGE)|Nats-Marker-Reason:)/im;
const HAS_TTL = /^Nats-TTL: *(?!never)\S/im;

interface Answer {
  readonly error?: { readonly err_code?: number; readonly description?: string };
}

interface StreamInfo extends Answer {
  readonly config: { readonly max_age?: number };
  readonly state: { readonly last_seq: number; readonly subjects?: Readonly<Record<string, number>> };
  /** The number of subjects on all pages. */
  readonly total?: number;
}

interface StoredMessage extends Answer {
  /** Headers and data are in base64. */
  readonly message?: { readonly hdrs?: string; readonly data?: string };
}

export function jetStreamSource(name: string, connect: () => Promise<Connection>): Source {
  if (!/^[\w-]+$/.test(name)) {
    throw badArguments(`${JSON.stringify(name)} is no bucket name; a name has only letters, digits, - and _`);
  }
  return async (add) => {
    const bucket = new Bucket(name, await connect());
    const before = await bucket.info();
    let expiring = 0;
    const copy = async (subject: string): Promise<void> => {
      const message = await bucket.lastMessage(subject);
      const headers = Buffer.from(message?.hdrs ?? '', 'base64').toString();
      if (message === undefined || IS_GONE.test(headers)) return;
      if (before.config.max_age || HAS_TTL.test(headers)) expiring += 1;
      // In a mirror, the subjects have the name of the original bucket.
      const key = fromText(subject.replace(/^\$KV\.[^.]+\./, ''));
      add({ key, value: Buffer.from(message.data ?? '', 'base64'), isLeased: false });
    };
    for await (const subjects of bucket.subjects()) {
      for (let at = 0; at < subjects.length; at += PARALLEL_READS) {
        await Promise.all(subjects.slice(at, at + PARALLEL_READS).map(copy));
      }
    }
    const after = await bucket.info();
    const warnings: string[] = [];
    if (expiring > 0) warnings.push(`the TTL of ${counted(expiring, 'key')} is not imported: the copies never expire`);
    if (after.state.last_seq !== before.state.last_seq) {
      warnings.push('the bucket changed while it was read; stop its writers, and import it again with --overwrite');
    }
    return warnings;
  };
}

class Bucket {
  constructor(
    private readonly name: string,
    private readonly connection: Pick<Connection, 'requestNats'>,
  ) {}

  info(request = {}): Promise<StreamInfo> {
    return this.#request('STREAM.INFO', request);
  }

  /** Undefined if the key has expired since it was listed. */
  async lastMessage(subject: string): Promise<StoredMessage['message']> {
    const { message } = await this.#request<StoredMessage>('STREAM.MSG.GET', { last_by_subj: subject });
    return message;
  }

  /** Yields each subject once, in pages. The server sorts them by their bytes. */
  async *subjects(): AsyncGenerator<readonly string[]> {
    let offset = 0;
    let last = '';
    for (;;) {
      const { state, total = 0 } = await this.info({ subjects_filter: '>', offset });
      const page = Object.keys(state.subjects ?? {});
      const firstNew = page.findIndex((subject) => Buffer.compare(Buffer.from(subject), Buffer.from(last)) > 0);
      const hasGap = offset > 0 && (firstNew === 0 || page.length === 0);
      if (hasGap) throw this.#failure('too many of its keys were removed while it was read; try again');
      if (firstNew >= 0) {
        yield page.slice(firstNew);
        last = page.at(-1) ?? last;
      }
      if (offset + page.length >= total) return;
      offset += page.length - Math.min(OVERLAP_SUBJECTS, Math.floor(page.length / 2));
    }
  }

  async #request<T extends Answer>(operation: string, request: object): Promise<T> {
    const subject = `$JS.API.${operation}.KV_${this.name}`;
    const body = await this.connection
      .requestNats(subject, fromText(JSON.stringify(request)))
      .catch((error: unknown) => {
        if (!(error instanceof LinkError)) throw error;
        const isOff = error.reason === 'noResponders';
        throw this.#failure(isOff ? 'JetStream is not enabled for this NATS server or account' : error.message);
      });
    const answer = JSON.parse(Buffer.from(body).toString()) as T;
    const { error } = answer;
    if (error === undefined || error.err_code === MESSAGE_NOT_FOUND) return answer;
    if (error.err_code === STREAM_NOT_FOUND)
      throw this.#failure('this NATS account has no such bucket; see nats kv ls');
    throw this.#failure(error.description ?? 'JetStream answered with an error');
  }

  #failure(reason: string): CommandFailure {
    return new CommandFailure(exitCodes.error, `cannot read the JetStream bucket "${this.name}": ${reason}`);
  }
}
