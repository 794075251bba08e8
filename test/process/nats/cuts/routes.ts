/** Relays for the routes between NATS servers named s0, s1 and so on. A test lets some of them hang, or closes them. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

interface Route {
  readonly sockets: readonly Socket[];
  /** The servers that have named themselves so far. */
  readonly ends: Set<number>;
}

interface Cut {
  readonly how: 'hang' | 'close';
  readonly server: number;
  /** Without it, all routes of `server` are cut. */
  readonly to?: number;
}

export class Routes {
  readonly #routes = new Set<Route>();
  #cut: Cut | undefined;

  /** For `startNatsCluster`. */
  readonly routeProxy = async (port: number): Promise<number> => {
    const proxy = createServer({ noDelay: true }, (near) => {
      const far = connect({ port, host: '127.0.0.1', noDelay: true });
      const route = { sockets: [near, far], ends: new Set<number>() };
      this.#routes.add(route);
      this.#forward(route, near, far);
      this.#forward(route, far, near);
    });
    await once(proxy.listen(0, '127.0.0.1').unref(), 'listening');
    return (proxy.address() as AddressInfo).port;
  };

  async whileCut(cut: Cut, work: () => Promise<void>): Promise<void> {
    this.#cut = cut;
    for (const route of this.#routes) this.#apply(route);
    try {
      await work();
    } finally {
      this.#cut = undefined;
      for (const { sockets } of this.#routes) for (const socket of sockets) socket.resume();
    }
  }

  #forward(route: Route, from: Socket, to: Socket): void {
    from.on('data', (bytes) => {
      const name = route.ends.size < 2 ? /"(?:server_)?name":"s(\d)"/.exec(bytes.toString())?.[1] : undefined;
      if (name !== undefined) route.ends.add(Number(name));
      this.#apply(route);
      to.write(bytes);
    });
    from.on('error', () => undefined);
    from.on('close', () => {
      this.#routes.delete(route);
      to.destroy();
    });
  }

  #apply({ sockets, ends }: Route): void {
    if (this.#cut === undefined) return;
    const { how, server, to = server } = this.#cut;
    if (!ends.has(server) || !ends.has(to)) return;
    for (const socket of sockets) {
      if (how === 'hang') socket.pause();
      else socket.destroy();
    }
  }
}
