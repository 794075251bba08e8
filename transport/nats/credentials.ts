/**
 * Validates NATS credentials and TLS files before dialling, and converts them to nats.js options. Errors name files and
 * options, never their secrets.
 */
import { createPrivateKey, type KeyObject, X509Certificate } from 'node:crypto';
import type { Authenticator, ConnectionOptions as NatsOptions } from 'nats';
import { isNatsUserName } from '../subjects.js';
import { credentialsOf, PATH_OR_CONTENT, pemOf, readPathOrContent, seedIn, whyUnreadable } from './access-files.js';
import { isContent, shownSource } from './given-content.js';
import { credsAuthenticator, nkeyAuthenticator } from './nkey.js';
import { isAddress, readAddress, secretsIn, withoutSecrets } from './server-urls.js';

/** The addresses and credentials for a NATS connection. */
export interface ConnectionOptions {
  /** May carry `user:password@` or `token@`; `tls://` demands TLS. */
  readonly servers: readonly string[];
  readonly user?: string | undefined;
  readonly password?: string | undefined;
  readonly token?: string | undefined;
  readonly nkey_seed?: string | undefined;
  /** This and each of the TLS files is a path, or the content itself. */
  readonly credentials_file?: string | undefined;
  readonly tls?: TlsFiles | undefined;
  /** Answers come to subjects below it; default `_INBOX`. */
  readonly inbox_prefix?: string | undefined;
  readonly dial_timeout_ms?: number | undefined;
  /** A server that reloads its configuration refuses the connections that have not logged in yet. Default: 0. */
  readonly refusal_retries?: number;
  /** Only `servers` are used, and none that they announce. */
  readonly ignores_announced?: boolean | undefined;
}

interface TlsFiles {
  readonly ca_file?: string | undefined;
  readonly cert_file?: string | undefined;
  readonly key_file?: string | undefined;
}

/** What callers call these options: flags on a command line, fields in code. */
export type AccessNames = Readonly<
  Record<
    | Exclude<keyof ConnectionOptions, 'tls' | 'dial_timeout_ms' | 'refusal_retries' | 'ignores_announced'>
    | keyof TlsFiles,
    string
  >
>;

/** The names in the client's API. */
export const optionNames: AccessNames = {
  servers: 'servers',
  user: 'user',
  password: 'password',
  token: 'token',
  nkey_seed: 'nkey',
  credentials_file: 'creds',
  ca_file: 'tls.ca',
  cert_file: 'tls.cert',
  key_file: 'tls.key',
  inbox_prefix: 'inboxPrefix',
};

function wrongAddresses(servers: readonly string[], name: string): readonly string[] {
  // A list is split at commas, also at one in a password. No "@" then marks the first part as secret.
  const isCut = (server: string, at: number): boolean =>
    !isAddress(server) && !server.includes('@') && servers.slice(at).some((later) => /^(?!\w+:\/\/).*@/.test(later));
  if (servers.some(isCut)) return [`${name}: invalid NATS address; a comma in a password must be written as %2C`];
  const wrong = servers
    .filter((server) => !isAddress(server))
    .map((server) => `${name}: "${withoutSecrets(server)}" is not a NATS address such as nats://127.0.0.1:4222`);
  const secrets = new Set(
    servers.map((server) => JSON.stringify(secretsIn([server]) ?? null)).filter((each) => each !== 'null'),
  );
  if (secrets.size <= 1) return wrong;
  return [
    ...wrong,
    `${name}: the addresses contain different credentials; use the same in all, or put them in only one`,
  ];
}

/* ---- validation ------------------------------------------------------------------------------------------------- */

/** One readable message per problem with the options; empty if they can be tried. */
export function wrongAccess(options: ConnectionOptions, names: AccessNames): readonly string[] {
  const { user, password, tls = {} } = options;
  const prefix = options.inbox_prefix;
  const wrongPrefix = prefix !== undefined && !isInboxPrefix(prefix);
  return [
    ...wrongAddresses(options.servers, names.servers),
    ...(user === '' ? [`${names.user}: must not be empty`] : []),
    ...halfPair(names.user, user, names.password, password),
    ...severalMethods(options, names),
    ...wrongSeed(options.nkey_seed, names.nkey_seed),
    ...wrongCredentialsFile(options.credentials_file, names.credentials_file),
    ...halfPair(names.cert_file, tls.cert_file, names.key_file, tls.key_file),
    ...wrongTls(tls, names),
    ...(wrongPrefix ? [`${names.inbox_prefix}: "${prefix}" is not a subject prefix such as _INBOX.app`] : []),
  ];
}

/** Below `_INBOX` it may have the name of a NATS user. */
const isInboxPrefix = (prefix: string): boolean =>
  /^[\w-]+(\.[\w-]+)*$/.test(prefix) || (prefix.startsWith('_INBOX.') && prefix.split('.').every(isNatsUserName));

function halfPair(one: string, oneValue: unknown, other: string, otherValue: unknown): readonly string[] {
  if ((oneValue === undefined) === (otherValue === undefined)) return [];
  const [given, missing] = oneValue === undefined ? [other, one] : [one, other];
  return [`${missing} is missing: ${given} requires it`];
}

