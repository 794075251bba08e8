/**
 * Replaces the clients' names in the watch hub's summary by aliases. [safety] The feed needs no login, and only a
 * browser that may read keys may see the tables of clients. Such a browser asks for the names behind the aliases.
 */
import { createHmac } from 'node:crypto';
import type { Inspected, InspectionFrame } from '../common/api/inspection.js';
import { realRandom } from '../server/process/clock.js';

/** The names that were used longest ago are forgotten. */
const NAMES_MAX = 1_000;

export class ClientAliases {
  /** Without it, a guessed name could be checked against its alias. */
  readonly #secret = realRandom.bytes(16);
  readonly #names = new Map<string, string>();

  hide(frame: InspectionFrame): InspectionFrame {
    return { ...frame, events: frame.events.map((event) => this.#hideIn(event)) };
  }

  /** [safety] Give them only to a page that may read keys. */
  names(): readonly (readonly [alias: string, name: string])[] {
    return [...this.#names];
  }

  #hideIn(event: Inspected): Inspected {
    if (event.type !== 'quorate.standing' || event.actors?.watchHub === undefined) return event;
    const { watchHub } = event.actors;
    const slowest = watchHub.slowest.map((watcher) => ({ ...watcher, client: this.#aliasOf(watcher.client) }));
    return { ...event, actors: { ...event.actors, watchHub: { ...watchHub, slowest } } };
  }

  #aliasOf(name: string): string {
    const alias = `client ${createHmac('sha256', this.#secret).update(name).digest('hex').slice(0, 8)}`;
    this.#names.delete(alias);
    this.#names.set(alias, name);
    const [oldest = ''] = this.#names.keys();
    if (this.#names.size > NAMES_MAX) this.#names.delete(oldest);
    return alias;
  }
}
