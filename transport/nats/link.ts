/** Dials NATS for a client's link. Bundlers for browsers take link/no-dialler.ts instead. */
import { createInbox, type NatsConnection } from 'nats';
import { type Clock, orTimeout } from '../../common/base/clock.js';
import { type ClientLink, LinkError } from '../ports/link.js';
import { LOGIN_TIMEOUT_MS, mayPass } from '../ports/reconnect-policy.js';
import { isServedBy, probeService } from '../wire/probe.js';
import { connectNats, diallerOf, visitOther } from './connection.js';
import type { ConnectionOptions } from './credentials.js';
import type { Server } from './dial/server-pool.js';
import { DEFAULT_NAME, NatsLink } from './link/nats-link.js';
import { keepNear } from './nearest.js';
import { RouteCheck } from './route-check.js';
import { ServerCheck } from './server-check.js';
import { STAGGER_MS } from './waiting.js';

/**
 * Connects, or rejects with a LinkError that names the servers, also if the inbox subscription is refused. Every wait
 * goes through `clock`. If a server fails right after the login, the next gets its turn.
 */
export async function connectLink(options: ConnectionOptions, clock: Clock, name = DEFAULT_NAME): Promise<ClientLink> {
  for (let turn = 1; ; turn++) {
    const nats = await connectNats(options, name);
    const { pool, server } = diallerOf(nats);
    const suspicion = clock.setTimeout(() => new ServerCheck(nats, clock).start(), STAGGER_MS);
    try {
      const link = await linkOver(nats, () => createInbox(options.inbox_prefix), clock);
      keepNear({ nats, clock, canEcho: () => link.canEcho, echo: (other) => link.echo(other) });
      return link;
    } catch (error) {
      if (!mayPass(error) || server === undefined) throw error;
      pool.tryLast(server);
      // A host name may have another address.
      const turns = server.name === server.address ? pool.size : pool.size + 1;
      if (turn >= turns) throw error;
    } finally {
      clock.clearTimeout(suspicion);
    }
  }
}

async function linkOver(nats: NatsConnection, newInbox: () => string, clock: Clock): Promise<NatsLink> {
  const first = diallerOf(nats).server;
  const serverCheck = new ServerCheck(nats, clock, (other) => link.requestAnyEcho(other));
  const routeCheck = new RouteCheck(nats, newInbox, clock);
  const link: NatsLink = new NatsLink(nats, newInbox(), clock, {
    server: () => shownServer(first, diallerOf(nats).server),
    suspect: () => serverCheck.start(),
    markUrgent: () => diallerOf(nats).markUrgent(),
    unserved: (subject, cluster_id) =>
      routeCheck.report({
        isCutOff: async () => (await probeService(link, subject)) === 'unserved',
        // [safety] The address of a former server may now belong to another system.
        isReached: async (other) =>
          cluster_id === ''
            ? (await probeService(other, subject)) === 'served'
            : isServedBy(other, subject, cluster_id),
      }),
    visit: async (visited) => linkOver(await visitOther(nats, visited), newInbox, clock),
    close: () => nats.close(),
  });
  try {
    const { dial_timeout_ms = LOGIN_TIMEOUT_MS } = diallerOf(nats).options;
    const admitted = link.admitted().then(() => true);
    if (await orTimeout(clock, dial_timeout_ms, admitted)) return link;
    throw new LinkError('disconnected', 'no answer from the NATS server after the login');
  } catch (error) {
    await link.close();
    throw error;
  }
}

/** A move to another address of the same name must show too. */
function shownServer(first: Server | undefined, present: Server | undefined): string {
  if (present === undefined) return '';
  return present.address === first?.address ? present.name : present.address;
}

export type { ConnectionOptions } from './credentials.js';