function severalMethods(options: ConnectionOptions, names: AccessNames): readonly string[] {
  const methods: readonly (readonly [string, unknown])[] = [
    [names.user, options.user ?? options.password],
    [names.token, options.token],
    [names.nkey_seed, options.nkey_seed],
    [names.credentials_file, options.credentials_file],
    [`credentials in ${names.servers}`, secretsIn(options.servers)],
  ];
  const given = methods.filter(([, value]) => value !== undefined).map(([name]) => name);
  return given.length > 1 ? [`${given.join(' and ')} cannot be used together; choose one way to log in`] : [];
}

/** Whether the authenticator yields a user's nkey. It throws on input that it cannot parse. */
function namesUser(authenticator: Authenticator): boolean {
  try {
    const auth = authenticator('') as { readonly nkey?: string } | undefined;
    return auth?.nkey?.startsWith('U') === true;
  } catch {
    return false;
  }
}

const seedAuthenticator = (seed: string): Authenticator => nkeyAuthenticator(seedIn(seed));

const wrongSeed = (seed: string | undefined, name: string): readonly string[] =>
  seed === undefined || namesUser(seedAuthenticator(seed))
    ? []
    : [`${name}: not a user nkey seed; it must begin with SU (create one with "nk -gen user")`];

function wrongCredentialsFile(file: string | undefined, name: string): readonly string[] {
  if (file === undefined) return [];
  const content = contentOf(file, name);
  if ('wrong' in content) return [content.wrong];
  if (namesUser(credsAuthenticator(() => credentialsOf(content.bytes)))) return [];
  return [`${name}: ${shownSource(file)} is not a NATS credentials file; it must contain a user's JWT and seed`];
}

function contentOf(file: string, name: string): { readonly bytes: Uint8Array } | { readonly wrong: string } {
  try {
    return { bytes: readPathOrContent(file) };
  } catch (error) {
    return { wrong: `${name}: ${whyUnreadable(file, error, PATH_OR_CONTENT)}` };
  }
}

function wrongTls({ ca_file, cert_file, key_file }: TlsFiles, names: AccessNames): readonly string[] {
  const wrong: string[] = [];
  const read = <T>(file: string | undefined, name: string, takes: string, make: (pem: string) => T) => {
    if (file === undefined) return undefined;
    const content = contentOf(file, name);
    if ('wrong' in content) {
      wrong.push(content.wrong);
      return undefined;
    }
    try {
      return make(pemOf(content.bytes));
    } catch {
      wrong.push(`${name}: ${shownSource(file)} is not ${takes}`);
      return undefined;
    }
  };
  const certificate = (pem: string): X509Certificate => new X509Certificate(pem);
  read(ca_file, names.ca_file, 'a certificate in PEM form', certificate);
  const own = read(cert_file, names.cert_file, 'a certificate in PEM form', certificate);
  const key = read<KeyObject>(
    key_file,
    names.key_file,
    'a private key in PEM form without a passphrase',
    createPrivateKey,
  );
  if (own && key && !own.checkPrivateKey(key)) {
    const shownCertificate = isContent(cert_file) ? names.cert_file : `${names.cert_file} "${cert_file}"`;
    wrong.push(`${names.key_file}: ${shownSource(key_file ?? '')} is not the private key of ${shownCertificate}`);
  }
  return wrong;
}

/* ---- conversion to nats.js options ------------------------------------------------------------------------------ */

/** The address, credential and TLS options for nats.js. `options` must have passed `wrongAccess`. */
export function accessOptions(options: ConnectionOptions): NatsOptions {
  const addresses = options.servers.map(readAddress).filter((each) => each !== undefined);
  const { user, password, token } = { ...options, ...secretsIn(options.servers) };
  const given: NatsOptions = { servers: addresses.map(({ bare }) => bare) };
  if (user !== undefined) given.user = user;
  if (password !== undefined) given.pass = password;
  if (token !== undefined) given.token = token;
  if (options.inbox_prefix !== undefined) given.inboxPrefix = options.inbox_prefix;
  if (options.nkey_seed !== undefined) given.authenticator = seedAuthenticator(options.nkey_seed);
  if (options.credentials_file !== undefined) {
    given.authenticator = credsAuthenticator(renewed(options.credentials_file, credentialsOf));
  }
  if (options.tls !== undefined || addresses.some(({ tls }) => tls)) given.tls = tlsOptions(options.tls ?? {});
  return given;
}

/** Rereads the file at each dial, to pick up renewals. If that fails, the previous content is used. */
function renewed<T>(file: string, read: (bytes: Uint8Array) => T): () => T {
  let content = read(readPathOrContent(file));
  return () => {
    try {
      content = read(readPathOrContent(file));
    } catch {
      // The file may be in the middle of being replaced.
    }
    return content;
  };
}

/** Each property is read at each dial. */
function tlsOptions({ ca_file, cert_file, key_file }: TlsFiles): NonNullable<NatsOptions['tls']> {
  const options = {};
  for (const [name, file] of Object.entries({ ca: ca_file, cert: cert_file, key: key_file })) {
    if (file !== undefined) Object.defineProperty(options, name, { enumerable: true, get: renewed(file, pemOf) });
  }
  return options;
}
