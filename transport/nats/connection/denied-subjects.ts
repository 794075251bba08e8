/** Remembers where NATS has denied a node's messages, as `allow_responses` does after the first response. */
import type { Clock } from '../../../common/base/clock.js';

const REMEMBERED_MS = 600_000;
/** Clients choose their inbox prefixes. */
const ROOTS_MAX = 64;

/** Each client has an inbox of its own, so only the first token counts. */
const rootOf = (subject: string): string => subject.split('.', 1)[0] ?? '';

export class DeniedSubjects {
  readonly #until_ms = new Map<string, number>();

  constructor(private readonly clock: Pick<Clock, 'now_ms'>) {}

  add(subject: string): void {
    if (this.#until_ms.size >= ROOTS_MAX) this.#until_ms.clear();
    this.#until_ms.set(rootOf(subject), this.clock.now_ms() + REMEMBERED_MS);
  }

  hasLike(subject: string): boolean {
    return this.#until_ms.size > 0 && (this.#until_ms.get(rootOf(subject)) ?? -Infinity) > this.clock.now_ms();
  }
}
