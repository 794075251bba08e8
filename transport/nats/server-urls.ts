/** Parses NATS server URLs, and separates the credentials in them. */
import { isLoopback } from '../../common/base/hosts.js';
import { redacted } from '../../common/text/secrets.js';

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

/** The host and port of a valid URL, or of `host:port`. An IPv6 address loses its brackets. */
export function hostAndPort(server: string): { host: string; port: number } {
  const { hostname, port } = new URL(server.includes('://') ? server : `nats://${server}`);
  return { host: hostname.replace(/^\[|\]$/g, ''), port: port === '' ? 4222 : Number(port) };
}

export const isAddress = (server: string): boolean => readAddress(server) !== undefined;

/** `nats://user:secret@host:4222` → `nats://host:4222`; works on invalid URLs too. */
export const withoutSecrets = (server: string): string =>
  readAddress(server)?.bare ?? redacted(server.replace(/^([a-z]+:\/\/)?.*@/is, '$1').replace(/\?.+/s, '?…'));

/** Says so if a list of addresses is invalid only because a sign in its credentials is not percent-encoded. */
export function unencodedSecretIn(servers: readonly string[]): string | undefined {
  // A list is split at commas, also at one in a password. No "@" then marks the first part as secret.
  const isCut = (server: string, at: number): boolean =>
    !isAddress(server) && !server.includes('@') && servers.slice(at).some((later) => /^(?!\w+:\/\/).*@/.test(later));
  if (servers.some(isCut)) return 'invalid NATS address; a comma in a password must be written as %2C';
  const spoiled = servers.find((server) => !isAddress(server) && isAddress(withoutSecrets(server)));
  if (spoiled === undefined) return undefined;
  const advice = 'write # as %23, / as %2F, ? as %3F and % as %25';
  return `the credentials in the address "${withoutSecrets(spoiled)}" need percent-encoding: ${advice}`;
}

type Secrets = { readonly user: string; readonly password: string } | { readonly token: string };

/** The credentials in the URLs; undefined if there are none. */
export function secretsIn(servers: readonly string[]): Secrets | undefined {
  const address = servers.map(readAddress).find((each) => each !== undefined && each.user + each.password !== '');
  if (address === undefined) return undefined;
  const { user, password } = address;
  return password === '' ? { token: user } : { user, password };
}
