/** Parses NATS server URLs, and separates the credentials in them. */
import { isLoopback } from '../../common/base/hosts.js';

interface Address {
  /** The address without credentials, for nats.js and for messages. */
  readonly bare: string;
  readonly tls: boolean;
  readonly user: string;
  readonly password: string;
  /** The host is a loopback address. */
  readonly isLocal: boolean;
}

/** Undefined if this is not a NATS URL. Without a scheme it is nats://. */
export function readAddress(server: string): Address | undefined {
  const whole = server.includes('://') ? server : `nats://${server}`;
  if (!URL.canParse(whole)) return undefined;
  const { protocol, host, hostname, username, password, pathname, search, hash } = new URL(whole);
  if (!['nats:', 'tls:'].includes(protocol) || host === '' || !['', '/'].includes(pathname) || search + hash !== '') {
    return undefined;
  }
  try {
    const user = decodeURIComponent(username);
    const secret = decodeURIComponent(password);
    const isLocal = isLoopback(hostname);
    return { bare: `${protocol}//${host}`, tls: protocol === 'tls:', user, password: secret, isLocal };
  } catch {
    return undefined; // invalid percent-encoding
  }
}

/** Of a valid URL, or of `host:port`. An IPv6 address loses its brackets. */
export function hostAndPort(server: string): { host: string; port: number } {
  const { hostname, port } = new URL(server.includes('://') ? server : `nats://${server}`);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? 4222 : Number(port) };
}

export const isAddress = (server: string): boolean => readAddress(server) !== undefined;

/** `nats://user:secret@host:4222` → `nats://host:4222`; works on invalid URLs too. */
export const withoutSecrets = (server: string): string =>
  readAddress(server)?.bare ?? server.replace(/^([a-z]+:\/\/)?.*@/is, '$1').replace(/\?.+/s, '?…');

type Secrets = { readonly user: string; readonly password: string } | { readonly token: string };

/** The credentials in the URLs; undefined if there are none. */
export function secretsIn(servers: readonly string[]): Secrets | undefined {
  const address = servers.map(readAddress).find((each) => each !== undefined && each.user + each.password !== '');
  if (address === undefined) return undefined;
  const { user, password } = address;
  return password === '' ? { token: user } : { user, password };
}
