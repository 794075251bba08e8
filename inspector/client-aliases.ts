/**
 * Replaces the clients' names by aliases in the watch hub's summary, and hides them in messages. [safety] The feed
 * needs no login, and only a browser that may read keys may see the tables of clients. Such a browser asks for the
 * names behind the aliases.
 */
import { createHmac } from 'node:crypto';
import type { Inspected, InspectionFrame } from '../common/api/inspection.js';
import { setNewest } from '../common/base/set-newest.js';
import { realRandom } from '../server/system/clock.js';

/** The least recently used names are dropped first. */
const NAMES_MAX = 1_000;

export class ClientAliases {
  /** Keys the hash, so that a guessed name cannot be checked against its alias. */
  readonly #secret = realRandom.bytes(16);
  readonly #names = new Map<string, string>();

  hide(frame: InspectionFrame): InspectionFrame {
    return { ...frame, events: frame.events.map((event) => this.#hideIn(event)) };
  }

  /** [safety] Give these names only to a page that may read keys. */
  names(): readonly (readonly [alias: string, name: string])[] {
    return [...this.#names];
  }

  #hideIn(event: Inspected): Inspected {
    if (event.type === '@xstate.event') return withoutOrigins(event) as Inspected;
    if (event.type !== 'quorate.standing' || event.actors.watchHub === undefined) return event;
    const { watchHub } = event.actors;
    const slowest = watchHub.slowest.map((watcher) => ({ ...watcher, client: this.#aliasOf(watcher.client) }));
    return { ...event, actors: { ...event.actors, watchHub: { ...watchHub, slowest } } };
  }

  #aliasOf(name: string): string {
    const alias = `client ${createHmac('sha256', this.#secret).update(name).digest('hex').slice(0, 8)}`;
    setNewest(this.#names, alias, name, NAMES_MAX);
    return alias;
  }
}

/** A request's `origin` has the name and address of its client. */
function withoutOrigins(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withoutOrigins);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).map(([name, each]) => [
    name,
    name === 'origin' ? '‹hidden›' : withoutOrigins(each),
  ]);
  return Object.fromEntries(fields);
}
