/** Detects foreign subscribers and congested routes. It uses only subjects that the node's login is known to allow. */
import { type NatsConnection, nuid } from 'nats';
import { EMPTY, fromText, toText } from '../../common/base/bytes.js';
import { type Clock, orTimeout } from '../../common/base/clock.js';
import { outlastsPings } from '../../common/network/neighbours.js';
import type { ForeignSubscriber, Neighbours } from '../ports/peers.js';
import { acknowledgingStream } from '../wire/jetstream-ack.js';
import type { Connection } from './connection/connection.js';
import type { Login } from './dial/login.js';
import { isLoginRejected } from './errors.js';
import { isNoResponders } from './messages.js';

/** The most servers to test, because each test needs a login. */
const SERVERS_MAX = 8;
const TEST_MS = 30_000;
const STREAM_ACK_MS = 1_000;
const RESPONSE = 'route test';

export interface TestSubjects {
  /** The connection has a wildcard subscription to it, so the other servers know it before a route fills. */
  readonly own: string;
  /** The node may publish and subscribe below it, and nothing of Quorate subscribes there. */
  readonly unused: string;
}

export class NatsNeighbours implements Neighbours {
  /** The addresses that have rejected the login. They are not tried again, which could lock the user out. */
  readonly #rejecting = new Set<string>();

  constructor(
    private readonly connection: Connection,
    private readonly subjects: TestSubjects,
    private readonly clock: Clock,
  ) {}

  get serverVersion(): string {
    return this.connection.nats?.info?.version ?? '';
  }

  get transferred_bytes(): number {
    const all = Array.from(this.connection.dialler.pool.users, ({ nats }) => nats?.stats());
    return all.reduce((sum, stats) => sum + (stats?.inBytes ?? 0) + (stats?.outBytes ?? 0), 0);
  }

  async findSubscriber(): Promise<ForeignSubscriber | undefined> {
    const { nats } = this.connection;
    if (nats === undefined) return undefined;
    return this.#subscriberOf(nats, this.subjects.unused).catch(() => undefined);
  }

  async findCongestedRoutes(): Promise<readonly string[]> {
    const { nats, server: own } = this.connection;
    if (nats?.info?.cluster === undefined) return [];
    const responder = nats.subscribe(this.subjects.own, {
      callback: (error, message) => {
        if (error === null && message.reply?.startsWith(this.subjects.unused)) message.respond(fromText(RESPONSE));
      },
    });
    const visited = new Set(this.#rejecting);
    const tests: Promise<readonly string[]>[] = [];
    // A server that rejects the login counts as visited. If `visited` did not grow, no server is left.
    for (let count = visited.size; count === visited.size && count < SERVERS_MAX; count++) {
      const other = await this.connection.visit({ own, visited }).catch((error: unknown) => {
        if (isLoginRejected(error)) this.#rejecting.add([...visited].at(-1) ?? '');
        return undefined;
      });
      if (other !== undefined) tests.push(this.#test(nats, other));
    }
    const congested = await Promise.all(tests);
    responder.unsubscribe();
    return congested.flat();
  }

  async #test(own: NatsConnection, { nats, server, socket }: Login): Promise<readonly string[]> {
    const isCongested = await orTimeout(this.clock, TEST_MS, this.#isCongested(own, nats)).catch(() => false);
    socket.destroy();
    return isCongested === true ? [server.name] : [];
  }

  /** The request crosses the route in one direction, and its response in the other. No other member takes part. */
  async #isCongested(own: NatsConnection, other: NatsConnection): Promise<boolean> {
    const reply = this.#newInbox();
    const arrival = new Promise<void>((resolve) => {
      other.subscribe(reply, {
        callback: (error, message) => {
          if (error !== null || isNoResponders(message) || toText(message.data) === RESPONSE) resolve();
        },
      });
    });
    other.publish(this.subjects.own, EMPTY, { reply });
    if (!(await outlastsPings(this.clock, arrival, () => Promise.all([own.flush(), other.flush()])))) return false;
    // With a wildcard subscriber, a lost route is silent too. Only a late arrival then proves that the route exists.
    if ((await this.#subscriberOf(other, this.subjects.unused)) === undefined) return true;
    return Promise.race([arrival.then(() => true), other.closed().then(() => false), own.closed().then(() => false)]);
  }

  /** A server reports "no responders" before its next pong. */
  async #subscriberOf(nats: NatsConnection, subject: string): Promise<ForeignSubscriber | undefined> {
    const reply = this.#newInbox();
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

  #newInbox(): string {
    return `${this.subjects.unused}.${nuid.next()}`;
  }
}
