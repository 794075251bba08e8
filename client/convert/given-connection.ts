/** Checks the option `nats`, and opens the link over that connection. */
import { badRequest } from '../../common/api/errors.js';
import type { Clock } from '../../common/base/clock.js';
import { borrowLink, inboxPrefixOf } from '../../transport/nats/link/borrowed-link.js';
import type { ClientLink } from '../../transport/ports/link.js';
import type { NatsConnectionLike } from '../../transport/ports/nats-connection.js';
import { userInbox } from '../../transport/subjects.js';
import type { ConnectOptions } from '../types.js';

const DIAL_OPTIONS = [
  'servers',
  'user',
  'password',
  'token',
  'nkey',
  'creds',
  'tls',
  'ignoreAnnouncedServers',
  'waitForNatsMs',
] as const;
const METHODS = ['publish', 'subscribe', 'status', 'flush', 'isClosed', 'isDraining'] as const;
const SUBJECT = /^[^\s.*>]+(\.[^\s.*>]+)*$/;

export function linkOver(nats: NatsConnectionLike, options: ConnectOptions, clock: Clock): Promise<ClientLink> {
  checkConnection(nats);
  const given = DIAL_OPTIONS.filter((name) => options[name] !== undefined).join(', ');
  if (given !== '') {
    const login = "; Quorate's own login is username and userPassword";
    const text = `client: nats is given with ${given}; omit that, as a connection has its own servers and credentials`;
    throw badRequest(options.user === undefined && options.password === undefined ? text : text + login);
  }
  const prefix = options.inboxPrefix ?? defaultPrefix(inboxPrefixOf(nats), options.natsUser);
  if (!SUBJECT.test(prefix))
    throw badRequest(`client: inboxPrefix is ${JSON.stringify(prefix)}; it must be a subject without wildcards`);
  return borrowLink(nats, prefix, clock);
}

/** Nodes answer a NATS user only below that user's inbox. */
function defaultPrefix(own: string | undefined, natsUser: string | undefined): string {
  if (natsUser === undefined) return own ?? '_INBOX';
  const inbox = userInbox(natsUser);
  return own?.startsWith(`${inbox}.`) === true ? own : inbox;
}

/** The errors name only the kind of value, because a URL or an object of options may hold a password. */
function checkConnection(nats: NatsConnectionLike): void {
  const fields = Object(nats) as Readonly<Record<string, unknown>>;
  if (typeof fields['then'] === 'function') throw badRequest('client: nats is a promise; await it first');
  if (typeof nats === 'string' || Array.isArray(nats))
    throw badRequest('client: nats must be a connection; pass addresses as servers');
  const missing = METHODS.find((name) => typeof fields[name] !== 'function');
  if (missing !== undefined) {
    const kind = nats === null ? 'null' : `of type ${typeof nats} and has no ${missing}()`;
    throw badRequest(`client: nats is ${kind}; it must be a connection of nats 2, nats.ws or @nats-io/* 3`);
  }
  if (nats.isClosed() || nats.isDraining())
    throw badRequest(`client: nats is ${nats.isClosed() ? 'closed' : 'draining'}; it must be an open connection`);
}
