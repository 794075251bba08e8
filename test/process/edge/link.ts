/** The link between two sites, as a TCP proxy that delays, stalls and breaks its connections. */
import { EventEmitter, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

export class SiteLink {
  /** In each direction. */
  delay_ms = 0;
  /** For the first bytes that the edge sends on a connection, which are a NATS client's login. */
  login_delay_ms = 0;
  bytesToEdge = 0;
  onSentToHub: ((bytes: Buffer) => void) | undefined;
  #state: 'up' | 'stalled' | 'cut' = 'up';
  readonly #events = new EventEmitter();
  readonly #sockets = new Set<Socket>();

  async listen(port: number, hubPort: number): Promise<void> {
    const server = createServer({ noDelay: true }, (edge) => {
      if (this.#state !== 'up') return void edge.destroy();
      const hub = connect({ port: hubPort, host: '127.0.0.1', noDelay: true });
      if (this.login_delay_ms > 0) {
        hub.cork();
        setTimeout(() => hub.uncork(), this.login_delay_ms);
      }
      this.#forward(edge, hub);
      this.#forward(hub, edge);
      edge.on('data', (bytes: Buffer) => this.onSentToHub?.(bytes));
      hub.on('data', ({ length }: Buffer) => {
        this.bytesToEdge += length;
        this.#events.emit('data');
      });
    });
    await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  }

  /** Both NATS servers notice it at once. */
  cut(): void {
    this.#state = 'cut';
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Nobody notices it, and what was sent arrives after `mend`. */
  stall(): void {
    this.#state = 'stalled';
    for (const socket of this.#sockets) socket.pause();
  }

  /** Stalls when about this many more bytes have reached the edge. */
  async stallAfter(bytes: number): Promise<void> {
    const end = this.bytesToEdge + bytes;
    const signal = AbortSignal.timeout(60_000);
    while (this.bytesToEdge < end) await once(this.#events, 'data', { signal });
    this.stall();
  }

  mend(): void {
    this.#state = 'up';
    for (const socket of this.#sockets) socket.resume();
  }

  #forward(from: Socket, to: Socket): void {
    // The queue keeps the order when the delay changes.
    const queue: Buffer[] = [];
    const sendOne = (): void => void to.write(queue.shift() ?? '');
    this.#sockets.add(from);
    from.on('data', (bytes: Buffer) => {
      queue.push(bytes);
      if (this.delay_ms > 0) setTimeout(sendOne, this.delay_ms);
      else sendOne();
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      to.destroy();
    });
  }
}
