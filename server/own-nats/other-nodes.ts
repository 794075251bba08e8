/** Greets the other nodes that run embedded NATS servers, and waits for the routes to them and for the peer key. */
import { randomBytes } from 'node:crypto';
import { START_ALL } from '../../actors/node/bootstrap.js';
import type { Logger, NodeSettings } from '../../actors/shared/ports.js';
import { pause, realClock } from '../system/clock.js';
import { listenAddressOf, portState } from '../listening/listen.js';
import type { Greeting } from './greetings.js';
import { callerLogin, memberLogin, type RouteLogin } from './route-login.js';
import { type Routes, SILENT_MS } from './routes.js';
import type { Secrets } from './secrets.js';

const POLL_MS = 50;
const DIAL_MS = 1_000;
/** NATS gives up a dial after one second, and a TLS handshake after two seconds. */
const ROUTE_MS_MAX = 3_000;
/** Round trips that are added for a peer that listens: TCP, TLS, the login and a greeting, after one collision. */
const ROUTE_ROUND_TRIPS = 12;
const REMIND_EVERY_MS = 10_000;

interface OtherNodesOptions {
  readonly settings: NodeSettings;
  readonly logger: Logger;
  readonly routes: Routes;
  readonly secrets: Secrets;
  readonly send: (greeting: Greeting) => void;
  readonly routeUp: () => void;
  /** [safety] Closes every route, and dials again. Routes from before there was a key may lead to any cluster. */
  readonly dropRoutes: () => void;
  /** This node must end. */
  readonly fail: (error: Error) => void;
}

export class OtherNodes {
  readonly #heard = new Map<string, Greeting & { readonly at_ms: number }>();
  /** The URLs of nodes whose key this node has rejected. */
  readonly #strangers = new Set<string>();
  readonly #callerId = randomBytes(8).toString('hex');

  constructor(private readonly options: OtherNodesOptions) {}

