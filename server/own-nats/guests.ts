/** Guests are NATS clients without credentials. They may send requests, but may not read those of other clients. */
import { randomBytes } from 'node:crypto';

export const GUEST = 'guest';
/** The random token of an inbox, as most NATS libraries generate it. */
export const RANDOM_TOKEN = /^[A-Za-z\d]{22,}$/;
/** Some libraries have a shorter random token. It is still longer than the names in common inbox prefixes. */
const SHORT_TOKEN_LENGTH = 16;
/** A connection has one inbox for its requests, and few others. */
const HELD_INBOXES_MAX = 64;

const isWildcard = (token: string): boolean => token === '*' || token === '>';

export class Guests {
  /** The password of the NATS user `guest`, which the client port fills in. */
  readonly password = randomBytes(32).toString('hex');
  /** The inboxes of all connections, each without its wildcard. */
  readonly #held = new Set<string>();

  /** `users` are the server's other users. A client that names one of them needs its password. */
  constructor(
    private readonly cluster: string,
    readonly users: readonly string[],
  ) {}

  /**
   * The check of one connection's subscriptions. [safety] Whoever gets a request also learns the sender's inbox, so an
   * inbox belongs to one connection at a time.
   */
  admit() {
    const own = new Set<string>();
    return {
      /** Throws for a held inbox: a client that has reconnected too early then tries again. */
      maySubscribe: (subject: string): boolean => {
        const tokens = subject.split('.');
        if (tokens[0] !== '_INBOX') return this.#isPublic(tokens);
        const at = tokens.findIndex(isWildcard);
        if (at >= 0 && !isOneInbox(tokens, at)) return false;
        const stems = tokens.map((_, length) => tokens.slice(0, length).join('.'));
        if (stems.some((stem) => this.#held.has(stem) && !own.has(stem))) throw new Error('the inbox is in use');
        const stem = stems[at];
        if (stem !== undefined && own.size < HELD_INBOXES_MAX) [own, this.#held].forEach((set) => set.add(stem));
        return true;
      },
      leave: (): void => own.forEach((stem) => this.#held.delete(stem)),
    };
  }

  /** The event feed, and the subjects of other programs. */
  #isPublic(tokens: readonly string[]): boolean {
    const [first = '', second = '', service = ''] = tokens;
    if (first === this.cluster) return second === 'events' || second === 'beat';
    if (first === '$SRV') return second !== '>' && !isWildcard(service) && !/^quorate(-|$)/.test(service);
    // Nodes respond only below _INBOX. This refusal tells a client with another prefix so at once.
    if (/\.[A-Za-z\d]{22}\.\*$/.test(tokens.join('.'))) return false;
    return !isWildcard(first) && first !== '_quorate';
  }
}

/** Whether a random token comes directly before the first wildcard, which is at `at`. */
function isOneInbox(tokens: readonly string[], at: number): boolean {
  const before = tokens[at - 1] ?? '';
  return RANDOM_TOKEN.test(before) || (tokens.slice(at).join('.') === '*' && before.length >= SHORT_TOKEN_LENGTH);
}
