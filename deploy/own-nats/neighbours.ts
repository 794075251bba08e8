/** A node's dealings with the other nodes that have servers of their own: it waits for routes, and for the peer key. */
import { randomBytes } from 'node:crypto';
import { connect } from 'node:net';
import type { Logger, NodeSettings } from '../../actors/ports.js';
import { pause, realClock } from '../clock.js';
import { listenAddressOf } from '../listen.js';
import type { Greeting } from './greetings.js';
import type { Routes } from './routes.js';

const ASK_EVERY_MS = 50;
/** NATS gives up a dial after one second and a TLS handshake after two. */
const ROUTE_MS_MAX = 3_000;
/** A node that greets after this much silence has a new route. */
const SILENT_MS = 6_000;
const REMIND_EVERY_MS = 10_000;

export interface NeighboursOptions {
  readonly settings: NodeSettings;
  readonly logger: Logger;
  readonly routes: Routes;
  /** The secret that the members draw and pass on. Null: the operator gives the peer key, and it is never sent. */
  readonly drawn: { secret: string | null; keep(secret: string): void } | null;
  send(greeting: Greeting): void;
  routeUp(): void;
}

export class Neighbours {
  readonly #heard = new Map<string, Greeting & { readonly at_ms: number }>();

  constructor(private readonly options: NeighboursOptions) {}

  greet(asks = false, more: Partial<Greeting> = {}): void {
    const { settings, drawn } = this.options;
    this.options.send({
      name: settings.name,
      urls: settings.peer_urls,
      wants_key: drawn?.secret === null,
      asks,
      ...more,
    });
  }

  receive(greeting: Greeting): void {
    const { settings, routes, drawn, logger } = this.options;
    const { name, urls, key } = greeting;
    // A replacement has this node's name, but other URLs.
    if (name === settings.name && urls.join() === settings.peer_urls.join()) return;
    const [before, at_ms] = [this.#heard.get(name), realClock.now_ms()];
    this.#heard.set(name, { ...greeting, at_ms });
    routes.heard(name, urls);
    if (at_ms - (before?.at_ms ?? -Infinity) > SILENT_MS) this.options.routeUp();
    if (drawn?.secret === null && key?.to === settings.name && !greeting.wants_key) {
      drawn.keep(key.secret);
      logger.info('the peer key was handed over', { by: name });
    }
    const isOwed = greeting.wants_key && routes.admits(name, urls, settings.initial_members);
    if (isOwed && drawn?.secret) this.greet(false, { key: { to: name, secret: drawn.secret } });
    else if (greeting.asks) this.greet();
  }

  /**
   * [safety] A server without routes says that nobody else exists. So the node looks for another cluster of its name
   * only when each peer has greeted it, or cannot be dialled.
   */
  async untilRoutesSettle(urls: readonly string[]): Promise<void> {
    const until_ms = realClock.now_ms() + ROUTE_MS_MAX;
    const awaited = new Set(urls);
    for (const url of urls) void isListening(url).then((listens) => listens || awaited.delete(url));
    for (let asked = 0; awaited.size > 0 && realClock.now_ms() < until_ms; asked++) {
      if (asked % 5 === 0) this.greet(true);
      await pause(ASK_EVERY_MS / 5);
      for (const greeting of this.#heard.values()) for (const url of greeting.urls) awaited.delete(url);
    }
  }

  /** The first of the first members draws the key, once all others have said that they have none. */
  async untilKeyIsKnown(): Promise<void> {
    const { settings, drawn, logger } = this.options;
    const [founder, ...others] = settings.initial_members.toSorted();
    const lacking = () => others.filter((name) => this.#heard.get(name)?.wants_key !== true);
    for (let waited_ms = 0; drawn?.secret === null; waited_ms += ASK_EVERY_MS) {
      // [safety] The key signs users' tokens, so it is random and derived from nothing.
      if (founder === settings.name && lacking().length === 0) return drawn.keep(randomBytes(32).toString('hex'));
      if (waited_ms % REMIND_EVERY_MS === ROUTE_MS_MAX) {
        const advice = founder === undefined ? 'announce this node with `member add`' : 'start all first members';
        logger.warn('waiting for the peer key', { heard: [...this.#heard.keys()], do: advice });
      }
      this.greet(true);
      await pause(ASK_EVERY_MS);
    }
  }
}

function isListening(url: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(listenAddressOf(url));
    const end = (listens: boolean) => (): void => {
      socket.destroy();
      resolve(listens);
    };
    socket.once('connect', end(true)).once('error', end(false)).setTimeout(1_000, end(false));
  });
}