  get login(): RouteLogin {
    const { settings, secrets } = this.options;
    if (secrets.routePassword !== null) return memberLogin(secrets.routePassword);
    return callerLogin({ id: this.#callerId, name: settings.name, url: settings.peer_urls[0] ?? '' });
  }

  isHeard(name: string): boolean {
    return realClock.now_ms() - (this.#heard.get(name)?.at_ms ?? -Infinity) <= SILENT_MS;
  }

  greet(more: Partial<Greeting> = {}): void {
    const { settings, secrets, routes, send } = this.options;
    const own = { name: settings.name, urls: settings.peer_urls, callers: routes.callerIds };
    send({ ...own, wants_key: secrets.key === null, key_id: secrets.drawnId, wants_reply: false, ...more });
  }

  receive(greeting: Greeting): void {
    const { settings, routes, secrets, routeUp } = this.options;
    const { name, urls, key } = greeting;
    // A replacement has this node's name, but other URLs.
    if (name === settings.name && urls.join() === settings.peer_urls.join()) return;
    if (this.#isStranger(greeting)) return this.#keepApart(greeting);
    const at_ms = realClock.now_ms();
    // A node that greets after a silence has a new route.
    const isNew = !this.isHeard(name);
    this.#heard.set(name, { ...greeting, at_ms });
    if (!greeting.wants_key) routes.heard(name, urls, at_ms);
    if (isNew) routeUp();
    if (secrets.key === null && key?.to === settings.name) {
      if (secrets.takesKey) void this.#takeKey(key.secret, name);
      return;
    }
    const isOwed = greeting.wants_key && routes.admits(name, urls);
    if (isOwed && secrets.drawn !== null) this.greet({ key: { to: name, secret: secrets.drawn } });
    else if (greeting.wants_reply) this.greet();
  }

  async #takeKey(secret: string, by: string): Promise<void> {
    const { secrets, logger, dropRoutes, fail } = this.options;
    try {
      await secrets.keep(secret);
    } catch (error) {
      return fail(new Error('failed to save the peer key', { cause: error }));
    }
    logger.info('peer key received', { by });
    dropRoutes();
  }

  /**
   * [safety] Any cluster that lists this address can dial a node that has no key, and would give it a key. So such a
   * node listens only to members that its own flags lead to, under whatever host name.
   */
  #isStranger({ urls, wants_key, key_id, callers = [] }: Greeting): boolean {
    const { secrets, routes } = this.options;
    if (secrets.key !== null) return key_id !== null && secrets.drawn !== null && key_id !== secrets.drawnId;
    return !(wants_key || routes.isEmpty || routes.lists(urls) || callers.includes(this.#callerId));
  }

  /** [safety] A server that takes routes without a password would pass this node's requests to its own cluster. */
  #keepApart({ name, urls, callers }: Greeting): void {
    const { secrets, routes, logger, dropRoutes } = this.options;
    if (secrets.key === null) {
      this.#strangers.add(urls.join());
      return;
    }
    const asksForPassword = callers !== undefined;
    if (asksForPassword) return;
    const isNews = routes.avoid(urls);
    if (!isNews) return;
    const advice = 'upgrade that cluster, and remove its address from this one with `member update` or `member remove`';
    logger.warn('a peer belongs to another cluster', { code: 'peer-refused', peer: name, urls, do: advice });
    dropRoutes();
  }

  /**
   * [safety] A server without routes cannot show that another cluster exists. So the node looks for another cluster of
   * its name only when each peer has greeted it, or cannot be dialled.
   */
  async untilRoutesSettle(urls: readonly string[], isOutdated = () => false): Promise<void> {
    const began_ms = realClock.now_ms();
    let until_ms = began_ms + ROUTE_MS_MAX;
    this.#heard.clear();
    const awaited = new Set(urls);
    for (const url of urls) {
      void portState(listenAddressOf(url), DIAL_MS).then((state) => {
        if (state !== 'open') awaited.delete(url);
        else until_ms = began_ms + ROUTE_MS_MAX + ROUTE_ROUND_TRIPS * (realClock.now_ms() - began_ms);
      });
    }
    for (let round = 0; awaited.size > 0 && !isOutdated() && realClock.now_ms() < until_ms; round++) {
      if (round % 5 === 0) this.greet({ wants_reply: true });
      await pause(POLL_MS / 5);
      for (const greeting of this.#heard.values()) for (const url of greeting.urls) awaited.delete(url);
    }
  }

  /** [safety] Only the first initial member generates a key, once all others have reported that they have none. */
  async untilKeyIsKnown(): Promise<Uint8Array> {
    const { settings, secrets, logger, dropRoutes } = this.options;
    const [founder, ...others] = settings.initial_members.toSorted();
    const nobodyHasOne = (): boolean =>
      [...others, ...this.#heard.keys()].every((name) => this.#heard.get(name)?.wants_key === true);
    for (let waited_ms = 0; secrets.key === null; waited_ms += POLL_MS) {
      if (waited_ms % REMIND_EVERY_MS === ROUTE_MS_MAX) {
        const advice = founder === undefined ? 'add this node to the cluster with `member add`' : START_ALL;
        const unlisted = this.#strangers.size > 0 && { not_in_initial_cluster: [...this.#strangers] };
        const missing = settings.initial_members.filter((name) => name !== settings.name && !this.#heard.has(name));
        logger.warn('waiting for the peer key', {
          code: 'waiting-for-peer-key',
          heard: [...this.#heard.keys()],
          ...(missing.length > 0 && { missing }),
          ...unlisted,
          do: advice,
        });
      }
      if (founder === settings.name && secrets.takesKey && nobodyHasOne()) {
        await secrets.draw();
        dropRoutes();
      } else {
        this.greet({ wants_reply: true });
        await pause(POLL_MS);
      }
    }
    return secrets.key;
  }
}
