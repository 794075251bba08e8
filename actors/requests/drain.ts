/** A graceful shutdown: once leadership is handed over and every response is out, the client API is drained. */
import { limits } from '../../common/limits.js';
import { failIn, postIfOpen } from '../shared/messages/dispatch.js';
import type { Context } from './context.js';

export class Drain {
  /** The ticks for which this member has still served as leader since the shutdown began. */
  #leading_ticks = 0;
  #isRequested = false;
  #isDone = false;

  constructor(private readonly context: Pick<Context, 'ports' | 'system' | 'status'>) {}

  get isRequested(): boolean {
    return this.#isRequested;
  }

  request(): void {
    this.#isRequested = true;
  }

  /** Called only during a shutdown. `waiting` is the number of requests without a response. */
  tick(waiting: number): void {
    if (this.#isDone) return;
    const { ports, system, status } = this.context;
    const isLeading = status.serving !== null;
    if (isLeading) this.#leading_ticks++;
    const mayStillHandOver = isLeading && this.#leading_ticks <= limits.transfer_ticks_max;
    if (mayStillHandOver || waiting > 0) return;
    this.#isDone = true;
    // Nobody has taken over, so nothing else ends the waits for locks and elections.
    if (status.serving !== null) postIfOpen(system, 'coordination', { type: 'stopServing', term: status.serving });
    ports.clientApi
      .drain()
      .then(() => postIfOpen(system, 'node', { type: 'drained' }), failIn(system, 'requests', 'drain'));
  }
}
