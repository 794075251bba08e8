/** Dials NATS for a client's link. Bundlers for browsers take link/no-dialler.ts instead. */
import { createInbox } from 'nats';
import type { Clock } from '../../common/base/clock.js';
import type { ClientLink } from '../ports/link.js';
import { connectNats } from './connection.js';
import type { ConnectionOptions } from './credentials.js';
import { DEFAULT_NAME, NatsLink } from './link/nats-link.js';
import { ServerCheck } from './server-check.js';

/**
 * Connects, or rejects with a LinkError that names the servers, also if the inbox subscription is refused. Every wait
 * goes through `clock`.
 */
export async function connectLink(options: ConnectionOptions, clock: Clock, name = DEFAULT_NAME): Promise<ClientLink> {
  const nats = await connectNats(options, name);
  const check = new ServerCheck(nats, clock);
  const dialled = { suspect: () => check.start(), close: () => nats.close() };
  const link = new NatsLink(nats, createInbox(options.inbox_prefix), clock, dialled);
  try {
    await link.admitted();
    return link;
  } catch (error) {
    await link.close();
    throw error;
  }
}

export type { ConnectionOptions } from './credentials.js';
