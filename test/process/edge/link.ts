/** The link between two sites, as a TCP proxy that delays, narrows, stalls and breaks its connections. */
import { EventEmitter, once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';

/** One direction of a link. All connections share its queue. */
class Bottleneck {
  mbit = Infinity;
  readonly #queue: { readonly bytes: number; readonly onPassed: () => void }[] = [];
  /** When the first in the queue began to pass. */
  #began_ms = 0;

  add(bytes: number, onPassed: () => void): void {
    this.#queue.push({ bytes, onPassed });
    if (this.#queue.length > 1) return;
    this.#began_ms = performance.now();
    this.#drain();
  }

  #drain(): void {
    for (let first = this.#queue[0]; first !== undefined; first = this.#queue[0]) {
      const passed_ms = this.#began_ms + first.bytes / (this.mbit * 125);
      const wait_ms = passed_ms - performance.now();
      if (wait_ms > 0) return void setTimeout(() => this.#drain(), wait_ms);
      this.#began_ms = passed_ms;
      this.#queue.shift();
      first.onPassed();
    }
  }
}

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
  readonly #toHub = new Bottleneck();
  readonly #toEdge = new Bottleneck();

  async listen(port: number, hubPort: number): Promise<void> {
    const server = createServer({ noDelay: true }, (edge) => {
      if (this.#state !== 'up') return void edge.destroy();
      const hub = connect({ port: hubPort, host: '127.0.0.1', noDelay: true });
      if (this.login_delay_ms > 0) {
        hub.cork();
        setTimeout(() => hub.uncork(), this.login_delay_ms);
      }
      this.#forward(edge, hub, this.#toHub);
      this.#forward(hub, edge, this.#toEdge);
      edge.on('data', (bytes: Buffer) => this.onSentToHub?.(bytes));
      hub.on('data', ({ length }: Buffer) => {
        this.bytesToEdge += length;
        this.#events.emit('data');
      });
    });
    await once(server.listen(port, '127.0.0.1').unref(), 'listening');
  }

  /** Limits the bandwidth in each direction. `Infinity` lifts the limit. */
  narrow(mbit: number): void {
    this.#toHub.mbit = mbit;
    this.#toEdge.mbit = mbit;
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

  #forward(from: Socket, to: Socket, bottleneck: Bottleneck): void {
    // The queue keeps the order when the delay changes.
    const queue: Buffer[] = [];
    const sendOne = (): void => void to.write(queue.shift() ?? '');
    this.#sockets.add(from);
    from.on('data', (bytes: Buffer) => {
      queue.push(bytes);
      bottleneck.add(bytes.length, () => {
        if (this.delay_ms > 0) setTimeout(sendOne, this.delay_ms);
        else sendOne();
      });
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#sockets.delete(from);
      to.destroy();
    });
  }
}
