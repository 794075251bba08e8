/** What a node can see of the other users of NATS over its control connection. */
import { EMPTY } from '../../common/base/bytes.js';
import { type Clock, orTimeout } from '../../common/base/clock.js';
import type { ForeignSubscriber, Neighbours } from '../ports/peers.js';
import { acknowledgingStream } from '../wire/jetstream-ack.js';
import type { Connection } from './connection/connection.js';
import { isNoResponders } from './messages.js';
import { routesShownBy } from './routes-shown.js';

const STREAM_ACK_MS = 1_000;

export class NatsNeighbours implements Neighbours {
  /** `newSubject` returns an unused subject of the form that echoes have, so that it needs no further permission. */
  constructor(
    private readonly connection: Connection,
    private readonly newSubject: () => string,
    private readonly clock: Clock,
  ) {}

  get serverVersion(): string {
    return this.connection.nats?.info?.version ?? '';
  }

  get hasRoutes(): boolean {
    return (routesShownBy(this.connection.nats?.info) ?? 'none') !== 'none';
  }

  get otherServers(): readonly string[] {
    const { server: own, dialler } = this.connection;
    return dialler.pool.names.filter((name) => name !== own?.name && name !== own?.address);
  }

  get transferred_bytes(): number {
    const all = Array.from(this.connection.dialler.pool.users, ({ nats }) => nats?.stats());
    return all.reduce((sum, stats) => sum + (stats?.inBytes ?? 0) + (stats?.outBytes ?? 0), 0);
  }

  findSubscriber(): Promise<ForeignSubscriber | undefined> {
    return this.#subscriberOf(this.newSubject()).catch(() => undefined);
  }

  /** A server reports "no responders" before its next pong. */
  async #subscriberOf(subject: string): Promise<ForeignSubscriber | undefined> {
    const { nats } = this.connection;
    if (nats === undefined) return undefined;
    const reply = this.newSubject();
    const replies = nats.subscribe(reply);
    nats.publish(subject, EMPTY, { reply });
    const first = replies[Symbol.asyncIterator]().next();
    try {
      await nats.flush();
      const result = await orTimeout(this.clock, STREAM_ACK_MS, first);
      if (result === undefined) return { subject };
      if (result.done === true || isNoResponders(result.value)) return undefined;
      return { subject, stream: acknowledgingStream(result.value.data) };
    } finally {
      replies.unsubscribe();
    }
  }
}
