/** Links that can be broken. They have a thread of their own, or busy callers would stall all of them at once. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { freePorts } from '../support/ports.js';

type Change = { readonly type: 'cut' | 'stall' | 'mend' } | { readonly type: 'delay'; readonly delay_ms: number };

/** A link is known by its port. */
export type Order = { readonly port: number } & (Change | { readonly type: 'listen'; readonly hubPort: number });

export interface Link {
  readonly port: number;
  change(change: Change): Promise<void>;
}

export class Links {
  readonly #thread = new Worker(new URL('links-thread.js', import.meta.url));
  #last: Promise<unknown> = Promise.resolve();

  async add(hubPort: number): Promise<Link> {
    const [port = 0] = await freePorts(1);
    await this.#send({ port, type: 'listen', hubPort });
    return { port, change: (change) => this.#send({ port, ...change }) };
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
