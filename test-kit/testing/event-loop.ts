/**
 * Waits for the real event loop through a message channel. Mock timers replace `setImmediate`, `process.nextTick` and
 * `queueMicrotask`, possibly before this file is loaded, but they leave channels alone.
 */
import { MessageChannel } from 'node:worker_threads';

export class EventLoop {
  #channel: MessageChannel | null = null;
  #resume = (): void => undefined;

  /** Resolves when all microtasks have run. Sockets and timers may not have had their turn. */
  microtasks(): Promise<void> {
    this.#open().port1.postMessage(null);
    return new Promise((resolve) => (this.#resume = resolve));
  }

  /** Resolves at the end of a turn of the loop, with no handle left open. */
  turn(): Promise<void> {
    const { port1, port2 } = this.#open();
    this.#channel = null;
    const closed = [port1, port2].map((port) => new Promise((resolve) => port.once('close', resolve).close()));
    return Promise.all(closed).then(() => undefined);
  }

  #open(): MessageChannel {
    if (this.#channel === null) {
      this.#channel = new MessageChannel();
      this.#channel.port2.on('message', () => this.#resume());
    }
    return this.#channel;
  }
}
