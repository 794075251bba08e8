/**
 * Distinguishes a permission that NATS has withdrawn from a permission that the user never had. A withdrawal is often a
 * mistake in a reload, which the next reload corrects, so for a while the client treats it as an outage.
 */
import type { Clock } from '../../../common/base/clock.js';

const OUTAGE_MS = 600_000;
const SUBJECTS_MAX = 256;
/** A watch stream or a large request has a subject of its own. */
const SESSION = /\.[0-9a-f]{24}$/;
/** The key under which the inbox is listed among the subjects. */
export const INBOX = '';

/** A client that may not address a member sends the same request to any member. */
const toAnyMember = (subject: string): string => subject.replace(/\.member\.[^.]+\./, '.');

export class Withdrawals {
  /** The subjects on which a request has had a response. */
  readonly #served = new Set<string>();
  /** When each of those subjects was first denied, unless it has been served since. */
  readonly #denied_ms = new Map<string, number>();

  constructor(private readonly clock: Pick<Clock, 'now_ms'>) {}

  noteServed(subject: string): void {
    if (this.#served.has(subject) && this.#denied_ms.size === 0) return;
    if (SESSION.test(subject)) return;
    for (const each of [INBOX, subject, toAnyMember(subject)]) {
      if (this.#served.size < SUBJECTS_MAX) this.#served.add(each);
      this.#denied_ms.delete(each);
    }
  }

  /** Returns whether the denial belongs to a withdrawal. The client may try new subjects during it. */
  noteDenied(subject: string): boolean {
    const now_ms = this.clock.now_ms();
    if (this.#served.has(subject) && !this.#denied_ms.has(subject)) this.#denied_ms.set(subject, now_ms);
    return this.#denied_ms.values().some((since_ms) => now_ms - since_ms < OUTAGE_MS);
  }
}
