/** A node's dealings with the other nodes that have servers of their own: it waits for routes, and for the peer key. */
import { connect } from 'node:net';
import type { Logger, NodeSettings } from '../../actors/ports.js';
import { pause, realClock } from '../clock.js';
import { listenAddressOf } from '../listen.js';
import { ConfigError } from '../options/config.js';
import type { Greeting } from './greetings.js';
import { type Routes, SILENT_MS } from './routes.js';
import type { Secrets } from './secrets.js';

const POLL_MS = 50;
/** NATS gives up a dial after one second and a TLS handshake after two. */
const ROUTE_MS_MAX = 3_000;
const REMIND_EVERY_MS = 10_000;

interface NeighboursOptions {
  readonly settings: NodeSettings;
  readonly logger: Logger;
  readonly routes: Routes;
  readonly secrets: Secrets;
  readonly send: (greeting: Greeting) => void;
  readonly routeUp: () => void;
  /** This node must end. */
  readonly fail: (error: Error) => void;
}

export class Neighbours {
  readonly #heard = new Map<string, Greeting & { readonly at_ms: number }>();

  constructor(private readonly options: NeighboursOptions) {}

  greet(more: Partial<Greeting> = {}): void {
    const { settings, secrets, routes, send } = this.options;
    const own = { name: settings.name, urls: settings.peer_urls, is_alone: routes.isAlone };
    send({ ...own, wants_key: secrets.key === null, key_id: secrets.drawnId, wants_reply: false, ...more });
  }

  receive(greeting: Greeting): void {
    const { settings, routes, secrets, logger, routeUp, fail } = this.options;
    const { name, urls, key } = greeting;
    // A replacement has this node's name, but other URLs.
    if (name === settings.name && urls.join() === settings.peer_urls.join()) return;
    const [before, at_ms] = [this.#heard.get(name), realClock.now_ms()];
    // A node that greets after a silence has a new route.
    const isNew = at_ms - (before?.at_ms ?? -Infinity) > SILENT_MS;
    this.#heard.set(name, { ...greeting, at_ms });
    routes.heard(name, urls, at_ms);
    if (isNew) routeUp();
    if (secrets.key === null && key?.to === settings.name) {
      try {
        secrets.keep(key.secret);
      } catch (error) {
        return fail(new Error('the peer key cannot be written', { cause: error }));
      }
      logger.info('the peer key was handed over', { by: name });
    }
    this.#compareKeys(greeting, isNew || before?.key_id !== greeting.key_id);
    const isOwed = greeting.wants_key && routes.admits(name, urls, settings.initial_members);
    if (isOwed && secrets.drawn !== null) this.greet({ key: { to: name, secret: secrets.drawn } });
    else if (greeting.wants_reply) this.greet();
  }

  /**
   * [safety] A lone founder that has lost its directory draws a key before anybody has dialled it. With two keys the
   * clusters cannot read each other's claims to the name, and both would answer clients.
   */
  #compareKeys({ name, urls, key_id, is_alone }: Greeting, isNews: boolean): void {
    const { secrets, routes, logger, fail } = this.options;
    if (key_id === null || secrets.drawn === null || key_id === secrets.drawnId) return;
    if (routes.isAlone && !is_alone) {
      const text =
        `this node has founded a cluster of its own, but ${name} at ${urls.join()} is in another of the same name, ` +
        'with another peer key. If this node belongs there, announce it with `member replace`, and start it on an ' +
        'empty directory with --initial-cluster-state existing; what was written here is not carried over';
      fail(new ConfigError(text));
    } else if (isNews) logger.warn('a peer has drawn another key', { peer: name, urls });
  }

  /**
   * [safety] A server without routes says that nobody else exists. So the node looks for another cluster of its name
   * only when each peer has greeted it, or cannot be dialled.
   */
  async untilRoutesSettle(urls: readonly string[]): Promise<void> {
    const until_ms = realClock.now_ms() + ROUTE_MS_MAX;
    const awaited = new Set(urls);
    for (const url of urls) void isListening(url).then((listens) => listens || awaited.delete(url));
    for (let round = 0; awaited.size > 0 && realClock.now_ms() < until_ms; round++) {
      if (round % 5 === 0) this.greet({ wants_reply: true });
      await pause(POLL_MS / 5);
      for (const greeting of this.#heard.values()) for (const url of greeting.urls) awaited.delete(url);
    }
  }

  /** [safety] Only the first of the first members draws a key, once all others have said that they have none. */
  async untilKeyIsKnown(): Promise<Uint8Array> {
    const { settings, secrets, logger } = this.options;
    const [founder, ...others] = settings.initial_members.toSorted();
    const nobodyHasOne = (): boolean =>
      [...others, ...this.#heard.keys()].every((name) => this.#heard.get(name)?.wants_key === true);
    for (let waited_ms = 0; secrets.key === null; waited_ms += POLL_MS) {
      if (waited_ms % REMIND_EVERY_MS === ROUTE_MS_MAX) {
        const advice = founder === undefined ? 'announce this node with `member add`' : 'start all first members';
        logger.warn('waiting for the peer key', { heard: [...this.#heard.keys()], do: advice });
      }
      if (founder === settings.name && nobodyHasOne()) secrets.draw();
      else {
        this.greet({ wants_reply: true });
        await pause(POLL_MS);
      }
    }
    return secrets.key;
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
