/** Dials NATS for a client's link. Bundlers for browsers take link/no-dialler.ts instead. */
import { type Clock, orTimeout } from '../../common/base/clock.js';
import type { ClientLink, LinkError } from '../ports/link.js';
import type { ConnectionSettings } from './connection/connection.js';
import type { ConnectionOptions } from './credentials/credentials.js';
import { DialledLink } from './dialled-link.js';
import { mayPass } from './errors.js';
import { DEFAULT_NAME } from './link/nats-link.js';

/** Connects, or rejects with a LinkError that names the servers, also if the inbox subscription is refused. */
export function connectLink(options: ConnectionOptions, clock: Clock, name = DEFAULT_NAME): Promise<ClientLink> {
  const link = new DialledLink({ options, clock, name });
  return link.closeUnless(link.connection.open().then(() => link.throwIfRefused()));
}

type Refused = (reason: LinkError) => void;

/**
 * Connects for a server process, which may start before NATS: the link keeps dialling until a NATS server accepts it.
 * A process that works without NATS passes `wait_ms`, the longest wait for the first dial.
 */
export function connectLinkOrWait(
  options: ConnectionOptions,
  clock: Clock,
  name: string,
  { refused, wait_ms }: { readonly refused: Refused; readonly wait_ms?: number | undefined },
): Promise<ClientLink> {
  const settings: ConnectionSettings = { options, clock, name, id: 'nats.etcdApi', patience: 'endless' };
  if (wait_ms === undefined) return connectUnlessRefused(settings, refused);
  const link = serverLink(settings, refused);
  return link.closeUnless(orTimeout(clock, wait_ms, link.connection.openOrWait()));
}

/** Rejects if NATS refuses the first dial or its inbox subscription. Only later refusals go to `refused`. */
function connectUnlessRefused(settings: ConnectionSettings, refused: Refused): Promise<ClientLink> {
  let phase: 'starting' | 'running' = 'starting';
  const link = serverLink(settings, (error) => {
    if (phase === 'running') refused(error);
  });
  const started = link.connection.openOrWait().then((error) => {
    if (error === undefined) link.throwIfRefused();
    else if (!mayPass(error)) throw error;
    phase = 'running';
  });
  return link.closeUnless(started);
}

/** A failure that may pass, such as an unreachable or overloaded NATS server, is not reported as a refusal. */
function serverLink(settings: ConnectionSettings, refused: Refused): DialledLink {
  const link = new DialledLink(settings, (error) => {
    if (!mayPass(error)) refused(error);
  });
  // A server's link carries the leases of its clients.
  link.markUrgent();
  return link;
}

export type { ConnectionOptions } from './credentials/credentials.js';
