/** Opens a client's link to NATS. */
import { createInbox } from 'nats';
import type { Clock } from '../../machines/common/base/clock.js';
import type { ClientLink } from '../ports/link.js';
import { connectNats } from './connection.js';
import type { ConnectionOptions } from './credentials.js';
import { NatsLink } from './nats-link.js';

/**
 * Connects, or rejects with a LinkError that names the servers, also if the inbox subscription is refused. Every wait
 * goes through `clock`.
 */
export async function connectLink(
  options: ConnectionOptions,
  clock: Clock,
  name = 'quorate client',
): Promise<ClientLink> {
  const nats = await connectNats(options, name);
  const link = new NatsLink(nats, createInbox(options.inbox_prefix), clock);
  try {
    await link.admitted();
    return link;
  } catch (error) {
    await link.close();
    throw error;
  }
}

export type { ConnectionOptions } from './credentials.js';
