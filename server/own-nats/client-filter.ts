/**
 * Keeps the clients of a NATS server that we start out of each other's inboxes. They share one user, and each has a
 * random inbox. NATS permissions cannot allow `_INBOX.app.RANDOM.*` and forbid `_INBOX.app.*.*`, so this reads what
 * they send.
 */
import { createHash, timingSafeEqual } from 'node:crypto';
import { Transform } from 'node:stream';
import { GUEST, type Guests, RANDOM_TOKEN } from './guests.js';
import { APP_INBOX, DENIED_QUEUE } from './server-config.js';

/** A user's two passwords. Clients give the first, derived from the peer key. The server accepts the second. */
export interface Passwords {
  readonly shared: () => string;
  readonly direct: string;
}

/** Above the server's own `max_control_line`, so that the server itself reports a line that is slightly too long. */
const LINE_BYTES_MAX = 16 * 1024;
const CRLF = '\r\n';

/**
 * Whether a subscription may match an inbox whose random token it does not name. That token directly follows the
 * prefix, or is the second last.
 */
function reachesOthers(subject: string): boolean {
  if (!subject.startsWith(`${APP_INBOX}.`)) return false;
  const tokens = subject.slice(APP_INBOX.length + 1).split('.');
  const at = tokens.findIndex((token) => token === '*' || token === '>');
  if (at <= 0) return at === 0;
  return tokens.slice(at).join('.') !== '*' && !RANDOM_TOKEN.test(tokens[at - 1] ?? '');
}

const digest = (text: string): Buffer => createHash('sha256').update(text).digest();

interface Login {
  readonly user?: unknown;
  readonly pass?: unknown;
}

/** What one client may do. */
class Client {
  /** [safety] A guest stays one, whatever login it sends later. */
  #guest: ReturnType<Guests['admit']> | undefined;

  constructor(
    private readonly passwords: readonly Passwords[],
    private readonly guests: Guests | null,
  ) {}

  /** [safety] The server knows each user by a different password, so no client can bypass this filter. */
  logIn(given: Login): Login {
    const { user, pass } = given;
    if (this.guests !== null && !this.guests.users.some((name) => name === user)) {
      this.#guest ??= this.guests.admit();
      return { ...given, user: GUEST, pass: this.guests.password };
    }
    const known = this.passwords.find(
      ({ shared }) => typeof pass === 'string' && timingSafeEqual(digest(pass), digest(shared())),
    );
    return known ? { ...given, pass: known.direct } : given;
  }

  maySubscribe(subject: string): boolean {
    return this.#guest?.maySubscribe(subject) ?? !reachesOthers(subject);
  }

  leave(): void {
    this.#guest?.leave();
  }
}

function loginLine(json: string, client: Client): string {
  const login = client.logIn(JSON.parse(Buffer.from(json, 'latin1').toString()) as Login);
  // [safety] Lines are sent as Latin-1, in which a character such as U+010A would become the end of the line.
  return Buffer.from(JSON.stringify(login)).toString('latin1');
}

/**
 * Returns the words to forward, and how many bytes of a message follow them. Throws if the line is not NATS protocol.
 * [safety] Each line is written anew from its words, so the server cannot read it in another way.
 */
function filterLine(line: string, client: Client): { words: readonly string[]; bytes?: number } {
  const [first = '', ...rest] = line.match(/[^ \t\r]+/g) ?? [];
  const verb = first.toUpperCase();
  const subject = rest[0] ?? '';
  const last = rest.at(-1) ?? '';
  if (/^H?PUB$/.test(verb) && /^\d{1,9}$/.test(last)) return { words: [verb, ...rest], bytes: +last + CRLF.length };
  // The server then sends its own error, at a boundary between two of its messages.
  if (verb === 'SUB' && !client.maySubscribe(subject)) return { words: [verb, subject, DENIED_QUEUE, last] };
  if (['SUB', 'UNSUB', 'PING', 'PONG'].includes(verb)) return { words: [verb, ...rest] };
  if (verb.startsWith('CONNECT')) return { words: ['CONNECT', loginLine(line.slice('CONNECT'.length), client)] };
  throw new Error('not the NATS protocol');
}

/** Converts one client's bytes into the bytes for the server. It holds back at most one line. */
export function clientFilter(passwords: readonly Passwords[], guests: Guests | null = null): Transform {
  const client = new Client(passwords, guests);
  /** The part of a protocol line that has arrived so far. */
  let line = '';
  /** How much of a published message is still to come. It is passed on unread. */
  let message_bytes = 0;
  function* filter(chunk: Buffer): Generator<Buffer> {
    for (let at = 0; at < chunk.length;) {
      if (message_bytes > 0) {
        const part = chunk.subarray(at, at + message_bytes);
        at += part.length;
        message_bytes -= part.length;
        yield part;
        continue;
      }
      const end = chunk.indexOf('\n', at);
      line += chunk.toString('latin1', at, end < 0 ? chunk.length : end);
      if (line.length > LINE_BYTES_MAX) throw new Error('a protocol line is too long');
      if (end < 0) return;
      const { words, bytes = 0 } = filterLine(line, client);
      at = end + 1;
      line = '';
      message_bytes = bytes;
      yield Buffer.from(words.join(' ') + CRLF, 'latin1');
    }
  }
  return new Transform({
    transform(chunk: Buffer, _encoding, done) {
      try {
        this.push(Buffer.concat([...filter(chunk)]));
      } catch (error) {
        return done(error as Error);
      }
      done();
    },
  }).once('close', () => client.leave());
}
