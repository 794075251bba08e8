/** What a NATS server's greeting shows of its routes to other servers. */
import { isUnspecified } from '../../common/base/hosts.js';
import type { RoutesShown } from '../ports/link.js';

interface Greeting {
  readonly cluster?: string | undefined;
  readonly connect_urls?: readonly string[] | undefined;
  readonly host?: string | undefined;
  readonly port?: number | undefined;
  /** The server is in lame duck mode. */
  readonly ldm?: boolean | undefined;
}

/**
 * Undefined for a server outside a NATS cluster. A server announces no address before its first route is up, and none
 * with `no_advertise`. One that listens on every interface lists each of its addresses, and a lame duck omits itself.
 */
export function routesShownBy(greeting: Greeting = {}): RoutesShown | undefined {
  const { cluster, connect_urls: urls = [], host = '', port, ldm = false } = greeting;
  if (cluster === undefined) return undefined;
  if (urls.length === 0) return 'unknown';
  if (ldm) return 'some';
  if (urls.length === 1) return 'none';
  return isUnspecified(host) && urls.every((url) => url.endsWith(`:${port}`)) ? 'unknown' : 'some';
}
