/** Links that can be broken. They have a thread of their own, or busy callers would stall all of them at once. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { freePorts } from '../support/ports.js';

type Change =
  | { readonly type: 'cut' | 'stall' | 'mend' }
  | { readonly type: 'delay' | 'delay logins'; readonly delay_ms: number }
  | { readonly type: 'narrow'; readonly mbit: number };

/** A port that a link leads to. A fault's delay comes on top of its round trip. */
interface Destination {
  readonly hubPort: number;
  readonly round_trip_ms: number;
}

/** Each proxy of a link is known by its port. */
export type Order = { readonly port: number } & (Change | ({ readonly type: 'listen' } & Destination));

export interface Link {
  /** One for each NATS server that it leads to. */
  readonly ports: readonly number[];
  change(change: Change): Promise<void>;
}

export class Links {
  readonly #thread = new Worker(new URL('links-thread.js', import.meta.url));
  #last: Promise<unknown> = Promise.resolve();

  async add(...destinations: Destination[]): Promise<Link> {
    const ports = await freePorts(destinations.length);
    for (const [index, destination] of destinations.entries())
      await this.#send({ port: ports[index] ?? 0, type: 'listen', ...destination });
    const change: Link['change'] = async (order) => {
      for (const port of ports) await this.#send({ port, ...order });
    };
    return { ports, change };
  }

  async close(): Promise<void> {
    await this.#thread.terminate();
  }

  /** One order at a time, so that each answer belongs to the last one. */
  async #send(order: Order): Promise<void> {
    this.#last = this.#last.then(() => {
      this.#thread.postMessage(order);
      return once(this.#thread, 'message');
    });
    await this.#last;
  }
}
