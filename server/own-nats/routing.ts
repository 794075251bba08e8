/** Runs a node's embedded NATS server, updates its routes for members and peer key, and resolves route collisions. */
import type { RunningNode } from '../../actors/node/node.js';
import { postIfOpen } from '../../actors/shared/messages/dispatch.js';
import type { Logger, NodeSettings } from '../../actors/shared/ports.js';
import { raftNow } from '../../actors/shared/views/raft.js';
import { membersOf } from '../../common/api/members.js';
import { type Clock, sleep } from '../../common/base/clock.js';
import { activeConfiguration } from '../../machines/raft/membership.js';
import type { ConnectionOptions } from '../../transport/nats/credentials/credentials.js';
import { every, pause, realClock } from '../system/clock.js';
import { onReload } from '../system/reload.js';
import type { OwnNatsFiles } from './files.js';
import { type Greeting, type Greetings, openGreetings } from './greetings.js';
import { OtherNodes } from './other-nodes.js';
import type { RouteLogin } from './route-login.js';
import type { Routes } from './routes.js';
import type { Secrets } from './secrets.js';
import { serverLog } from './server-log.js';
import { runServer } from './server-process.js';

interface RoutingSetup {
  readonly program: string;
  readonly files: OwnNatsFiles;
  readonly access: ConnectionOptions;
  readonly settings: NodeSettings;
  readonly logger: Logger;
  readonly routes: Routes;
  readonly secrets: Secrets;
  /** Brings the server's files up to date, and tells whether they have changed. */
  readonly write: (login: RouteLogin, undialled?: readonly string[]) => boolean;
}

export interface Routing {
  /** Resolves with the peer key once that is known, and the server has tried its routes. */
  readonly ready: Promise<Uint8Array>;
  /** Resolves when the node cannot go on. */
  readonly failed: Promise<Error>;
  /** From now on the routes follow this node's members. */
  follow(node: RunningNode): void;
  /** Makes the server reload its certificates. */
  reload(): void;
  stop(): Promise<void>;
}

const GREET_EVERY_MS = 2_000;
const CONNECT_EVERY_MS = 10;
const NOT_WRITTEN = "failed to write the NATS server's routes";

function reportRouteUp(node: RunningNode | undefined): void {
  if (node !== undefined) postIfOpen(node.system, 'members', { type: 'routeUp' });
}

export function startRouting(setup: RoutingSetup): Routing {
  const { settings, logger, routes, secrets, write } = setup;
  let node: RunningNode | undefined;
  let greetings: Greetings | undefined;
  let restart = Promise.resolve();
  const { promise: failed, resolve: fail } = Promise.withResolvers<Error>();
  const send = (greeting: Greeting): void => greetings?.send(greeting);
  const routeUp = (): void => reportRouteUp(node);
  const dropRoutes = (): void => {
    try {
      write(otherNodes.login, collisions.yieldedTo);
      restart = server.restart();
    } catch (error) {
      fail(new Error(NOT_WRITTEN, { cause: error }));
    }
  };
  const otherNodes = new OtherNodes({ settings, logger, routes, secrets, send, routeUp, dropRoutes, fail });
  write(otherNodes.login);
  const updateRoutes = (): void => {
    routes.save().catch((error: unknown) => logger.error(NOT_WRITTEN, { error }));
    try {
      const hasChanged = write(otherNodes.login, collisions.yieldedTo);
      if (hasChanged) server.reload();
    } catch (error) {
      logger.error(NOT_WRITTEN, { error });
    }
  };
  const collisions = new Collisions(settings.name, realClock, {
    isHeard: (name) => otherNodes.isHeard(name),
    requestGreetings: () => otherNodes.greet({ wants_reply: true }),
    changed: updateRoutes,
  });
  const log = serverLog(logger, realClock, {
    hasKey: () => secrets.key !== null,
    called: (by) => routes.called(by),
    duplicated: (name) => void collisions.noteDuplicate(name),
  });
  const server = runServer(setup.program, setup.files, logger, log);
  onReload(() => server.reload());

  every(GREET_EVERY_MS, () => otherNodes.greet());
  every((settings.election_ticks * settings.tick_ms) / 2, () => {
    server.pinged();
    void greetings?.ping().then((isAnswered) => {
      if (isAnswered) server.answered();
    });
    const raft = node && raftNow(node.system)?.context;
    if (raft !== undefined) routes.membersChanged(membersOf(activeConfiguration(raft)), raft.self);
    updateRoutes();
  });

  /** Begins again if the server is replaced meanwhile, because the new server has no routes yet. */
  const untilReady = async (): Promise<Uint8Array> => {
    const awaited = restart;
    await Promise.all([awaited, greetings?.close()]);
    greetings = undefined;
    while (greetings === undefined) {
      await pause(CONNECT_EVERY_MS);
      const opening = openGreetings(setup.access, settings.cluster_name, (greeting) => otherNodes.receive(greeting));
      greetings = await opening.catch(() => undefined);
    }
    server.answered();
    await otherNodes.untilRoutesSettle(routes.urls(), () => restart !== awaited);
    const key = await otherNodes.untilKeyIsKnown();
    return restart === awaited ? key : untilReady();
  };
  return {
    ready: untilReady(),
    failed: Promise.race([server.failed, failed]),
    reload: () => server.reload(),
    follow(running) {
      node = running;
    },
    async stop() {
      await Promise.all([greetings?.close(), server.stop(), routes.save().catch(() => undefined)]);
    },
  };
}

/** Half of NATS's delay before it redials a route. */
const STEP_MS = 500;
/** Long enough for the other server to open all its connections. */
const YIELD_MS = 10_000;

interface Peers {
  /** Whether the named node has sent a greeting recently, which proves that a route works. */
  isHeard(name: string): boolean;
  requestGreetings(): void;
  /** `yieldedTo` has changed. */
  changed(): void;
}

/**
 * Two NATS servers that dial each other within a round trip each drop the other's connection as a duplicate. Both try
 * again a second later, with too little jitter for a long link, so they can collide for minutes. To end that, the node
 * whose name sorts later stops dialling the other for a while.
 */
export class Collisions {
  readonly #phases = new Map<string, 'checking' | 'yielding'>();

  constructor(
    private readonly self: string,
    private readonly clock: Pick<Clock, 'setTimeout'>,
    private readonly peers: Peers,
  ) {}

  /** The names of the nodes that are not to be dialled now. */
  get yieldedTo(): readonly string[] {
    return [...this.#phases].filter(([, phase]) => phase === 'yielding').map(([name]) => name);
  }

  /** The server has dropped a duplicate route to that node. Usually the other route stays. */
  async noteDuplicate(name: string): Promise<void> {
    const { peers } = this;
    if (name >= this.self || this.#phases.has(name) || peers.isHeard(name)) return;
    this.#phases.set(name, 'checking');
    await sleep(this.clock, STEP_MS);
    peers.requestGreetings();
    await sleep(this.clock, STEP_MS);
    if (!peers.isHeard(name)) {
      this.#phases.set(name, 'yielding');
      peers.changed();
      await sleep(this.clock, YIELD_MS);
    }
    this.#phases.delete(name);
    peers.changed();
  }
}
